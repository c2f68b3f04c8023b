import assert from "node:assert/strict";
import { parseConfig } from "../../../../config.ts";
import { optionalPermissions } from "../../../../components/gate/permissions/optionalPermissions.ts";
import { permissionName } from "../../../../components/cluster/permission.ts";
import { planSteps, stepsForConfig } from "../../../../components/run/plan.ts";
import { stepInput } from "../../../support/fixtures/stepInputs.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { RESEED } from "../../../support/fixtures/carryFixtures.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";

const TALOS = { talos: { nodeSubnets: ["10.0.0.0/24"], nodes: ["10.0.0.1"] } };
const SAMPLE = { externalSecrets: [{ namespace: "apps", name: "db" }] };

/** Returns the id of the step that runs before this one as a list, or undefined if the config has no such step. */
function afterOf(values: object, id: string): readonly string[] | undefined {
  const ids = stepsForConfig(configOf({ ...values })).map((step) => step.id);
  return ids.includes(id) ? ids.slice(0, ids.indexOf(id)).slice(-1) : undefined;
}

describe("optional steps, which only some configs need", () => {
  it("are left out of the plan with the default config", () => {
    const ids = stepsForConfig(configOf()).map(({ id }) => id);
    assert.deepEqual(
      planSteps(3)
        .map(({ id }) => id)
        .filter((id) => !ids.includes(id)),
      [
        "talos-firewall",
        "backup-file",
        "ask-raft-values",
        "ask-replicas",
        "external-secrets",
        "snapshot-drill",
        "git-keys-land",
        ...planSteps(3)
          .filter(({ stage }) => stage === "harden")
          .map(({ id }) => id),
        "rollback-trial",
        "rollback-one-voter",
        "rollback-one-node",
        "rollback-ask-values",
      ],
    );
    assert.deepEqual(afterOf({}, "services"), ["compare-restarted"]);
  });

  it("are inserted at their place in the order, so that the next step follows them only if they are configured", () => {
    assert.deepEqual(afterOf(RESEED, "unseal-0"), ["init"]);
    const git = { checkout: ".", helmRelease: "a.yaml", keySecret: "unseal.yaml" };
    assert.deepEqual(afterOf({ ...RESEED, git }, "unseal-0"), ["git-keys"]);
    assert.deepEqual(afterOf({ ...RESEED, git }, "git-keys"), ["init"]);
    assert.deepEqual(afterOf({ git }, "land-git"), ["git-keys-land"]);
  });

  it("run directly before the step that needs them: talos-firewall before network-probe, external-secrets before services", () => {
    assert.ok(afterOf(TALOS, "network-probe")?.includes("talos-firewall"));
    assert.ok(afterOf(SAMPLE, "services")?.includes("external-secrets"));
  });

  it("do not include talos-firewall if the config has only subnets and no Talos nodes", () => {
    const config = { talos: { nodeSubnets: ["10.0.0.0/24"] } };
    assert.equal(afterOf(config, "talos-firewall"), undefined);
  });

  it("are the only steps that receive their config keys, so that a change of those keys repeats no other step", () => {
    const config = configOf({ ...TALOS, ...SAMPLE });
    const plain = stepInput("services", configOf());
    assert.deepEqual(stepInput("services", config), plain);
    assert.deepEqual(stepInput("talos-firewall", config).talos, config.talos);
    assert.deepEqual(stepInput("external-secrets", config).externalSecrets, config.externalSecrets);
  });

  it("receive inventory.accepted, like all other steps, only if they compare inventories, mounts or the issuer", () => {
    const config = configOf({ inventory: { accepted: ["0123abcd"], namesFile: "names" } });
    const told = planSteps(3).filter(({ id }) => stepInput(id, config).accepted !== undefined);
    assert.deepEqual(
      told.map(({ id }) => id),
      [
        "trial",
        "trial-cutover",
        "stop",
        "restore-issuer",
        "compare-cutover",
        "compare-verify",
        "failover-drill",
        "compare-restarted",
        "snapshot-drill",
        "compare-hardened",
        "rollback-trial",
        "rollback-stop",
        "rollback-swap",
        "rollback-issuer",
        "rollback-compare",
      ],
    );
  });
});

describe("permissions that only some clusters and configs need (F59)", () => {
  const named = async (kube: FakeKube, values: object) =>
    (await optionalPermissions(kube, configOf({ ...values }))).map(
      (right) => `${right.stage}: ${permissionName(right)}${right.namespace ? ` in ${right.namespace}` : ""}`,
    );

  it("are not required with the default config", async () => {
    assert.deepEqual(await named(new FakeKube(), {}), []);
  });

  it("are required for Cilium if it is installed, and for TLS, ExternalSecrets and alerts if they are configured", async () => {
    const kube = new FakeKube().serve("/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies");
    const values = { ...SAMPLE, alerts: { enabled: true }, tls: { caSecret: "ca" } };
    assert.deepEqual(await named(kube, values), [
      "network: get secrets",
      ...["get", "create", "patch"].map((verb) => `network: ${verb} ciliumnetworkpolicies.cilium.io`),
      ...["get", "patch"].map((verb) => `verify: ${verb} externalsecrets.external-secrets.io in apps`),
      ...["get", "create", "patch"].map((verb) => `verify: ${verb} prometheusrules.monitoring.coreos.com`),
    ]);
  });
});

describe("the config for Talos, ExternalSecrets and TLS", () => {
  const faults = (values: object): string[] => {
    const result = parseConfig({ stage: "network", ...values });
    return result.ok ? [] : result.findings.map(({ key }) => key.replace("openbao-migration:", ""));
  };

  it("accepts IPv4 and IPv6 subnets, and normalises IPv6 as Talos shows it", () => {
    const { talos } = configOf({ talos: { nodeSubnets: ["10.0.0.0/24", "FD00:0:0::/064"] } });
    assert.deepEqual(talos?.nodeSubnets, ["10.0.0.0/24", "fd00::/64"]);
  });

  it("reports each invalid subnet, node, name or path by its key", () => {
    assert.deepEqual(
      faults({ talos: { nodeSubnets: ["10.0.0.0/33", "x", "10.0.0.1"], nodes: ["--help"] } }),
      ["talos.nodeSubnets[0]", "talos.nodeSubnets[1]", "talos.nodeSubnets[2]", "talos.nodes[0]"],
    );
    assert.deepEqual(faults({ externalSecrets: [{ namespace: "../x", name: "A" }] }), [
      "externalSecrets[0].namespace",
      "externalSecrets[0].name",
    ]);
    assert.deepEqual(faults({ tls: { caSecret: "ca", serverName: "10.0.0.1", caFile: "ca.crt" } }), [
      "tls.serverName",
      "tls.caFile",
    ]);
  });

  it("requires the key talos if git.talosPatch is set", () => {
    const git = { checkout: ".", helmRelease: "a.yaml", talosPatch: "talos.yaml" };
    assert.deepEqual(faults({ git }), ["talos"]);
  });
});
