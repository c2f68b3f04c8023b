import { findLostEdits } from "../../release/edits/lostEdits";
import type { Release } from "../../release/release";
import type { Obstacle } from "../../run/step";
import { known, type Observed } from "./observed";
import type { Reader } from "./reader";
import type { ServerAnswers } from "./server/readServers";

/** Compares the live objects with the chart, unless no server is unsealed: an outage must not wait for that. */
export async function readEdits(
  { config, read }: Reader,
  releaseObject: Promise<Observed<Release | undefined>>,
  servers: Promise<ServerAnswers>,
): Promise<Observed<Obstacle | undefined>> {
  const [seen, answers] = await Promise.all([releaseObject, servers]);
  if (!seen.known) return seen;
  const release = seen.value;
  const seal = Object.values(answers)
    .flatMap((one) => (one.known ? one.value.seal : []))
    .find(({ sealed }) => !sealed);
  if (release === undefined || seal === undefined) return known(undefined);
  return read("the live objects of the chart", (kube) =>
    findLostEdits(kube, { name: config, release, version: seal.version }),
  );
}
