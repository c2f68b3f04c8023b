import type { EveryStep } from "../../cluster/stepFacts.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { haRaftConfig, containsCredential } from "../../openbao/config/targetValues.ts";
import type { StepContext } from "../../run/step.ts";
import { releaseStatefulSetFields } from "../pause/pauseSecret.ts";
import { applicationsOf, hasAutoSync } from "../argocd/argoApplications.ts";
import { detectDeploymentTool } from "../detectTool.ts";
import { detectWrapper, type Wrapper } from "./wrapperChart.ts";
import { appliedByHelm } from "../record/appliedByHelm.ts";
import { dependencyWith } from "../record/manifestParts.ts";
import { helmReleaseOf } from "../release.ts";
import { readRelease } from "../releaseReader.ts";
import { merged } from "./mergeValues.ts";
import { writeValuesFile } from "./valuesFile.ts";
import { snippetOf, type RemedyPart } from "../../config/remedy.ts";
import { kubectl } from "../../config/commands.ts";
import { LAYER_KEY, layerOf, layerPath, LAYERS } from "./layers.ts";
import { ifForbidden } from "../ifForbidden.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../chart/modes.ts";
import { toYaml } from "../../text/toYaml.ts";

/** For each tool that `detectDeploymentTool` can name, the place where the user has to enter the Helm values. */
const PLACES: readonly (readonly [tool: RegExp, place: string])[] = [
  [/^Argo CD/, "in the values of that Application, then commit and merge the change"],
  [/^HelmChart/, "in spec.valuesContent of that HelmChart"],
  [/^Terraform/, "in the values of your helm_release, then apply it"],
];
const ANYWHERE = "in your values, then apply the chart as you always do";

/**
 * Reads the Helm values for Raft from the ConfigMap that Pulumi has created. They are the values that the
 * preview showed.
 */
export async function raftValuesToApply(
  kube: KubeReader,
  namespace: string,
): Promise<Record<string, unknown>> {
  return layerOf(await kube.get<KubeObject>(layerPath(namespace, "raft")));
}

/**
 * Shows the user which Helm values to change in their own deployment tool.
 * @param change "set" to add the values; "undo" to restore the values from before the migration
 * @param valuesFile the file into which the values are also written
 * @param more what else the user has to change in the same apply
 * @throws Refused if `valuesFile` cannot be written (F65)
 */
export async function showValues(
  ctx: StepContext,
  state: string,
  change: "set" | "undo",
  values: object,
  valuesFile?: string,
  more: readonly RemedyPart[] = [],
): Promise<void> {
  const { namespace, release } = ctx.input;
  const set = await ctx.kube.get<KubeObject>(`${statefulSetsPath(namespace)}/${release}`);
  const tool = (await detectDeploymentTool(ctx.kube, ctx.input, set)) ?? "your own tool";
  const place = PLACES.find(([name]) => name.test(tool))?.[1] ?? ANYWHERE;
  // Give up this program's ownership of the replica count. If the user's tool uses server-side apply, it
  // would otherwise get a conflict on that field.
  await releaseStatefulSetFields(ctx);
  // A Raft node may have had some of these settings before, and would start on another storage without them.
  const undo = ctx.input.method.keepsStore
    ? "Put back what you had before the migration in place of these settings,"
    : "Remove these settings, to restore the state before the migration,";
  const verb = change === "set" ? "Set these" : undo;
  const [application] = await applicationsOf(ctx.kube, ctx.input).catch(ifForbidden([]));
  const wrapper = await findWrapper(ctx, set, application);
  ctx.log(`${state} The chart is applied by ${tool}. ${verb} ${place}:`, [
    ...shownValues(values, wrapper),
    ...(change === "set" && valuesFile !== undefined
      ? await writtenValues(ctx, valuesFile, values, wrapper)
      : []),
    // The other requests only add to the values that have the server config for Raft.
    ...(change === "set" && haRaftConfig(values) !== undefined ? [ONLY_FOR_MIGRATED_SERVERS] : []),
    ...more,
    ...conditions(wrapper, application),
  ]);
  // Record in the journal when the step began to wait for the user.
  const observed: EveryStep = { asked: change };
  await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
}

/** Finds the wrapper chart, if there is one. The config and Helm's release record are exact, so they come first. */
async function findWrapper(
  { kube, input }: StepContext,
  set: KubeObject,
  application: KubeObject | undefined,
): Promise<Wrapper | undefined> {
  const configured = helmReleaseOf(input).dependency;
  if (configured !== undefined) return { dependency: configured, isCertain: true };
  // Argo CD may have taken over a release whose record is outdated.
  const applied = application ? undefined : await appliedByHelm(kube, input, await readRelease(kube, input));
  if (applied === undefined) return detectWrapper(set, application);
  const dependency = dependencyWith(applied.recorded.manifest, input.release);
  return dependency === undefined ? undefined : { dependency, isCertain: true };
}

function valuesText(values: object, wrapper: Wrapper | undefined): string {
  return toYaml(wrapper === undefined ? values : { [wrapper.dependency]: values });
}

function shownValues(values: object, wrapper: Wrapper | undefined): RemedyPart[] {
  const config = haRaftConfig(values);
  if (config === undefined || !containsCredential(config)) return [snippetOf(valuesText(values, wrapper))];
  const key = LAYER_KEY.replace(".", "\\.");
  return [
    "The values contain a credential, so they are not shown here. This command prints them:",
    kubectl(["get", "configmap", LAYERS.raft, "-o", `jsonpath={.data.${key}}`]),
    ...(wrapper === undefined ? [] : [`In your values, they belong below the key "${wrapper.dependency}".`]),
  ];
}

/**
 * Writes the values to `valuesFile`. The file always contains the values for Raft, too,
 * because a tool that read only a later change from it would return the server to the old storage.
 */
async function writtenValues(
  { kube, input }: StepContext,
  valuesFile: string,
  values: object,
  wrapper: Wrapper | undefined,
): Promise<RemedyPart[]> {
  const all = merged(layerOf(await kube.find(layerPath(input.namespace, "raft"))), { ...values });
  const warnings = writeValuesFile(valuesFile, valuesText(all, wrapper));
  return [
    `All values that the migration needs so far are in the file "${valuesFile}".`,
    ...warnings.map(snippetOf),
  ];
}

function conditions(wrapper: Wrapper | undefined, application: KubeObject | undefined): string[] {
  return [
    ...(wrapper?.isCertain === false
      ? [
          `If your chart is a copy of OpenBao's, and does not have it as a dependency, leave out the key "${wrapper.dependency}".`,
        ]
      : []),
    ...(application !== undefined && !hasAutoSync(application)
      ? ["The automatic sync of that Application is off, so sync it yourself after the merge."]
      : []),
  ];
}
