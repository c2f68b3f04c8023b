// Helm's history may be pruned before a rollback. So the pause of a release whose values can be read records how the server
// runs on the old storage, in an annotation beside that of the original values.
import { z } from "zod";
import { VALUES } from "../../chart/values.ts";
import { containsCredential } from "../../openbao/config/targetValues.ts";
import type { StepContext } from "../../run/step.ts";
import { effectiveValues, wantsRaft, type Release } from "../release.ts";
import { readLiveServer } from "./liveServer.ts";
import { leftToChart } from "./pins.ts";
import type { ChartId } from "../../sources/sourceKind.ts";

/** The number is the version of the format. */
export const FILE_SERVER_ANNOTATION = "openbao-raft-migration/file-server-1";

const recordSchema = z.object({
  chart: z.object({ name: z.string(), version: z.string() }),
  defaults: z.array(z.string()),
  tag: z.string().optional(),
  config: z.string().optional(),
});

type OldServer = z.output<typeof recordSchema>;

/**
 * Returns the annotation for the pause, or none unless the server is set up for the old storage.
 * @param chart the chart that has rendered the server
 */
export async function oldServerRecord(
  { kube, input }: StepContext,
  release: Release,
  chart: ChartId,
): Promise<Record<string, string>> {
  if (input.method.keepsStore || wantsRaft(release)) return {};
  const { fault, fileConfig, tag } = await readLiveServer(kube, input);
  if (fault !== undefined || fileConfig === undefined) return {};
  const defaults = leftToChart(effectiveValues(release));
  // More people may read an annotation than the ConfigMap, or a Secret with the user's own config.
  const isKept = defaults.includes(VALUES.standaloneConfig) && !containsCredential(fileConfig);
  const server: OldServer = { chart, defaults, tag, ...(isKept && { config: fileConfig }) };
  return { [FILE_SERVER_ANNOTATION]: JSON.stringify(server) };
}

/** Returns the recorded server, or none if the record is missing or invalid. */
export function serverAtPause({ annotations }: Release): OldServer[] {
  try {
    return [recordSchema.parse(JSON.parse(annotations[FILE_SERVER_ANNOTATION] ?? ""))];
  } catch {
    return [];
  }
}
