import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { TOKEN_PATHS, tokenView } from "../../components/gate/read/readOpenBao";
import { takeInventory } from "../../components/openbao/inventory/inventory";
import { ensureTools } from "../../rehearsal/tools/tools";
import { baoBinary, FILE_STORAGE, initialised, RealBao, type Keys } from "../support/realBao";

/** The arguments of each command that a page prints to make the token. */
function commandsIn(page: string): string[][] {
  const text = readFileSync(join(PROJECT_ROOT, "docs", page), "utf8");
  return [...text.matchAll(/^[# ]*bao ((?:policy write|token create) .*)$/gm)].map(([, words = ""]) =>
    words.split(" "),
  );
}

describe("the token that the commands in docs/ make, on a real OpenBao (F27)", () => {
  const folder = mkdtempSync(join(tmpdir(), "token-"));
  const server = new RealBao(folder);
  let root: Keys;
  let token: string;

  const bao = (...words: string[]) =>
    execFileSync(baoBinary(), words, {
      cwd: PROJECT_ROOT,
      env: { HOME: folder, BAO_ADDR: server.address, BAO_TOKEN: root.token },
      encoding: "utf8",
    });

  before(async () => {
    await ensureTools(() => undefined, ["bao"]);
    await server.start(FILE_STORAGE);
    root = await initialised(server);
    bao("namespace", "create", "team");
    for (const namespace of ["-namespace=", "-namespace=team"]) {
      bao("auth", "enable", namespace, "userpass");
      bao("write", namespace, "auth/userpass/users/ada", "password=plum");
      bao("write", namespace, "auth/userpass/login/ada", "password=plum");
    }
    token = commandsIn("security.md")
      .map((words) => bao(...words))
      .at(-1)!
      .trim();
  });
  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("is made by the same two commands on both pages", () => {
    assert.equal(commandsIn("security.md").length, 2);
    assert.deepEqual(commandsIn("openbao-policy.hcl"), commandsIn("security.md"));
  });

  it("has what the gate asks for", async () => {
    const { capabilities, ttlSeconds } = await tokenView(server.bao, token, 10_000);
    assert.ok(capabilities.known && ttlSeconds.known);
    const lacks = ([path, wanted]: [string, readonly string[]]) =>
      wanted.some((one) => !capabilities.value[path]?.includes(one));
    assert.deepEqual(Object.entries(TOKEN_PATHS).filter(lacks), []);
  });

  it("takes the inventory that a root token takes, with the leases of each namespace", async () => {
    const hmacKey = Buffer.alloc(32, 1);
    const whole = await takeInventory(server.bao, root.token, { hmacKey });
    const taken = await takeInventory(server.bao, token, { hmacKey });
    assert.deepEqual({ ...taken, takenAt: "" }, { ...whole, takenAt: "" });
    assert.deepEqual(taken.counts.leases, {
      "auth/token/": 1,
      "auth/userpass/": 1,
      "team/auth/userpass/": 1,
    });
  });
});
