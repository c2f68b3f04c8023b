import { isAtLeast, versionNumbers } from "../text/version";

/** The name and version of a chart. */
export interface ChartId {
  readonly name: string;
  readonly version: string;
}

/**
 * Returns true if the chart's default image and its default standalone config are known to use file storage. From version
 * 0.30 on, the official chart has OpenBao 2.7 on PebbleDB instead.
 */
export function defaultsToFileStorage({ name, version }: ChartId): boolean {
  return name === "openbao" && versionNumbers(version).length === 3 && !isAtLeast(version, "0.30");
}
