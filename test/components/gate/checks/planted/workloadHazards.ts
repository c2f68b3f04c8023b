import { BATCH, NS } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const workloadHazards: readonly PlantedHazard[] = [
  {
    check: "active-jobs",
    title: "a Job that is still running in the namespace (F22)",
    plant: ({ kube }) => kube.put(`${BATCH}/jobs/vault-seed`, { spec: {} }),
    found: /vault-seed/,
  },
  {
    check: "quota-room",
    title: "a quota that is used up (F59)",
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/pods`, { status: { hard: { pods: "5" }, used: { pods: "5" } } }),
    found: /pods: pods/,
    beside: ["followers-quota", "probe-pods-admitted", "verify-jobs-admitted"],
  },
  {
    check: "quota-room",
    title: "a quota that is already exceeded (F59)",
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/pods`, { status: { hard: { pods: "5" }, used: { pods: "6" } } }),
    found: /pods: pods/,
    beside: ["followers-quota", "probe-pods-admitted", "next-pod-starts", "verify-jobs-admitted"],
  },
  {
    check: "quota-room",
    title: "a used-up quota whose limit and usage have different units (F59)",
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/memory`, {
        status: { hard: { "limits.memory": "4Gi" }, used: { "limits.memory": "4096Mi" } },
      }),
    found: /memory: limits\.memory/,
  },
];
