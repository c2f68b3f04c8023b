import assert from "node:assert/strict";
import { parse } from "yaml";
import { at } from "../../../components/cluster/fields.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { helmValuesText } from "../../../rehearsal/source/platformFiles.ts";

describe("the Helm values of a rehearsal's source that is one Raft node", () => {
  function valuesWith(words: string): string {
    const { storage, mode, randomIds, seal, hook, tls } = parseOptions(`--carry none ${words}`.split(" "));
    return helmValuesText({ storage, mode, randomIds, seal, hook, tls });
  }
  const serverWith = (words: string, ...path: string[]) => at(parse(valuesWith(words)), "server", ...path);

  it("have none of the settings that the migration has to derive", () => {
    for (const mode of ["ha", "standalone"])
      for (const more of ["--random-ids", "--tls", "--seal static"])
        assert.doesNotMatch(
          valuesWith(`--mode ${mode} ${more}`),
          /retry_join|disable_standby_reads|disable_cache|performance_multiplier|publishNotReadyAddresses/,
        );
  });

  it("use the chart's default config in the mode ha", () => {
    const ha = { enabled: true, replicas: 1, raft: { enabled: true } };
    assert.deepEqual(serverWith("--random-ids", "ha"), ha);
    assert.deepEqual(serverWith("--mode ha", "ha", "raft"), { enabled: true, setNodeId: true });
    assert.equal(serverWith("--mode ha", "standalone"), undefined);
  });

  it("have a config of their own in the mode ha if the seal or TLS needs one", () => {
    const config = (words: string) => String(serverWith(words, "ha", "raft", "config"));
    assert.match(config("--seal static"), /storage "raft"[^]*seal "static"[^]*service_registration/);
    assert.match(config("--tls"), /tls_cert_file[^]*storage "raft"/);
    assert.match(String(serverWith("--tls", "ha", "apiAddr")), /^https:/);
  });

  it("name the node in the config of the mode standalone, unless its id is to be generated", () => {
    const config = (words: string) => String(serverWith(words, "standalone", "config"));
    assert.match(config("--mode standalone"), /storage "raft" \{\s+node_id = "node1"/);
    assert.doesNotMatch(config("--mode standalone --random-ids"), /node_id|service_registration/);
    assert.equal(serverWith("--mode standalone", "ha"), undefined);
  });
});
