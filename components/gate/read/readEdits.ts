import { migrationMethod } from "../../config/migrationMethod.ts";
import { findLostEdits, type EditReview } from "../../release/edits/lostEdits.ts";
import { findOverriddenValues } from "../../release/edits/overriddenValues.ts";
import type { Release } from "../../release/release.ts";
import type { Obstacle } from "../../run/step.ts";
import { known, type Observed } from "./observed.ts";
import type { Reader } from "./reader.ts";
import type { ServerAnswers } from "./server/readServers.ts";

export interface EditsView extends EditReview {
  /** Describes a post-renderer that overrides the migration's Helm values. A rollback does not depend on them. */
  readonly overridden?: Obstacle | undefined;
}

/** Compares the live objects with the chart, unless no server is unsealed: an outage must not wait for that. */
export async function readEdits(
  { config, read }: Reader,
  releaseObject: Promise<Observed<Release | undefined>>,
  servers: Promise<ServerAnswers>,
): Promise<Observed<EditsView | undefined>> {
  const [seen, answers] = await Promise.all([releaseObject, servers]);
  if (!seen.known) return seen;
  const release = seen.value;
  const seal = Object.values(answers)
    .flatMap((one) => (one.known ? one.value.seal : []))
    .find(({ sealed }) => !sealed);
  if (release === undefined || seal === undefined) return known(undefined);
  return read("the live objects of the chart", async (kube) => {
    const [review, overridden] = await Promise.all([
      findLostEdits(kube, { name: config, release, version: seal.version }),
      config.rollback === false
        ? findOverriddenValues(kube, { ...config, method: migrationMethod(config) }, release)
        : undefined,
    ]);
    return { ...review, overridden };
  });
}
