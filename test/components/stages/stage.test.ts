import assert from "node:assert/strict";
import { programDigest } from "../../../components/run/evidence/programDigest.ts";
import * as pulumi from "@pulumi/pulumi";
import { configSchema, STAGES } from "../../../components/config/configSchema.ts";
import { stepsForConfig, type LineId } from "../../../components/run/plan.ts";
import { NetworkStage } from "../../../components/stages/networkStage.ts";
import { BackupStage } from "../../../components/stages/backupStage.ts";
import { CutoverStage } from "../../../components/stages/cutoverStage.ts";
import { ReplicasStage } from "../../../components/stages/replicasStage.ts";
import { RollbackStage } from "../../../components/stages/rollbackStage.ts";
import { VerifyStage } from "../../../components/stages/verifyStage.ts";
import { HardenStage } from "../../../components/stages/hardenStage.ts";
import { MigrationStage } from "../../../components/stages/stage.ts";
import { LandStage } from "../../../components/stages/landStage.ts";
import { readStepInput, STEP_INPUT } from "../../../components/run/stepInput.ts";
import { type Recorded, recordResources } from "../../support/program/recordResources.ts";
import { STEP_STACK } from "../../../components/run/stepOutput.ts";

const COMMAND = "command:local:Command";

const config = configSchema.parse({
  stage: "land",
  git: { checkout: "/platform", helmRelease: "hr.yaml" },
});

const PLAN = stepsForConfig(config).filter(({ stage }) => (STAGES as readonly string[]).includes(stage));

/** Creates all stages, each depending on the previous one, as index.ts does. */
function build(isDataOnRaft = false): void {
  const args = { config };
  let previous: pulumi.Resource[] = [];
  const stage = (make: (opts: pulumi.ComponentResourceOptions) => pulumi.Resource): void => {
    previous = [make({ dependsOn: previous })];
  };
  stage(
    (o) =>
      new NetworkStage(
        "network",
        { ...args, restrictedDirections: { kubernetes: ["Ingress"], cilium: [] } },
        o,
      ),
  );
  stage((o) => new BackupStage("backup", args, o));
  stage((o) => new CutoverStage("cutover", { ...args, raftConfig: "hcl", isDataOnRaft }, o));
  stage((o) => new ReplicasStage("replicas", args, o));
  stage((o) => new VerifyStage("verify", { ...args, canCreateAlerts: false }, o));
  stage((o) => new LandStage("land", { ...args, chart: "openbao 0.29.2" }, o));
}

const commands = (seen: readonly Recorded[]) => seen.filter(({ type }) => type === COMMAND);

const nameOf = (record: (typeof PLAN)[number]) => `${record.stage}-${record.id}`;

/**
 * Returns the URNs that a resource waits for, including those that its parents wait for. Pulumi registers a
 * child after its parent, and a parent after all of its dependencies.
 */
function waitsFor(seen: readonly Recorded[], one: Recorded): Set<string> {
  const byUrn = new Map(seen.map((each) => [each.urn, each]));
  const found = new Set<string>();
  const todo = [one];
  for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
    const above = byUrn.get(next.parent);
    if (above !== undefined) todo.push(above);
    for (const urn of next.dependsOn) {
      if (found.has(urn)) continue;
      found.add(urn);
      const target = byUrn.get(urn);
      if (target !== undefined) todo.push(target);
    }
  }
  return found;
}

describe("the steps of a migration with key holders", () => {
  it("are told in their input whether a snapshot drill is configured", async () => {
    const environmentOf = async (backup: object): Promise<Record<string, string>> => {
      const held = configSchema.parse({ stage: "verify", unseal: "people", backup });
      const seen = await recordResources(true, () => void new BackupStage("backup", { config: held }));
      return commands(seen).find(({ name }) => name === "backup-trial")!.inputs["environment"] as Record<
        string,
        string
      >;
    };
    const [without, drilled] = [await environmentOf({}), await environmentOf({ snapshotFile: "a.snap" })];
    assert.deepEqual(
      [without, drilled].map((one) => readStepInput(one).hasSnapshotDrill),
      [undefined, true],
    );
  });
});

