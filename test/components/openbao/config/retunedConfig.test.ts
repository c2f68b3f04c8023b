import assert from "node:assert/strict";
import { deployedOptions } from "../../../../components/openbao/config/deployedOptions.ts";
import { raftConfig, retunedConfig } from "../../../../components/openbao/config/raftConfig.ts";

const OPTIONS = { release: "openbao", namespace: "openbao", replicas: 3 };
const MAP = {
  listener: { tcp: { address: "[::]:8200", tls_disable: 1 } },
  storage: { file: { path: "/d" } },
};
const SOURCES = {
  HCL: 'listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n',
  JSON: JSON.stringify(MAP),
  "a map": MAP,
};

describe("a deployed Raft config whose store now needs a larger max_entry_size and disable_cache", () => {
  for (const [form, source] of Object.entries(SOURCES))
    for (const before of [{}, { maxEntrySize: 2_000_000 }])
      it(`gets those settings exactly once, if it is ${form} and was generated with ${before.maxEntrySize ? "a smaller" : "no"} max_entry_size`, () => {
        const old = raftConfig(source, { ...OPTIONS, ...before });
        assert.equal(retunedConfig(old, { ...OPTIONS, ...before }), old);
        const needs = { maxEntrySize: 9_000_000, disablesCache: true };
        const retuned = retunedConfig(old, { ...OPTIONS, ...needs });
        assert.equal(typeof retuned, typeof old);
        assert.deepEqual(deployedOptions(retuned), { ...needs, keepsStandbyReads: false, dataPath: "/d" });
        assert.match(JSON.stringify(retuned), /max_transaction_size\W+18000000/);
        assert.equal(retunedConfig(retuned, { ...OPTIONS, ...needs }), retuned);
      });
});
