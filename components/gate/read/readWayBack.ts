import { requestedRollbackMode } from "../../config/rollbackMode.ts";
import type { Release } from "../../release/release.ts";
import type { Obstacle } from "../../run/step.ts";
import { findWayBack } from "../../steps/rollback/wayBack.ts";
import { known, type Observed } from "./observed.ts";
import type { Reader } from "./reader.ts";

/** What a rollback to the old storage will apply. The server config is left out, because it can contain a credential. */
export interface WayBackView {
  readonly chart: string;
  /** The names of the Helm values that take the place of the chart's defaults. */
  readonly pinned: readonly string[];
  readonly obstacle: Obstacle | undefined;
}

/** Reads nothing unless the config asks for a rollback to the old storage. */
export async function readWayBack(
  { config, read }: Reader,
  releaseObject: Promise<Observed<Release | undefined>>,
): Promise<Observed<WayBackView | undefined>> {
  const [mode, seen] = [requestedRollbackMode(config), await releaseObject];
  if (mode === undefined || mode === "one-node") return known(undefined);
  if (!seen.known) return seen;
  const release = seen.value;
  if (release === undefined) return known(undefined);
  return read("the chart that a rollback applies", async (kube) => {
    const { chart, pins, obstacle } = await findWayBack(kube, config, release, mode);
    return { chart, pinned: Object.keys(pins), obstacle };
  });
}