for (const preview of [true, false]) {
  describe(`the Pulumi resources of the stages (${preview ? "preview" : "update"})`, () => {
    let seen: Recorded[];
    before(async () => {
      seen = await recordResources(preview, () => build());
    });

    it("are one Command for each step of the plan, plus only the network policy and two HelmRelease patches", async () => {
      assert.deepEqual(
        commands(seen)
          .map(({ name }) => name)
          .sort(),
        PLAN.map(nameOf).sort(),
      );
      const others = seen
        .filter(({ type }) => type !== COMMAND && !type.startsWith("openbao-migration:"))
        .map(({ type, name }) => `${type} ${name}`);
      assert.deepEqual(others.sort(), [
        "kubernetes:helm.toolkit.fluxcd.io/v2:HelmReleasePatch cutover-release",
        "kubernetes:helm.toolkit.fluxcd.io/v2:HelmReleasePatch replicas-count",
        "kubernetes:networking.k8s.io/v1:NetworkPolicy network-policy",
      ]);
    });

    it("make each Command wait for every earlier Command, so that the steps can only run in the plan's order (F52)", async () => {
      const urns = new Map(commands(seen).map(({ name, urn }) => [name, urn]));
      for (const [at, record] of PLAN.entries()) {
        const waits = waitsFor(
          seen,
          commands(seen).find(({ name }) => name === nameOf(record))!,
        );
        const missing = PLAN.slice(0, at)
          .map(nameOf)
          .filter((name) => !waits.has(urns.get(name)!));
        assert.deepEqual(missing, [], nameOf(record));
      }
    });

    it("put each HelmRelease patch after the step that precedes it, and before step flip or apply-replicas", async () => {
      for (const [layer, before, after] of [
        ["cutover-release", "cutover-stop", "cutover-flip"],
        ["replicas-count", "replicas-follower-2", "replicas-apply-replicas"],
      ] as const) {
        const at = (name: string) =>
          seen.find((one) => one.name === name && !one.type.startsWith("openbao-"))!;
        assert.equal(waitsFor(seen, at(layer)).has(at(before).urn), true, layer);
        assert.equal(waitsFor(seen, at(after)).has(at(layer).urn), true, after);
      }
    });

    it("make the network probe wait for the network policy", async () => {
      const at = (name: string) => seen.find((one) => one.name === name && !one.type.startsWith("openbao-"))!;
      assert.equal(waitsFor(seen, at("network-network-probe")).has(at("network-policy").urn), true);
    });

    it("give each Command exactly the inputs of a one-time step: no triggers, no update, no delete", async () => {
      for (const { name, inputs, ignoreChanges } of commands(seen)) {
        // A change in the path of a step's file must not run the step again.
        assert.deepEqual(ignoreChanges.slice(0, 2), ["create", "interpreter"], name);
        assert.deepEqual(
          Object.keys(inputs).sort(),
          ["addPreviousOutputInEnv", "create", "environment", "interpreter", "logging"],
          name,
        );
        assert.deepEqual(inputs["interpreter"], ["node", "components/steps/launch.mjs"]);
        assert.equal(inputs["addPreviousOutputInEnv"], false);
        const environment = inputs["environment"] as Record<string, string>;
        assert.deepEqual(Object.keys(environment).sort(), [
          "OPENBAO_MIGRATION_SCRIPT_SHA256",
          STEP_STACK,
          STEP_INPUT,
        ]);
        // A changed program shows in the preview (F66).
        assert.equal(environment["OPENBAO_MIGRATION_SCRIPT_SHA256"], programDigest());
      }
    });

    it("run each step's own script with its own id, and pass the config key git only to the steps that read the checkout", async () => {
      for (const record of PLAN) {
        const { inputs } = commands(seen).find(({ name }) => name === nameOf(record))!;
        assert.equal(inputs["create"], record.script);
        const input = JSON.parse((inputs["environment"] as Record<string, string>)[STEP_INPUT]!) as object;
        assert.equal((input as { step: string }).step, record.id);
        assert.equal("withNext" in input, record.id === "stop", record.id);
        assert.equal("git" in input, ["land-git", "resume", "zero-drift"].includes(record.id), record.id);
      }
    });

    it("mark the output of every step that handles a key as secret, and do not log its standard output", async () => {
      assert.ok(PLAN.filter(({ touchesKey }) => touchesKey).length >= 8);
      for (const record of PLAN) {
        const { inputs, secretOutputs } = commands(seen).find(({ name }) => name === nameOf(record))!;
        assert.deepEqual(secretOutputs, record.touchesKey ? ["stdout", "stderr"] : [], record.id);
        assert.equal(inputs["logging"], record.touchesKey ? "stderr" : "stdoutAndStderr", record.id);
      }
    });

    it("mark the HelmRelease that the API server returns as secret, because the user's values may contain a credential", async () => {
      const patches = seen.filter(({ type }) => /HelmRelease/.test(type));
      assert.ok(patches.length > 0);
      for (const { name, secretOutputs } of patches)
        assert.deepEqual(secretOutputs, ["metadata", "spec", "status"], name);
    });

    it("retain the network policy and the two HelmRelease patches on deletion, because the Raft cluster depends on them", async () => {
      const kept = seen.filter(({ retainOnDelete }) => retainOnDelete).map(({ name }) => name);
      assert.deepEqual(kept.sort(), ["cutover-release", "network-policy", "replicas-count"]);
    });

    it("each have their stage or their own component as their parent", async () => {
      const urns = new Map(seen.map(({ urn, name }) => [urn, name]));
      for (const { name, parent, type } of seen) {
        if (/:(Network|Backup|Cutover|Replicas|Verify|Land)Stage$/.test(type)) continue;
        const stage = PLAN.find((record) => nameOf(record) === name)?.stage ?? name.split("-")[0];
        const above = urns.get(parent) ?? "nobody";
        assert.equal(above === name || above === stage, true, `${name} below ${above}`);
      }
    });
  });
}

