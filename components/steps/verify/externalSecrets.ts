// Before: the failover test is over, and all nodes are voters again.
// After: each ExternalSecret that the config lists has synced from OpenBao again, according to its status.
// This shows that clients reach the migrated store with their existing address and credentials.
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import type { Step, StepContext, Facts, Observation } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "external-secrets": { file: "externalSecrets"; facts: { refreshed: readonly string[] } };
  }
}

/** An annotation of the External Secrets Operator. Any new value makes the operator sync at once. */
export const FORCE_SYNC = "force-sync";
const READS_ONCE =
  "the ExternalSecret's refreshInterval or refreshPolicy lets it sync only once, so it cannot be tested. Name another ExternalSecret in openbao-migration:externalSecrets";
export const API_VERSIONS = ["v1", "v1beta1"];

interface ExternalSecret extends KubeObject {
  spec?: { refreshPolicy?: string; refreshInterval?: string };
  status?: {
    refreshTime?: string;
    syncedResourceVersion?: string;
    conditions?: { type: string; status: string; reason?: string }[];
  };
}

type SecretRef = NonNullable<StepContext<"externalSecrets">["input"]["externalSecrets"]>[number];

/**
 * The status of each ExternalSecret before the step requested a sync, by namespace and name. A sync counts
 * only if it is newer.
 */
type Statuses = ReadonlyMap<string, ExternalSecret["status"]>;

const READS = ["externalSecrets"] as const;

export const externalSecrets: Step<"external-secrets", typeof READS, Statuses> = {
  id: "external-secrets",
  reads: READS,

  async observe(ctx): Promise<Observation<"external-secrets">> {
    const samples = configuredSecrets(ctx);
    const done = await resultOf(ctx, "external-secrets");
    const read = done?.observed.refreshed;
    if (done !== undefined && samples.every((one) => Array.isArray(read) && read.includes(nameOf(one))))
      return { state: "done", observed: done.observed };
    const found = await Promise.all(samples.map(async (one) => ({ one, path: await findPath(ctx, one) })));
    const missing = found.filter(({ path }) => path === undefined).map(({ one }) => nameOf(one));
    return missing.length === 0
      ? { state: "todo", observed: {} }
      : {
          state: "refuse",
          hazard: "F95",
          why: `found no ExternalSecret ${missing.join(", ")}, although the config lists it; correct "openbao-migration:externalSecrets"`,
        };
  },

  async act(ctx) {
    const before = new Map<string, ExternalSecret["status"]>();
    for (const sample of configuredSecrets(ctx)) {
      const path = await knownPath(ctx, sample);
      before.set(nameOf(sample), (await ctx.kube.get<ExternalSecret>(path)).status);
      await ctx.kube.mergePatch(path, refreshPatch());
      ctx.log(`${nameOf(sample)}: requested a new sync from OpenBao`);
    }
    return before;
  },

  async verify(ctx, before): Promise<Facts<"external-secrets">> {
    const samples = configuredSecrets(ctx);
    await Promise.all(samples.map((sample) => waitForSync(ctx, sample, before)));
    return { refreshed: samples.map(nameOf) };
  },
};

/** Returns the merge patch that makes the operator sync an ExternalSecret. */
export function refreshPatch(): object {
  return { metadata: { annotations: { [FORCE_SYNC]: String(Date.now()) } } };
}

/**
 * Returns true if the operator syncs this ExternalSecret only once, and so ignores the force-sync annotation.
 */
function readsOnce({ refreshPolicy, refreshInterval }: ExternalSecret["spec"] = {}): boolean {
  if (refreshPolicy === "CreatedOnce") return true;
  // Matches an interval of zero, such as "0", "0s" or "0h0m0s".
  return refreshPolicy !== "OnChange" && /^0[^1-9]*$/.test(refreshInterval ?? "");
}

async function waitForSync(ctx: StepContext, sample: SecretRef, before: Statuses): Promise<void> {
  const path = await knownPath(ctx, sample);
  const what = `ExternalSecret ${nameOf(sample)} to be Ready after a new sync [F95]`;
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    const { spec, status } = await ctx.kube.get<ExternalSecret>(path);
    const ready = status?.conditions?.find(({ type }) => type === "Ready");
    if (ready?.status === "True" && isNewer(status, before.get(nameOf(sample)))) return { value: true };
    const seen = clean(
      `Ready ${ready?.status ?? "absent"} (${ready?.reason ?? "no reason"}), refreshTime ${status?.refreshTime ?? "none"}`,
    );
    return { seen: readsOnce(spec) ? `${seen}; ${READS_ONCE}` : seen };
  });
}

/**
 * Returns true if the status shows a sync after the step set its annotation. syncedResourceVersion is derived
 * from the generation, labels and annotations, so a changed value proves such a sync. Without that field,
 * refreshTime must be later, although it has a resolution of only one second.
 */
function isNewer(now: ExternalSecret["status"], old: ExternalSecret["status"]): boolean {
  const [newTime, oldTime] = [Date.parse(now?.refreshTime ?? ""), Date.parse(old?.refreshTime ?? "")];
  if (Number.isNaN(newTime) || newTime < oldTime) return false;
  const version = now?.syncedResourceVersion;
  return version === undefined
    ? Number.isNaN(oldTime) || newTime > oldTime
    : version !== old?.syncedResourceVersion;
}

/** Returns the API paths of the configured ExternalSecrets that exist. */
export async function externalSecretPaths(ctx: StepContext<"externalSecrets">): Promise<string[]> {
  const paths = await Promise.all(configuredSecrets(ctx).map((one) => findPath(ctx, one)));
  return paths.filter((path) => path !== undefined);
}

function configuredSecrets(ctx: StepContext<"externalSecrets">): readonly SecretRef[] {
  return ctx.input.externalSecrets ?? [];
}

/**
 * Returns the API path of an ExternalSecret in the first API version that has it, or undefined if it does not
 * exist.
 */
async function findPath(ctx: StepContext, { namespace, name }: SecretRef): Promise<string | undefined> {
  for (const version of API_VERSIONS) {
    const path = `/apis/external-secrets.io/${version}/namespaces/${namespace}/externalsecrets/${name}`;
    if ((await ctx.kube.find(path)) !== undefined) return path;
  }
  return undefined;
}

async function knownPath(ctx: StepContext, sample: SecretRef): Promise<string> {
  const path = await findPath(ctx, sample);
  if (path === undefined)
    throw new Error(`ExternalSecret ${nameOf(sample)} was deleted while this step ran [F95]`);
  return path;
}

function nameOf({ namespace, name }: SecretRef): string {
  return `${namespace}/${name}`;
}
