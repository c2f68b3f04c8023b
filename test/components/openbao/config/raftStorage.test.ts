import assert from "node:assert/strict";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";

const OPTIONS = { release: "bao", namespace: "secrets", replicas: 2, keepsStore: true };
const LISTENER = 'listener "tcp" {\n  tls_disable = 1\n  cluster_address = "[::]:8201"\n}\n';
const JOINS = [0, 1]
  .map((n) => `  retry_join {\n    leader_api_addr = "http://bao-${n}.bao-internal:8200"\n  }\n`)
  .join("");
const END = '\nservice_registration "kubernetes" {}\ndisable_standby_reads = true\n';

const node = (lines = "") => `${LISTENER}storage "raft" {\n  path = "/openbao/data"\n${lines}}\n`;

/** Every result must also be its own result, because a run may derive the config again after it has applied it. */
function completed(source: string | object, more: object = {}) {
  const result = raftConfig(source as never, { ...OPTIONS, ...more });
  assert.deepEqual(raftConfig(result as never, { ...OPTIONS, ...more }), result);
  return result;
}

describe("the config for a cluster that is derived from that of one Raft node", () => {
  it("gets what the node lacks, and keeps everything else", () => {
    assert.equal(completed(node("  # mine\n")), `${node(`  # mine\n${JOINS}`)}${END}`);
  });

  it("keeps the user's own timing, and a retry_join that leads to the first server", () => {
    const own = node(
      `  performance_multiplier = 3\n${JOINS.replaceAll(".bao-internal", ".bao-internal.secrets")}`,
    );
    assert.equal(completed(own, { performanceMultiplier: 1 }), `${own}${END}`);
    assert.match(completed(node(), { performanceMultiplier: 1 }) as string, /performance_multiplier = "1"/);
  });

  it("adds retry_join blocks to those that lead elsewhere", () => {
    const other = '  retry_join {\n    leader_api_addr = "http://vault-0.old:8200"\n  }\n';
    assert.equal(completed(node(other)), `${node(other + JOINS)}${END}`);
  });

  for (const [written, shared] of [
    ['  node_id = "first"\n', ""],
    ['  NODE_ID = "first"\n', ""],
    ['  node_id = "bao-0"\n', '  node_id = "HOSTNAME"\n'],
    ['  node_id = "eu-HOSTNAME"\n', '  node_id = "eu-HOSTNAME"\n'],
  ] as const)
    it(`gives no two servers the same id if the node has ${written.trim()}`, () => {
      assert.equal(completed(node(written)), `${node(shared + JOINS)}${END}`);
    });

  it("loses its initialize blocks, with which each follower would start a cluster of its own", () => {
    const initialize = (name: string) =>
      `initialize "${name}" {\n  request "a" {\n    data = { password = "canary" }\n  }\n}\n`;
    assert.equal(completed(`${initialize("a")}${node()}${initialize("b")}`), `${node(JOINS)}${END}`);
  });

  it("is derived in the same way from a map, and from JSON", () => {
    const listener = { tcp: { tls_disable: 1, cluster_address: "[::]:8201" } };
    const source = { listener, storage: { raft: { path: "/d", node_id: "first" } }, initialize: [{ a: {} }] };
    const joins = [0, 1].map((n) => ({ leader_api_addr: `http://bao-${n}.bao-internal:8200` }));
    const expected = {
      listener,
      storage: { raft: { path: "/d", retry_join: joins } },
      service_registration: { kubernetes: {} },
      disable_standby_reads: true,
    };
    assert.deepEqual(completed(source), expected);
    assert.deepEqual(JSON.parse(completed(JSON.stringify(source)) as string), expected);
  });

  it("leaves the storage alone if another file has it", () => {
    assert.equal(completed(LISTENER), `${LISTENER}${END}`);
  });

  it("is refused if the config selects another storage, with which the node must not restart", () => {
    assert.throws(() => completed(node().replace('"raft"', '"pebbledb"')), /is of type "pebbledb"/);
  });
});
