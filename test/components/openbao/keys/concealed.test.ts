import assert from "node:assert/strict";
import { format, inspect } from "node:util";
import { stringify } from "yaml";
import { conceal, reveal } from "../../../../components/openbao/keys/concealed.ts";
import type { OpenBao } from "../../../../components/openbao/openBaoClient.ts";
import { lookUpToken } from "../../../../components/openbao/openBaoStatus.ts";

const TOKEN = "s.0123456789abcdefghijklmn";

describe("a concealed key or token", () => {
  it("is returned as plain content by `reveal`", () => {
    assert.equal(reveal(conceal(TOKEN)), TOKEN);
    assert.deepEqual(reveal(conceal({ data: TOKEN })), { data: TOKEN });
  });

  it("prints as a placeholder", () => {
    const token = conceal(TOKEN);
    const printed = [
      String(token),
      format("%s", token),
      JSON.stringify({ token }),
      stringify({ token }),
      inspect(new Error("failed", { cause: { token } })),
    ];
    for (const text of printed) assert.ok(text.includes("[concealed]") && !text.includes(TOKEN), text);
  });

  it("has no property that contains the text", () => {
    const token = conceal(TOKEN);
    assert.deepEqual(Reflect.ownKeys(token), []);
    assert.ok(!inspect(token, { customInspect: false, showHidden: true }).includes(TOKEN));
  });

  it("equals another one only if the text is the same", () => {
    const others = [conceal(TOKEN), conceal(`${TOKEN}o`), undefined];
    assert.deepEqual(
      others.map((other) => conceal(TOKEN).equals(other)),
      [true, false, false],
    );
  });

  it("is left out of the result of a token lookup, although OpenBao's reply contains it", async () => {
    const body = { data: { id: TOKEN, ttl: 60, policies: ["root"] } };
    const bao: OpenBao = {
      where: "a fake",
      request: () => Promise.resolve({ status: 200, body }),
      close() {},
    };
    assert.equal(
      JSON.stringify(await lookUpToken(bao, { token: conceal(TOKEN) })),
      '{"status":200,"body":{"data":{"ttl":60,"policies":["root"]}}}',
    );
  });
});
