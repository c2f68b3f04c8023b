// Gives today's program what each release has left: the real gate, the real resources, and each step's real decision
// whether it has work. Kubernetes and OpenBao are fakes with the recorded state, and no Job runs.
import assert from "node:assert/strict";
import { at, textAt } from "../../components/cluster/fields.ts";
import { isEntryOf } from "../../components/cluster/journal.ts";
import { MIGRATION_STAGES, PROJECT } from "../../components/config/configSchema.ts";
import { readStepInput } from "../../components/run/stepInput.ts";
import { SERVICE_VALUES } from "../../components/release/values/serviceValues.ts";
import { loadStep } from "../../components/steps/loadStep.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { withIsolatedGit } from "../../rehearsal/tools/isolatedGit.ts";
import { previewProgram } from "../support/program/previewError.ts";
import type { Recorded } from "../support/program/recordResources.ts";
import { looksAgain, POINTS, readRecord, recordedCommits, type Point, type RecordedPoint } from "./record.ts";
import { RecordedCluster } from "./recordedCluster.ts";
import { resultOf } from "../../components/run/state/readState.ts";

/**
 * The steps that have work at each point, if any do: those that the release did not have, before the step in which it
 * may have died. Of these, only restart-nodes replaces pods, so it must not be listed after stage land.
 */
const WORK: Readonly<Record<string, Partial<Record<Point, string>>>> = {
  "193e37c": {
    backup: "trial",
    stopped: "trial trial-cutover carry",
    cutover: "fence-file-storage",
    replicas: "fence-file-storage service-values",
    verify: "fence-file-storage service-values restart-nodes compare-restarted",
    land: "fence-file-storage hand-back ending",
  },
  "729c86a": { land: "fence-file-storage hand-back ending" },
  "80648c44": { verify: "service-values" },
  c603e2e2: { land: "hand-back" },
};
const INTERRUPTED: Partial<Record<Point, string>> = { stopped: "carry", copied: "flip" };
/** How the titles name the points that lie within a stage. */
const WITHIN_STAGE: Partial<Record<Point, string>> = {
  stopped: "a run was killed between the server's stop and the copy to Raft",
  copied: "a run was killed between the copy to Raft and the switch of the Helm values",
};

/** Gives the resources the URNs of a real stack. Pulumi's mocks put only the type of the nearest parent into them. */
function withRealUrns(resources: readonly Recorded[]): Recorded[] {
  const typesOf = ({ type, parent }: Recorded): string[] => {
    const above = resources.find(({ urn }) => urn === parent);
    return [...(above === undefined ? [] : typesOf(above)), type];
  };
  return resources.map((one) => ({
    ...one,
    urn: `urn:pulumi:dev::${PROJECT}::${typesOf(one).join("$")}::${one.name}`,
  }));
}

/** Pulumi replaces a resource if one of these inputs changes. */
const identityOf = (inputs: unknown) =>
  [["triggers"], ["apiVersion"], ["kind"], ["metadata", "name"], ["metadata", "namespace"]].map((path) =>
    at(inputs, ...path),
  );

/** Returns each value of an object as "path=value". */
function leavesOf(value: unknown, path = ""): string[] {
  if (typeof value !== "object" || value === null) return [`${path.slice(1)}=${String(value)}`];
  return Object.entries(value).flatMap(([key, member]) => leavesOf(member, `${path}.${key}`));
}

function assertStackIsKept(resources: readonly Recorded[], { stack }: RecordedPoint): void {
  // Only the values of the Services may be new, because they are no part of a pod.
  const podValues = (inputs: unknown) =>
    leavesOf(at(inputs, "spec", "values"))
      .filter((leaf) => !SERVICE_VALUES.some((path) => leaf.startsWith(`${path}=`)))
      .sort();
  for (const old of stack.filter(({ urn }) => !/::pulumi:pulumi:Stack::|::default/.test(urn))) {
    const { inputs } =
      resources.find(({ urn }) => urn === old.urn) ?? assert.fail(`Pulumi would delete ${old.urn}`);
    assert.deepEqual(identityOf(inputs), identityOf(old.inputs), `Pulumi would replace ${old.urn}`);
    assert.deepEqual(podValues(inputs), podValues(old.inputs), `${old.urn} would make the pods outdated`);
  }
}

/** Asks each step that Pulumi would run whether it has work, up to the step with which the record ends. */
async function stepsWithWork(
  cluster: RecordedCluster,
  resources: readonly Recorded[],
  { point, stack }: RecordedPoint,
) {
  const found: string[] = [];
  for (const { urn, inputs, ignoreChanges } of resources.filter(
    ({ type }) => type === "command:local:Command",
  )) {
    const input = readStepInput(inputs["environment"] as NodeJS.ProcessEnv);
    const [step, ctx] = [loadStep(textAt(inputs, "create")!), cluster.context(input)];
    if (!ignoreChanges.includes("environment") || !stack.some((old) => old.urn === urn)) {
      const seen = await step.observe(ctx);
      assert.notEqual(seen.state, "refuse", `step ${input.step}: ${JSON.stringify(seen)}`);
      if (seen.state === "todo" && !looksAgain(input.step, point)) found.push(input.step);
      if (step.id === "land-git") await withIsolatedGit(() => runPhases(step, ctx));
      // The steps after a new one expect its entry.
      if ((await resultOf(cluster, input.step)) === undefined)
        await cluster.journal.append({ step: input.step, beat: "done", observed: {} });
    }
    if (input.step === (INTERRUPTED[point] ?? `passed-${point}`)) return found;
  }
  assert.fail(`the program has declared no step that ends the point ${point}`);
}

for (const commit of recordedCommits())
  describe(`today's program, with a migration that release ${commit} began,`, () => {
    for (const record of readRecord(commit))
      it(`continues after ${WITHIN_STAGE[record.point] ?? `stage ${record.point}`}, and plans neither to repeat a finished step nor to replace a pod`, async () => {
        const { point } = record;
        const cluster = new RecordedCluster(record);
        const next = MIGRATION_STAGES[MIGRATION_STAGES.indexOf(POINTS[point].stage) + 1] ?? "land";
        const stage = point in INTERRUPTED ? "cutover" : next;
        const preview = await previewProgram({ ...cluster.config, stage }, cluster.access);
        assert.deepEqual(preview.errors, []);
        const resources = withRealUrns(preview.resources);
        assertStackIsKept(resources, record);

        const [entries, commits] = [await cluster.journal.entries(), cluster.commits()];
        const work = await stepsWithWork(cluster, resources, record);
        const finished = work.filter((step) => entries.some(isEntryOf(step, "done", "found")));
        assert.deepEqual(finished, [], "a finished step would act again");
        // A stack that names no backup file gets one by default, as long as its old server still runs.
        const getsBackup = point === "backup" && !entries.some(isEntryOf("backup-file"));
        const expected = [WORK[commit]?.[point] ?? INTERRUPTED[point] ?? [], getsBackup ? "backup-file" : []];
        assert.equal(work.join(" "), expected.flat().join(" "));
        assert.equal(cluster.commits(), commits, "step land-git has made a new commit");
      });
  });
