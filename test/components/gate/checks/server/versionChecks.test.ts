import assert from "node:assert/strict";
import { versionChecks } from "../../../../../components/gate/checks/server/versionChecks.ts";
import { NONE, soleRaftFixture } from "../../../../support/fixtures/carryFixtures.ts";
import { askedSource, RAFT, withRaftValues } from "../../../../support/fixtures/externalFixture.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";
import {
  configOf,
  NS,
  raftFixture,
  RELEASE,
  standaloneFixture,
} from "../../../../support/fixtures/gateFixture.ts";

const check = (name: string) => versionChecks.find(({ id }) => id === name)!;
const WITH_TLS = { tls: { caSecret: "bao-ca", caFile: "/openbao/tls/ca.crt" } };

async function verdict(
  listener: string,
  values: object,
  { judge } = check("listener-tls"),
  fixture = standaloneFixture(),
) {
  const config = `listener "tcp" {\n address = "[::]:8200"\n${listener}}\nstorage "file" {\n path = "/d"\n}\n`;
  fixture.patch(RELEASE, { spec: { values: { server: { standalone: { config } } } } });
  const settings = configOf({ ...values });
  const state = await fixture.readState(settings);
  return { ...judge(state, settings), server: state.serverConfig };
}

const CERTIFICATE = ' tls_cert_file = "/c"\n tls_key_file = "/k"\n';

describe("gate check listener-tls (F61)", () => {
  it("passes a listener with TLS if the stack's config names its CA, and the server config can be converted", async () => {
    const { verdict: said, server } = await verdict(CERTIFICATE, WITH_TLS);
    assert.equal(said, "pass");
    assert.equal(server.known && server.value?.fault, undefined);
  });

  it("fails if only the listener or only the stack's config uses TLS", async () => {
    assert.equal((await verdict(CERTIFICATE, {})).verdict, "fail");
    assert.equal((await verdict(" tls_disable = 1\n", WITH_TLS)).verdict, "fail");
    assert.equal((await verdict(" tls_disable = 1\n", {})).verdict, "pass");
  });

  it("reports in the first preview that TLS is on but the config key tls is not set", async () => {
    const fixture = standaloneFixture();
    const config = `listener "tcp" {\n${CERTIFICATE}}\nstorage "file" {\n path = "/d"\n}\n`;
    fixture.patch(RELEASE, { spec: { values: { server: { standalone: { config } } } } });
    const { outcome, found } = await gateRow(fixture, "listener-tls", { stage: "network" });
    assert.deepEqual([outcome, found], ["FAIL", "TLS is on, openbao-migration:tls is not set"]);
  });

  it("fails for a listener that requires a client certificate", async () => {
    const mutual = `${CERTIFICATE} tls_client_ca_file = "/ca"\n tls_require_and_verify_client_cert = true\n`;
    const { verdict: said, found } = await verdict(mutual, WITH_TLS);
    assert.equal(said, "fail");
    assert.match(found, /no client certificate/);
  });
});

describe("gate check server-config (I27)", () => {
  it("names the Raft config once the values for Raft are applied", async () => {
    const fixture = withRaftValues(askedSource()).patch(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": `${RAFT}\ninitialize "x" {}` },
    });
    assert.match(
      await gateFindings(fixture, { delivery: "external", stage: "cutover" }),
      /Correct server\.ha\.raft\.config/,
    );
  });
});

describe("gate check plaintext-listener (F61)", () => {
  const told = async (listener: string, fixture = raftFixture()) =>
    (await verdict(listener, {}, check("plaintext-listener"), fixture)).verdict;

  it("warns about a listener without TLS, but only after the migration", async () => {
    assert.equal(await told(" tls_disable = 1\n"), "fail");
    assert.equal(await told(CERTIFICATE), "pass");
    assert.equal(await told(" tls_disable = 1\n", standaloneFixture()), "not-applicable");
  });
});

describe("gate check version-source (I11, I12)", () => {
  async function judged(storage: "file" | "raft", version: string) {
    const fixture = storage === "raft" ? soleRaftFixture() : standaloneFixture();
    fixture.servers["openbao-0"]!.seal["version"] = version;
    const config = configOf(storage === "raft" ? NONE : {});
    return check("version-source").judge(await fixture.readState(config), config);
  }

  for (const [storage, versions] of [
    ["file", ["2.4.0", "2.5.1", "2.6.6"]],
    ["raft", ["2.4.0", "2.5.1", "2.6.6", "2.7.0", "2.7.4"]],
  ] as const)
    it(`accepts ${storage} storage on ${versions.join(", ")}`, async () => {
      for (const version of versions) assert.equal((await judged(storage, version)).verdict, "pass", version);
    });

  for (const version of ["2.3.2", "2.5.0"])
    it(`advises an upgrade from ${version} to 2.6, which has removed nothing`, async () => {
      assert.match(JSON.stringify((await judged("file", version)).remedy), /Upgrade .* release of 2\.6/);
      assert.match(JSON.stringify((await judged("raft", version)).remedy), /Upgrade .* release of 2\.6/);
    });
});
