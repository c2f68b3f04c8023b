import assert from "node:assert/strict";
import { openEntries } from "../../../../components/openbao/storageEntries/openEntries.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { modelContent, ModelOpenBao } from "../../../support/fakes/modelOpenBao.ts";

const ALL = { isLeftOut: () => false };
const serverWith = (raw: Record<string, boolean>) => new ModelOpenBao({ ...modelContent(), raw });

describe("openEntries, which has a test server decrypt every storage entry,", () => {
  it("reaches the last entry of a large folder", async () => {
    const keys = Array.from({ length: 6000 }, (_, n) => `logical/kv/${n}`);
    const server = serverWith({
      ...Object.fromEntries(keys.map((key) => [key, true])),
      "logical/kv/z": false,
    });
    assert.deepEqual(await openEntries(server, "token", ALL), { opened: 6000, unopened: ["logical/kv/z"] });
  });

  it("reports an entry as not decrypted if it is listed, but not found under the listed name", async () => {
    const server = serverWith({ "core/a": true, "logical/kv/b": true });
    const bao = intercepted({ bao: () => server }, ({ method, path }) =>
      method === "PUT" && path.endsWith("/b")
        ? { status: 400, body: { errors: ["invalid compression type"] } }
        : undefined,
    )("copy");
    assert.deepEqual((await openEntries(bao, "token", ALL)).unopened, ["logical/kv/b"]);
  });

  it("accepts undecryptable entries in core/ only if OpenBao stores them outside its encryption barrier, and reads no entry to tell them apart", async () => {
    const outside = [
      "keyring",
      "hsm/barrier-unseal-keys",
      "recovery-key",
      "recovery-config",
      "unseal-keys-backup",
      "lock",
    ];
    const inside = ["core/mounts/copied", "core/plugin-catalog/secret/a/b", "core/root-key"];
    const keys = [...outside.map((name) => `core/${name}`), ...inside];
    const server = serverWith(Object.fromEntries(keys.map((key) => [key, false])));
    assert.deepEqual((await openEntries(server, "token", ALL)).unopened, inside);
    assert.deepEqual(
      server.requests.filter((one) => one.startsWith("GET")),
      [],
    );
  });

  for (const path of ["sys/raw/", "sys/raw/logical/", "sys/raw/logical/secret-name"])
    it(`fails without quoting a name if ${path} answers with a server error`, async () => {
      const server = serverWith({ "logical/secret-name": true });
      server.planted.set(path, 500);
      await assert.rejects(openEntries(server, "token", ALL), {
        message: "model: sys/raw answered HTTP 500",
      });
    });
});
