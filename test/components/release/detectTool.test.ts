import assert from "node:assert/strict";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { configSchema } from "../../../components/config/configSchema.ts";
import { dependencyWith, manifestParts } from "../../../components/release/record/manifestParts.ts";
import { detectDeploymentTool } from "../../../components/release/detectTool.ts";
import { stepsForConfig } from "../../../components/run/plan.ts";
import { CutoverStage } from "../../../components/stages/cutoverStage.ts";
import { ReplicasStage } from "../../../components/stages/replicasStage.ts";
import { stepWaitingForValues } from "../../../rehearsal/argoCd/valuesMerger.ts";
import { externalSource, APPLICATION, application } from "../../support/fixtures/externalFixture.ts";
import { recordResources, type Recorded } from "../../support/program/recordResources.ts";
import { configOf, NS, STATEFUL_SET, type GateFixture } from "../../support/fixtures/gateFixture.ts";

const EXTERNAL = { delivery: "external" };

async function blocking(fixture: GateFixture): Promise<string[]> {
  const { report } = await fixture.gate(configOf({ ...EXTERNAL, stage: "land" }));
  return report.rows
    .filter(({ outcome }) => !["PASS", "NONE", "WARN"].includes(outcome))
    .map(({ check, outcome, judgement }) => `${outcome} ${check.id}: ${judgement.found}`);
}

describe("delivery external", () => {
  it("passes the gate with a healthy server, also after the user's tool has applied the Raft values", async () => {
    const fixture = externalSource();
    assert.deepEqual(await blocking(fixture), []);
    const raft =
      'listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nstorage "raft" {\n  path = "/openbao/data"\n}\n';
    fixture.kube.put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": raft } });
    const annotations = {
      "openbao-raft-migration/paused": "me",
      "openbao-raft-migration/original-values": "{}",
    };
    fixture.kube.put(`${NS}/secrets/openbao-raft-migration-release`, { metadata: { annotations } });
    assert.deepEqual(await blocking(fixture), []);
  });

  it("refuses the config key git, and a migration method that starts with an empty store", () => {
    const found = (values: object) => {
      const result = parseConfig({ stage: "land", ...EXTERNAL, ...values });
      return result.ok ? [] : result.findings.map(({ key }) => key);
    };
    assert.deepEqual(found({}), []);
    assert.deepEqual(found({ git: { checkout: "/platform" } }), ["openbao-migration:git"]);
    assert.deepEqual(found({ carry: "reseed", reseed: { discard: ["a/"] } }), ["openbao-migration:carry"]);
  });

  it("detects which tool applies the chart: Terraform, kubectl, k3s or Argo CD", async () => {
    const fixture = externalSource();
    const name = { namespace: "openbao", release: "openbao" };
    const set = (metadata: object) => ({ metadata: { name: "openbao", namespace: "openbao", ...metadata } });
    const tool = (metadata: object) => detectDeploymentTool(fixture.kube, name, set(metadata));
    assert.equal(await tool({ managedFields: [{ manager: "helm" }] }), undefined);
    assert.equal(
      await tool({ managedFields: [{ manager: "terraform-provider-helm_v2.17.0_x5" }] }),
      "Terraform",
    );
    assert.equal(await tool({ managedFields: [{ manager: "kubectl-client-side-apply" }] }), "kubectl apply");
    const byHelm = { "meta.helm.sh/release-name": "bao", "meta.helm.sh/release-namespace": "openbao" };
    fixture.kube.put("/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts/bao", {
      metadata: { name: "bao", namespace: "kube-system" },
      spec: { targetNamespace: "openbao" },
    });
    assert.equal(await tool({ annotations: byHelm }), "HelmChart kube-system/bao of k3s or RKE2");
    const tracked = { "argocd.argoproj.io/tracking-id": "bao:apps/StatefulSet:openbao/openbao" };
    assert.equal(await tool({ annotations: tracked }), "Argo CD in another cluster");
    fixture.kube.put(APPLICATION, application({}));
    assert.equal(await tool({ annotations: tracked }), "Argo CD's Application argocd/openbao");
    assert.ok(fixture.kube.peek(STATEFUL_SET) !== undefined);
  });

  it("finds OpenBao's chart in Helm's release manifest, also as a dependency of the user's chart", () => {
    const part = (folder: string, kind: string, name: string): string =>
      `---\n# Source: platform/${folder}templates/a.yaml\nkind: ${kind}\nmetadata:\n  name: ${name}\n`;
    const set = part("charts/bao/", "StatefulSet", "openbao");
    const others = part("", "ConfigMap", "openbao") + part("charts/db/", "StatefulSet", "openbao-db");
    assert.equal(dependencyWith(others + set, "openbao"), "bao");
    assert.equal(dependencyWith(part("", "StatefulSet", "openbao"), "openbao"), undefined);
    assert.doesNotMatch(manifestParts(others + set, "bao").own, /ConfigMap|openbao-db/);
  });

  it("asks for the Raft values before the stop, and for the replica count before the first follower", async () => {
    const config = configSchema.parse({ stage: "replicas", ...EXTERNAL });
    const steps = stepsForConfig(config).map(({ id }) => id);
    assert.ok(steps.indexOf("ask-raft-values") < steps.indexOf("stop"));
    assert.ok(steps.indexOf("ask-replicas") < steps.indexOf("follower-1"));
    const seen = await recordResources(true, () => {
      new CutoverStage("cutover", { config, raftConfig: "hcl", isDataOnRaft: false });
      new ReplicasStage("replicas", { config });
    });
    // Pulumi records a dependency on a component as dependencies on the component's resources.
    const isComponent = ({ type }: Recorded) => type.startsWith("openbao-migration:");
    const waits = (name: string, before: string) => {
      const made = seen.find((one) => one.name === before && !isComponent(one))!.urn;
      return seen.find((one) => one.name === name && isComponent(one))!.dependsOn.includes(made);
    };
    for (const [name, before] of [
      ["cutover-release", "cutover-trial-cutover"],
      ["cutover-ask-raft-values", "cutover-release"],
      ["cutover-stop", "cutover-ask-raft-values"],
      ["cutover-flip", "cutover-carry"],
      ["replicas-follower-1", "replicas-ask-replicas"],
      ["replicas-apply-replicas", "replicas-follower-2"],
    ] as const)
      assert.ok(waits(name, before), `${name} does not wait for ${before}`);
  });

  it("lets the rehearsal detect a step that has asked for values and still waits for them", () => {
    const entry = (kind: "act" | "done", observed = {}) => ({
      time: "",
      holder: "",
      step: "ask-raft-values",
      beat: kind,
      observed,
    });
    const asked = entry("act", { asked: "set" });
    assert.equal(stepWaitingForValues([entry("act")]), undefined);
    assert.equal(stepWaitingForValues([entry("act"), asked]), "ask-raft-values");
    assert.equal(stepWaitingForValues([entry("act"), asked, entry("done")]), undefined);
  });
});
