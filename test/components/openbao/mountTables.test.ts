import assert from "node:assert/strict";
import { repairMountTables } from "../../../components/openbao/mountTables.ts";
import type { OpenBao, OpenBaoReply } from "../../../components/openbao/openBaoClient.ts";

const CHILDREN = { "a/": { id: "aaa", uuid: "u-a" }, "a/b/": { id: "bbb", uuid: "u-b" } };
const mountIn = (namespace: string) => JSON.stringify({ path: "kv/", namespace_id: namespace });

/** Imitates a server's raw storage with two namespaces, of which the second is inside the first. */
function serverWith(entries: Record<string, string>): { bao: OpenBao; storage: Map<string, string> } {
  const storage = new Map(Object.entries(entries));
  const namespaces = (parent: string): OpenBaoReply => {
    const inside = Object.entries(CHILDREN).filter(
      ([path]) => path.startsWith(parent) && /^[^/]+\/$/.test(path.slice(parent.length)),
    );
    const info = Object.fromEntries(inside.map(([path, about]) => [path.slice(parent.length), about]));
    return inside.length === 0
      ? { status: 404, body: {} }
      : { status: 200, body: { data: { key_info: info } } };
  };
  const request: OpenBao["request"] = (method, path, call = {}) => {
    if (path === "/v1/sys/namespaces") return Promise.resolve(namespaces(call.namespace ?? ""));
    const key = path.replace("/v1/sys/raw/", "").replace(/\?.*$/, "");
    if (method === "LIST") {
      const below = [...storage.keys()]
        .filter((one) => one.startsWith(key))
        .map((one) => one.slice(key.length));
      const keys = [...new Set(below.map((one) => one.replace(/\/.*$/, "/")))];
      return Promise.resolve({ status: keys.length === 0 ? 404 : 200, body: { data: { keys } } });
    }
    if (method === "DELETE") storage.delete(key);
    if (method === "PUT") {
      const { value, encoding } = call.body as { value: string; encoding: BufferEncoding };
      storage.set(key, Buffer.from(value, encoding).toString());
    }
    const value = Buffer.from(storage.get(key) ?? "").toString("base64");
    return Promise.resolve(
      method === "GET" ? { status: 200, body: { data: { value } } } : { status: 204, body: {} },
    );
  };
  return { bao: { where: "copy", close: () => undefined, request }, storage };
}

describe("the mount tables of a store that OpenBao 2.6 has opened on Raft for the first time (openbao/openbao#3921)", () => {
  it("are moved into their own namespaces, whose old tables are deleted", async () => {
    const { bao, storage } = serverWith({
      "core/mounts/m-root": mountIn("root"),
      "core/mounts/m-a": mountIn("aaa"),
      "core/auth/m-b": mountIn("bbb"),
      "namespaces/u-a/core/mounts": "old table",
      "namespaces/u-b/core/auth": "old table",
    });
    assert.equal(await repairMountTables(bao, "token"), 4);
    assert.deepEqual(Object.fromEntries(storage), {
      "core/mounts/m-root": mountIn("root"),
      "namespaces/u-a/core/mounts/m-a": mountIn("aaa"),
      "namespaces/u-b/core/auth/m-b": mountIn("bbb"),
    });
  });

  it("lose a misplaced mount that the real server has disabled since", async () => {
    const { bao, storage } = serverWith({
      "core/mounts/m-a": mountIn("aaa"),
      "core/auth/m-b": mountIn("bbb"),
    });
    assert.equal(await repairMountTables(bao, "token", [{ storage: "namespaces/u-a/logical/m-a" }]), 2);
    assert.deepEqual([...storage.keys()], ["namespaces/u-a/core/mounts/m-a"]);
  });

  it("are left unchanged if the server has already stored them in their own namespaces", async () => {
    const sound = { "core/mounts/m-root": mountIn("root"), "namespaces/u-a/core/mounts/m-a": mountIn("aaa") };
    const { bao, storage } = serverWith(sound);
    assert.equal(await repairMountTables(bao, "token"), 0);
    assert.deepEqual(Object.fromEntries(storage), sound);
  });
});
