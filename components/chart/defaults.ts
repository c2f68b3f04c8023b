import { isAtLeast, versionNumbers } from "../text/version.ts";

/** The name and version of a chart. */
export interface ChartId {
  readonly name: string;
  readonly version: string;
}

/** The first version of the official chart whose defaults are OpenBao 2.7 and PebbleDB. */
export const PEBBLEDB_CHART = "0.30";

/** Returns true if the chart's default image and its default standalone config are known to use file storage. */
export function defaultsToFileStorage({ name, version }: ChartId): boolean {
  return name === "openbao" && versionNumbers(version).length === 3 && !isAtLeast(version, PEBBLEDB_CHART);
}
