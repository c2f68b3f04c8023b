import type { PlantedHazard } from "./plantedHazard";

export const alertHazards: readonly PlantedHazard[] = [
  {
    check: "alert-rules",
    title: "that alerts are enabled in a cluster without the PrometheusRule resource type (I34)",
    plant: () => undefined,
    found: /no PrometheusRule resource type/,
  },
];
