import { createHash } from "node:crypto";
import { planDigest } from "../../run/evidence/planDigest.ts";
import type { Gate } from "../evaluate.ts";
import type { Observed } from "../read/observed.ts";
import { clean } from "../../text/text.ts";
import { planPartsOf } from "../derived/planParts.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

/** The facts that a preview saw, by name. Each value is a short text that contains no secret. */
export type PreviewedState = Readonly<Record<string, string>>;

/**
 * Returns the facts that must not change between the preview and the update (F64). Values that always change,
 * such as free space or times, are left out, but the results of the checks that read them are included.
 */
export function previewedState({ state, config, report, observed }: Gate): PreviewedState {
  const facts: Record<string, string> = {
    config: digest(config),
    plan: planDigest(planPartsOf(state, config)),
    "stage observed": observed,
    HelmRelease: describeObserved(state.release, (one) =>
      one === undefined
        ? "absent"
        : `generation ${one.generation ?? "?"}, ${one.mode}${one.suspended ? ", suspended" : ""}`,
    ),
    StatefulSet: describeObserved(state.statefulSet, (one) =>
      one === undefined ? "absent" : `${one.replicas} replicas, ${one.image}, revision ${one.updateRevision}`,
    ),
    "server config": describeObserved(state.serverConfig, digest),
    "key Secret": describeObserved(state.keySecret, (one) =>
      one.present ? `version ${one.version}` : "absent",
    ),
    ...(config.keyFile !== undefined && {
      "key file": describeObserved(state.keySecret, ({ keyFile }) => digest(keyFile)),
    }),
    "network policies": describeObserved(state.policies, digest),
    "Cilium policies": describeObserved(state.ciliumPolicies, digest),
    journal: describeObserved(state.journal, (entries) => `${recordsOf(entries).count} entries`),
    "run id": describeObserved(state.runId, (id) => id ?? "none"),
    rehearsal: describeObserved(state.rehearsal, digest),
    checkout: describeObserved(state.checkout, (one) =>
      one === undefined ? "none" : `${one.folder}, branch ${one.branch}, ${one.changed.length} changes`,
    ),
    ...describeEach(state.pods, "pod", (pod) => `uid ${pod.uid}, revision ${pod.revision}, ${pod.image}`),
    ...describeEach(state.claims, "claim", (claim) => `${claim.phase}, volume ${claim.volume}`),
    ...describeEach(state.owners, "writer", (one) => (one.suspended ? "suspended" : "active")),
    ...describeEach(state.cronJobs, "CronJob", (one) => (one.suspended ? "suspended" : "active")),
  };
  for (const [pod, status] of Object.entries(state.servers)) {
    facts[clean(`server ${pod}`)] = describeObserved(
      status,
      ({ seal }) =>
        `storage ${seal.storageType}, ${seal.initialized ? "initialised" : "not initialised"}, ${seal.sealed ? "sealed" : "unsealed"}, version ${seal.version}, cluster ${seal.clusterId ?? "none"}`,
    );
  }
  for (const row of report.rows) facts[`check ${row.check.id}`] = row.outcome;
  return facts;
}

/** Lists the facts that changed, appeared or disappeared between two states. */
export function factDifferences(
  before: PreviewedState,
  now: PreviewedState,
): { readonly fact: string; readonly before: string; readonly now: string }[] {
  return [...new Set([...Object.keys(before), ...Object.keys(now)])]
    .map((fact) => ({ fact, before: factOf(before, fact), now: factOf(now, fact) }))
    .filter((one) => one.before !== one.now);
}

function factOf(facts: PreviewedState, fact: string): string {
  return Object.hasOwn(facts, fact) ? facts[fact]! : "absent";
}

/**
 * Describes one observed value. If it could not be read, the reason is left out, because a crashing server
 * gives a different error each time and that would count as a change.
 */
function describeObserved<T>(part: Observed<T>, say: (value: T) => string): string {
  return clean(part.known ? say(part.value) : "not known", 500);
}

function describeEach<T extends { readonly name: string }>(
  part: Observed<readonly T[]>,
  kind: string,
  say: (value: T) => string,
): Record<string, string> {
  if (!part.known) return { [`${kind}s`]: describeObserved(part, () => "") };
  return Object.fromEntries(
    part.value.map((one) => [
      clean(`${kind} ${one.name}`),
      describeObserved({ known: true, value: one }, say),
    ]),
  );
}

/** Returns a short hash of a value. */
export function digest(value: unknown): string {
  if (value === undefined) return "none";
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 16);
}
