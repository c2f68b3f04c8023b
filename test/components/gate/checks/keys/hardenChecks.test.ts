import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { checks } from "../../../../../components/gate/checks/checks.ts";
import { TOKEN_PATHS } from "../../../../../components/gate/read/server/readOpenBao.ts";
import type { MigrationConfig } from "../../../../../components/config/configSchema.ts";
import { planSteps } from "../../../../../components/run/plan.ts";
import {
  configOf,
  journalOf,
  JOURNAL,
  raftFixture,
  RELEASE,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";

const STANZA = 'seal "static" {\n  current_key_id = "1"\n  current_key = "file:///openbao/seal/key"\n}\n';
const HARDEN = { stage: "harden", harden: { seal: { stanza: STANZA }, keepKeyIn: "key" } };

/** Returns a cluster after stage land, in which a run was killed while it changed the seal. */
function changing(): GateFixture {
  const fixture = raftFixture();
  fixture.patch(RELEASE, {
    metadata: { annotations: { "openbao-raft-migration/paused": null } },
    spec: { suspend: false },
  });
  const before = planSteps(3).filter(({ stage }) =>
    ["backup", "cutover", "replicas", "verify", "land"].includes(stage),
  );
  const landed = before.map(({ id }) => [id, "done"] as const);
  fixture.kube.put(JOURNAL, journalOf(...landed, ["seal-values", "done"], ["seal-migration", "act"]));
  return fixture;
}

async function blocking(fixture: GateFixture, more: object = {}): Promise<string[]> {
  const { report } = await fixture.gate(configOf({ ...HARDEN, harden: { ...HARDEN.harden, ...more } }));
  return report.rows
    .filter(({ outcome }) => ["FAIL", "UNKNOWN"].includes(outcome))
    .map(({ check, judgement }) => `${check.id}: ${judgement.found}`);
}

describe("the gate lets stage harden continue after a killed run (I45)", () => {
  it("if all servers are unsealed", async () => assert.deepEqual(await blocking(changing()), []));

  it("if the first server has restarted, and is sealed until it gets the old key", async () => {
    const fixture = changing();
    const first = fixture.servers["openbao-0"]!;
    Object.assign(first, { health: 503, isLeader: false });
    Object.assign(first.seal, { type: "static", sealed: true, migration: true, recovery_seal: true });
    Object.assign(fixture.servers["openbao-1"]!, { health: 200, isLeader: true });
    assert.deepEqual(await blocking(fixture), []);
  });

  it("if the seal's Helm values contain a literal token, which an earlier release accepted", async () => {
    const values = join(tempFolder("seal"), "values.yaml");
    writeFileSync(values, "server: { extraEnvironmentVars: { BAO_TOKEN: a } }");
    assert.deepEqual(await blocking(changing(), { seal: { stanza: STANZA, values } }), []);
  });

  it("if OpenBao has leases, which matter only to the last step, the revocation of the root token", async () => {
    const fixture = changing();
    fixture.servers["openbao-0"]!.leases = 1;
    assert.deepEqual(await blocking(fixture, { rootToken: "revoke" }), []);
  });

  it("if the first server is down because it cannot reach its new seal's key", async () => {
    const fixture = changing();
    Object.assign(fixture.servers["openbao-0"]!, { up: false, isLeader: false });
    Object.assign(fixture.servers["openbao-1"]!, { health: 200, isLeader: true });
    assert.deepEqual(await blocking(fixture), []);
  });
});

describe("the check token-rights, if stage harden is to make key shares (F27),", () => {
  const shares = { pgpKeys: ["ada.gpg", "bo.gpg"], needed: 2, file: "shares" };
  const asked = { ...configOf({ stage: "land" }), stage: "harden" as const, harden: { shares } };
  const permissions = Object.fromEntries(
    Object.entries(TOKEN_PATHS).map(([path, wanted]) => [path, [...wanted]]),
  );

  async function found(config: MigrationConfig): Promise<string> {
    const fixture = changing();
    for (const server of Object.values(fixture.servers)) server.capabilities = permissions;
    const check = checks.find(({ id }) => id === "token-rights")!;
    return check.judge(await fixture.readState(asked), config).found;
  }

  it("requires a root token", async () =>
    assert.equal(await found(asked), "sys/policies/acl/check-key-share needs root, has nothing"));

  it("does not require a root token without harden.shares, or if the program uses a token file", async () => {
    assert.equal(await found({ ...asked, harden: {} }), "the token has all required capabilities");
    assert.equal(
      await found({ ...asked, tokenFile: "/home/me/.vault-token" }),
      "the token has all required capabilities",
    );
  });
});
