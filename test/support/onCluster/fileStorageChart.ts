// The chart of the scenarios that install a server with few Helm values of its own. The official chart is taken from
// OPENBAO_CHART; without it, the stand-in.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { isAtLeast } from "../../../components/text/version.ts";
import { chartFor, STAND_IN_CHARTS, type SourceChart } from "../../../rehearsal/source/sourceChart.ts";

/** The last release of the chart whose default config has file storage. */
const LAST_WITH_FILES = { version: "0.29.6", appVersion: "v2.6.3" };

const CONFIG = `ui = true

listener "tcp" {
  tls_disable     = 1
  address         = "[::]:8200"
  cluster_address = "[::]:8201"
}

storage "file" {
  path = "/openbao/data"
}
`;

/**
 * Copies a chart into `folder`, and returns it with the values below `server` that select file storage. Many users rely
 * on the default config of a chart before 0.30, so the stand-in is turned into such a chart, and needs no values.
 */
export function fileStorageChart(folder: string): { chart: SourceChart; server: object } {
  const official = process.env["OPENBAO_CHART"];
  const chart = chartFor(official ?? join(STAND_IN_CHARTS, "openbao"), folder);
  if (official !== undefined)
    return { chart, server: isAtLeast(chart.version, "0.30") ? { standalone: { config: CONFIG } } : {} };
  const copy = join(chart.charts, "openbao");
  setInFile(join(copy, "Chart.yaml"), LAST_WITH_FILES);
  setInFile(join(copy, "values.yaml"), { "server.standalone.config": CONFIG });
  return { chart: { ...chart, version: LAST_WITH_FILES.version, standIn: true }, server: {} };
}

function setInFile(file: string, values: Readonly<Record<string, string>>): void {
  const document = parseDocument(readFileSync(file, "utf8"));
  for (const [path, value] of Object.entries(values)) document.setIn(path.split("."), value);
  writeFileSync(file, document.toString({ lineWidth: 0 }));
}