describe("the resources within a stage (F52)", () => {
  async function assertChain(make: () => unknown, first: string): Promise<void> {
    const seen = await recordResources(true, () => void make());
    const chain = seen.filter(({ type }) => type === COMMAND || type.startsWith("kubernetes:"));
    const urns = chain.map(({ urn }) => urn);
    const waited = (one: Recorded) => urns.filter((urn) => waitsFor(seen, one).has(urn)).length;
    chain.sort((a, b) => waited(a) - waited(b));
    assert.equal(chain[0]?.name, first);
    assert.deepEqual(chain.map(waited), [...chain.keys()]);
  }

  it("depend on each other in a single chain in a rollback", () =>
    assertChain(
      () => new RollbackStage("rollback", { config: { ...config, rollback: "discard-writes" } }),
      "rollback-rollback-begin",
    ));

  it("depend on each other in a single chain in stage harden", () =>
    assertChain(
      () => new HardenStage("harden", { config: { ...config, harden: { rootToken: "revoke" } as never } }),
      "harden-inventory-harden",
    ));

  it("depend on each other in a single chain in stage replicas without followers", () =>
    assertChain(
      () => new ReplicasStage("replicas", { config: { ...config, replicas: 1 } }),
      "replicas-service-values",
    ));
});

describe("a stage whose steps differ from the plan", () => {
  class Land extends MigrationStage {
    constructor(ids: readonly LineId[]) {
      super("land", "test:Land", "land", config);
      for (const id of ids) this.step(id);
      this.end();
    }
  }
  const declare = (ids: readonly LineId[], error: RegExp) =>
    recordResources(true, () => assert.throws(() => new Land(ids), error));

  it("throws an error if it leaves out a step, even one that this config does not need", () =>
    declare(["land-git"], /continues with land-git, but run\/plan.ts with git-keys-land/));

  it("throws an error if it ends before the plan's last step", () =>
    declare(["git-keys-land", "land-git"], /continues with no step, but run\/plan.ts with resume/));
});

describe("the HelmRelease patch of the cutover", () => {
  const layer = async (isDataOnRaft: boolean) =>
    (await recordResources(true, () => build(isDataOnRaft))).find(
      ({ name, type }) => name === "cutover-release" && type.startsWith("kubernetes:"),
    )!;

  it("is no longer updated once the data is on Raft, because from then on the values in Git count", async () => {
    assert.deepEqual((await layer(true)).ignoreChanges, ["spec", "metadata"]);
    assert.deepEqual((await layer(false)).ignoreChanges, []);
  });
});
