import {
  BATCH,
  DNS_AND_API_SERVER,
  POLICIES,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { job } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const initJob = job({ command: ["sh", "-c", "bao operator init -key-shares=1"] });
const initialises = (title: string, container: object): PlantedHazard => ({
  check: "init-jobs",
  title: `${title} (I2)`,
  plant: ({ kube }) =>
    kube.put(`${BATCH}/cronjobs/boot`, {
      spec: { schedule: "0 * * * *", jobTemplate: { spec: job(container) } },
    }),
  found: /CronJob boot/,
});

const operator = (verb: string, host: string) =>
  job({ command: ["bao", "operator", verb, `-address=http://${host}:8200`] });

/** Adds an unsealer with the chart's labels, and a policy that restricts only the server's egress. */
export function plantLabelledUnsealer({ kube }: GateFixture): void {
  const labels = {
    "app.kubernetes.io/name": "openbao",
    "app.kubernetes.io/instance": "openbao",
    component: "opener",
  };
  const template = { ...operator("unseal", "openbao-$n.openbao-internal").template, metadata: { labels } };
  kube
    .put("/apis/apps/v1/namespaces/openbao/deployments/opener", { spec: { template } })
    .put(`${POLICIES}/default-deny`, {
      spec: {
        podSelector: { matchLabels: { component: "server" } },
        policyTypes: ["Egress"],
        egress: [DNS_AND_API_SERVER],
      },
    });
}

export const unsealerHazards: readonly PlantedHazard[] = [
  {
    check: "unsealers",
    title: "a CronJob that unseals through the Service (I3)",
    config: { stage: "land" },
    plant: ({ kube }) =>
      kube.put(`${BATCH}/cronjobs/opener`, {
        spec: { jobTemplate: { spec: operator("unseal", "openbao") } },
      }),
    found: /^CronJob opener unseals through the Service openbao$/,
  },
  {
    check: "initialisers",
    title: "a finished Job that initialises OpenBao through the Service (I3)",
    plant: ({ kube }) =>
      kube.put(`${BATCH}/jobs/boot`, {
        spec: operator("init", "openbao"),
        status: { conditions: [{ type: "Complete", status: "True" }] },
      }),
    isOnlyWarning: true,
    found: /^Job boot \(finished\) initialises through the Service openbao$/,
  },
  {
    check: "initialisers",
    title: "a Deployment that initialises OpenBao through the Service (I3)",
    plant: ({ kube }) => kube.put("/apis/apps/v1/deployments/boot", { spec: operator("init", "openbao") }),
    found: /^Deployment boot initialises through the Service openbao$/,
    remedy: /scale deployment boot --replicas=0/,
  },
  {
    check: "init-jobs",
    title: "a Job that initialises OpenBao (I2)",
    plant: ({ kube }) => kube.put(`${BATCH}/jobs/vault-config`, { spec: initJob }),
    found: /Job vault-config/,
    beside: ["active-jobs"],
  },
  {
    check: "init-jobs",
    title: "a CronJob that initialises OpenBao (F57)",
    plant: ({ kube }) =>
      kube.put(`${BATCH}/cronjobs/vault-init`, {
        spec: { schedule: "0 * * * *", jobTemplate: { spec: initJob } },
      }),
    found: /CronJob vault-init/,
  },
  initialises("a CronJob whose command is bao operator init as a list of words", {
    command: ["bao", "operator", "init"],
  }),
  initialises("a CronJob whose bao operator init is split between command and args", {
    command: ["bao"],
    args: ["operator", "init"],
  }),
  initialises("a CronJob that runs bao operator init as well as the harmless init -status", {
    command: ["sh", "-c", "bao operator init -key-shares=1; bao operator init -status"],
  }),
  {
    check: "init-jobs",
    title: "that the API server's answer for the Jobs is not a list (I2)",
    plant: ({ kube }) => kube.answer("get", `${BATCH}/jobs`, () => ({ kind: "Status" })),
    found: /the response is not a list/,
    // Every check that reads the Jobs fails for the same reason.
    beside: ["active-jobs", "snapshot-jobs", "unsealers"],
  },
];
