import { isDeepStrictEqual } from "node:util";
import type { DeliveryFacts } from "../../release/deliveryFacts.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { valueDifferences, type ValueDifference } from "../../release/values/valueDifferences.ts";
import { ownedValues } from "../../release/values/serviceValues.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { wantedReplicas, wantsRaft, type Release } from "../../release/release.ts";
import { amount } from "../../text/text.ts";
import type { Drift } from "../../release/landing.ts";
import { gitValuesOf } from "../../checkout/gitValues.ts";
import { pathOf, VALUES } from "../../chart/values.ts";
import { resultOf } from "../../run/state/readState.ts";

export interface ValuesComparison {
  readonly drift: readonly Drift[];
  /**
   * Which Helm values were compared.
   * - "all": every value.
   * - "owned": only the values that this program manages, because nothing applies the file automatically.
   * - "none": no value, because no values file was committed.
   */
  readonly compared: "all" | "owned" | "none";
  /**
   * The paths of the values that differ from the file but do not count as drift. With Flux, no other field
   * manager has written them, so they come from overlay patches or from variables in Secrets. With Helm, they
   * come from other values files or from --set.
   */
  readonly besides: readonly string[];
  readonly commit?: string;
}

const HOW = { missing: "not in Git", extra: "only in Git", different: "differs from Git" };

/**
 * Compares the committed values file with the live release, value by value. It reads the file at the commit
 * that was applied, or else at the commit that step land-git made.
 * @throws LandRefusal if the files or the commit cannot be read
 * @throws Refused if step land-git has recorded no commit
 */
export async function compareLandedValues(
  ctx: StepContext<"git">,
  release: Release,
): Promise<ValuesComparison> {
  const delivery = deliveryOf(ctx.input);
  const { landing } = delivery;
  // If this program cannot read the user's values, it cannot compare them with Git. Only the live objects are
  // checked.
  if (landing === undefined) return { drift: [], compared: "owned", besides: [], commit: "none" };
  const git = gitValuesOf(ctx.input);
  if (git === undefined)
    return { drift: checkStillRaft(ctx, release, delivery), compared: "none", besides: [] };
  const rules = await landing.comparison(ctx, release);
  const commit = rules.commit ?? (await landedCommit(ctx));
  if (commit === undefined) {
    throw new Refused(
      "the journal has no record of the commit with the Raft values; step land-git records it",
      "F72",
    );
  }
  const landed = await git.at(commit, rules.variables);
  const owned = new Set(valueDifferences(landed, release.values, await ownedValues(ctx)).map(key));
  const drift: Drift[] = [];
  const besides: string[] = [];
  for (const one of valueDifferences(landed, release.values)) {
    // The commit has removed this unused value. It stays in the release until the next Helm upgrade, or for as
    // long as another field manager shares it.
    if (one.kind === "missing" && isDeepStrictEqual(one.path, pathOf(VALUES.standaloneConfig))) continue;
    if (owned.has(key(one)) || rules.isDrift?.(one)) {
      const by = rules.writersOf?.(one.path);
      const field = [landing.valuesField, ...one.path].join(".");
      drift.push({
        part: "values",
        object: `${delivery.kind} ${release.name}`,
        field,
        how: HOW[one.kind],
        ...(by && { by }),
      });
    } else if (rules.isDrift !== undefined) besides.push(one.path.join("."));
  }
  return { drift, compared: rules.isDrift === undefined ? "owned" : "all", besides, commit };
}

/**
 * Checks that the release still selects Raft with all replicas. This replaces the comparison if the values
 * were only printed, and not committed.
 */
function checkStillRaft({ input }: StepContext, release: Release, { kind }: DeliveryFacts): Drift[] {
  if (wantsRaft(release) && wantedReplicas(release) === input.replicas) return [];
  const object = `${kind} ${release.name}`;
  return [
    { part: "values", object, field: VALUES.ha, how: `not Raft with ${amount(input.replicas, "node")}` },
  ];
}

function key({ path }: ValueDifference): string {
  return JSON.stringify(path);
}

async function landedCommit(ctx: StepContext): Promise<string | undefined> {
  const head = (await resultOf(ctx, "land-git"))?.observed.head;
  return typeof head === "string" ? head : undefined;
}
