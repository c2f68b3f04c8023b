import { withChartMonitor } from "../../../../support/fixtures/monitors.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const alertHazards: readonly PlantedHazard[] = [
  {
    check: "alert-rules",
    title: "that alerts are enabled in a cluster without the PrometheusRule resource type (I34)",
    plant: () => undefined,
    found: /no PrometheusRule resource type/,
  },
  {
    check: "servers-scraped",
    config: { stage: "land" },
    title: "that the chart's ServiceMonitor will scrape only the active server (I54)",
    plant: (fixture) => withChartMonitor(fixture),
    found: /ServiceMonitor openbao scrapes only the active server/,
    remedy: /name: openbao-all-servers/,
  },
];
