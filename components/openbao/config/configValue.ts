// Turns a server config that the chart has rendered back into a Helm value.
import { parsedConfig, type ServerConfig } from "./configBlocks.ts";
import { isSameConfig } from "./sameConfig.ts";
import { serverConfigError } from "./serverConfig.ts";

/**
 * Charts up to 0.7.0 put this line before every config that is text, and OpenBao refuses a setting that appears
 * twice. The line can be left out with any chart, because OpenBao never locks memory.
 */
const ADDED_BY_CHART = /^\s*disable_mlock = true\n/;

/**
 * Returns the Helm value from which the chart renders this config. The chart evaluates that value as a template, so
 * the braces of OpenBao's own address templates are escaped.
 */
export function configValue(rendered: string): string {
  return rendered.replace(ADDED_BY_CHART, "").replaceAll("{{", "{{`{{`}}");
}

/** Returns true if the chart has rendered this config from this Helm value, apart from white space and comments. */
export function isRenderedFrom(rendered: string, value: ServerConfig): boolean {
  return isSameConfig(rendered, value) || isSameConfig(configValue(rendered), value);
}

/**
 * Refuses a Helm value that is JSON text if the chart would put its line of HCL before it.
 * @param rendered the config that the chart has rendered so far
 * @param chart the label helm.sh/chart
 */
export function refuseJsonAfterAddedLine(value: ServerConfig, rendered: string, chart = ""): void {
  const addsLine = /-0\.[1-7]\.\d/.test(chart) && rendered.includes('"disable_mlock": true');
  if (!addsLine || typeof value !== "string" || typeof parsedConfig(value) === "string") return;
  throw serverConfigError(
    "the config is a map, and charts up to 0.7.0 would render a mix of HCL and JSON from it for Raft, which the server cannot read",
    "Upgrade the chart to 0.8.0 with the same image, or write the same config as HCL text",
  );
}
