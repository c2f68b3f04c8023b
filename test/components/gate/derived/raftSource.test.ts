import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { briefingOf } from "../../../../components/gate/approval/briefing.ts";
import { readChanges } from "../../../../components/gate/approval/plannedChanges.ts";
import { restartServer } from "../../../../components/gate/checks/shared/remedyParts.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import { NONE, rendered, soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  NS,
  RELEASE,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { outdated } from "../../../support/fixtures/sickServers.ts";
import { printed } from "../../../support/printed.ts";
import { withTransitMount } from "../checks/planted/clientHazards.ts";

const CONFIG = configOf(NONE);
const nodeConfig = (storage = "", rest = "") =>
  `listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nstorage "raft" {\n  path = "/openbao/data"\n${storage}}\n${rest}`;

/** One Raft node whose config has nothing that only a cluster needs. */
function bareNode(mode: string, config = nodeConfig()): GateFixture {
  const server =
    mode === "ha"
      ? { ha: { raft: { config, setNodeId: null } } }
      : { ha: null, standalone: { enabled: true, config } };
  return rendered(soleRaftFixture().patch(RELEASE, { spec: { values: { server } } }), config);
}

async function complaints(fixture: GateFixture): Promise<string[]> {
  const { rows } = (await fixture.gate(CONFIG)).report;
  return rows
    .filter(({ outcome }) => ["FAIL", "UNKNOWN"].includes(outcome))
    .map(({ check, judgement }) => `${check.id}: ${judgement.found}`);
}

async function briefing(fixture: GateFixture): Promise<string> {
  const { lines } = briefingOf(await fixture.readState(CONFIG), CONFIG);
  return lines.join(" ").replace(/ +/g, " ");
}

for (const mode of ["standalone", "ha"])
  describe(`the preview for one Raft node in the mode ${mode}`, () => {
    for (const [id, line] of Object.entries({ generated: "", named: '  node_id = "first"\n' }))
      it(`asks for no edit if its id is ${id}`, async () => {
        assert.deepEqual(await complaints(bareNode(mode, nodeConfig(line))), []);
      });

    it("shows how the config changes, and no value of an initialize block", async () => {
      const initialize = 'initialize "a" {\n  request "b" {\n    path = "canary"\n  }\n}\n';
      const fixture = bareNode(mode, nodeConfig('  node_id = "first"\n', initialize));
      const changes = (await readChanges(fixture.kube, await fixture.readState(CONFIG), CONFIG)).join("\n");
      for (const line of [
        /- +node_id = "first"/,
        /\+ +retry_join/,
        /\+ +disable_standby_reads/,
        /- every init/,
      ])
        assert.match(changes, line);
      assert.equal(changes.includes("server.ha.enabled"), mode === "standalone");
      assert.doesNotMatch(changes, /canary|setNodeId/);
    });

    it("announces no outage before the failover test, unless the pod has to be replaced", async () => {
      assert.match(await briefing(bareNode(mode)), /none until stage verify/);
      const template = { metadata: { annotations: { "openbao.hashicorp.com/config-checksum": "a" } } };
      const spec = { updateStrategy: { type: "RollingUpdate" }, template };
      assert.match(
        await briefing(bareNode(mode).patch(STATEFUL_SET, { spec })),
        /one restart in stage cutover.*update strategy/,
      );
    });

    it("is not contradicted by status, which asks for no edit before the migration or after its rollback", async () => {
      const fixture = bareNode(mode);
      const statusAt = async (stage: string) =>
        statusLines(await readStatus(configOf({ ...NONE, stage }), fixture.access, "prod")).join("\n");
      assert.doesNotMatch(await statusAt("network"), /disable_standby_reads/);
      fixture.kube.put(JOURNAL, journalOf(["rollback-resume", "done"], ["rollback-flux", "done"]));
      assert.doesNotMatch(await statusAt("land"), /disable_standby_reads/);
    });

    it("asks for the node's id to be saved by hand if no Job can mount its volume", async () => {
      const alone = (id: string) =>
        bareNode(mode, nodeConfig(`  node_id = "${id}"\n`)).patch(
          `${NS}/persistentvolumeclaims/data-openbao-0`,
          { spec: { accessModes: ["ReadWriteOncePod"] } },
        );
      assert.deepEqual(await complaints(alone("first")), ["data-claim-shared: ReadWriteOncePod"]);
      for (const id of ["HOSTNAME", "openbao-0"]) assert.deepEqual(await complaints(alone(id)), []);
    });

    it("also asks for that while the pod may still have its id from an earlier config", async () => {
      const fixture = bareNode(mode).patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
        spec: { accessModes: ["ReadWriteOncePod"] },
      });
      assert.deepEqual(await complaints(fixture), []);
      assert.deepEqual(await complaints(outdated(fixture)), ["data-claim-shared: ReadWriteOncePod"]);
    });

    it("is told to store its cached transit keys before any restart that a remedy asks for", async () => {
      const restart = async (fixture: GateFixture) =>
        printed(restartServer(CONFIG, await fixture.readState(CONFIG)));
      assert.match(
        await restart(withTransitMount(bareNode(mode))),
        /^Store the transit keys first[^]+delete pod/,
      );
      assert.match(await restart(bareNode(mode)), /^Then restart the server/);
      const pending = withTransitMount(bareNode(mode, nodeConfig("", "disable_cache = true\n")));
      assert.match(await restart(pending), /^Store the transit keys first/);
      const unread = {
        ...(await bareNode(mode).readState(CONFIG)),
        cachingMounts: { known: false, why: "denied" },
      };
      assert.match(printed(restartServer(CONFIG, unread as never)), /^Store the transit keys first/);
    });

    it("still reports cached transit keys while only the ConfigMap has disabled the cache", async () => {
      const fixture = withTransitMount(bareNode(mode, nodeConfig("", "disable_cache = true\n")));
      const finding = async () => {
        const { rows } = (await fixture.gate(CONFIG)).report;
        return rows.find(({ check }) => check.id === "transit-cache")!.judgement.found;
      };
      assert.match(await finding(), /caches the transit keys/);
      fixture.servers["openbao-0"]!.data!["GET /v1/sys/config/state/sanitized"] = { disable_cache: true };
      assert.match(await finding(), /no server on Raft or PebbleDB caches/);
    });

    it("refuses a node whose id would change at its next restart", async () => {
      const fixture = bareNode(mode, nodeConfig('  node_id = "eu-HOSTNAME"\n'));
      assert.deepEqual(await complaints(fixture), [
        "raft-node-names: node openbao-0 would have the id eu-openbao-0 after its next restart",
      ]);
    });
  });
