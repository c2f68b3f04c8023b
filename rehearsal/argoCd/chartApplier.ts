import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import type { Log } from "../cluster/run.ts";
import { APPLICATIONS, ARGO_NAMESPACE } from "../objects/gitOps.ts";
import { isCreatedByRehearsal } from "../objects/namespaces.ts";
import { listIfKnown } from "../objects/requests.ts";
import { rehearsesWithArgoCd, type RehearsalOptions } from "../options/options.ts";
import { removeApplications } from "../source/removeApplications.ts";
import { CHART_REPOSITORY, type SourceChart } from "../source/sourceChart.ts";
import { type ApplyChart, helmApplier, valuesOf } from "../source/sourceServer.ts";
import { hasRealPart } from "../standins/crds/installCrds.ts";
import {
  IGNORE_SYNC_POLICY,
  isSynced,
  refresh,
  SERVER_APPLICATION,
  serverApplication,
  waitForApplication,
} from "./applications.ts";
import { installArgoCd, startArgoCd, type LocalArgoCd } from "./controller.ts";
import { publishForArgoCd } from "./gitRepository.ts";

const APPLICATION = `${APPLICATIONS}/${SERVER_APPLICATION}`;

/** Which Argo CD applies the chart: one that the rehearsal runs, or the one that the user's cluster has. */
export type ArgoCdKind = LocalArgoCd | "cluster";

/** Applies the OpenBao chart in a rehearsal that has no Flux HelmRelease. */
export interface ChartApplier {
  readonly apply: ApplyChart;
  /** Absent if Helm applies the chart. */
  readonly argoCd?: ArgoCdKind;
  /** The bare Git repository, if Argo CD reads one. */
  readonly bare?: string;
  readonly stop: () => Promise<void>;
}

interface Parts {
  readonly chart: SourceChart;
  readonly checkout: string;
  readonly runDir: string;
  readonly log: Log;
}

/**
 * Chooses who applies the chart, and starts Argo CD if the rehearsal needs its own.
 * @throws Error for `--delivery argocd` on a cluster that already has Argo CD, or if somebody else's
 * Application has the name that the rehearsal needs
 */
export async function chartApplier(
  kube: KubeClient,
  { delivery, context }: Pick<RehearsalOptions, "delivery" | "context">,
  parts: Parts,
): Promise<ChartApplier> {
  const stop = () => Promise.resolve();
  const byHelm = { apply: helmApplier(parts.chart.charts), stop };
  if (!rehearsesWithArgoCd({ delivery })) return byHelm;
  const existing = await kube.find(APPLICATION);
  if (existing !== undefined && !isCreatedByRehearsal(existing))
    throw new Error(
      `the Application ${ARGO_NAMESPACE}/${SERVER_APPLICATION} exists, and has no mark that a rehearsal created it, so it was left as it is. The rehearsal needs this name: select another cluster with --context`,
    );
  if (!(await hasRealPart(kube, "applications.argoproj.io")))
    return delivery === "external" && context !== undefined
      ? byHelm
      : fromGit(kube, parts, delivery === "external");
  if (delivery === "external") return { apply: inline(kube, parts.chart), argoCd: "cluster", stop };
  throw new Error(
    `--delivery ${delivery}: this cluster has its own Argo CD, which cannot read the rehearsal's Git repository; use a cluster without Argo CD, such as the one that the rehearsal creates without --context`,
  );
}

/** Starts Argo CD on this machine. Applying the chart then means a commit, and a refresh as by a webhook. */
async function fromGit(
  kube: KubeClient,
  { chart, checkout, runDir, log }: Parts,
  isExternal: boolean,
): Promise<ChartApplier> {
  const repository = await publishForArgoCd(checkout, chart, runDir);
  const parent = merged({ ...repository.parent }, isExternal ? IGNORE_SYNC_POLICY : {});
  const obstacle = await installArgoCd(kube, log);
  const argoCd = obstacle === undefined ? "real" : "stand-in";
  const kubeconfig = process.env["KUBECONFIG"] ?? "";
  const logFolder = join(runDir, "argo-cd");
  const running = await startArgoCd(kube, argoCd, { kubeconfig, namespace: ARGO_NAMESPACE, logFolder, log });
  log(
    obstacle === undefined
      ? `the real Argo CD runs on this machine; its logs are in ${logFolder}`
      : `the stand-in for Argo CD runs, because ${obstacle}`,
  );
  return {
    argoCd,
    bare: repository.bare,
    async apply(variant, more) {
      await repository.commitValues(variant, more);
      if ((await kube.find(APPLICATION)) !== undefined) await refresh(kube, SERVER_APPLICATION);
      // The stand-in knows no app of apps.
      else await install(kube, argoCd === "real" ? parent : repository.server);
    },
    async stop() {
      await running.stop();
      const applications = await listIfKnown(kube, APPLICATIONS);
      writeFileSync(join(runDir, "applications.yaml"), stringify(applications), { mode: 0o600 });
      await removeApplications(kube);
    },
  };
}

/** Returns a function that writes the Helm values into an Application of the official chart. */
function inline(kube: KubeClient, { version }: SourceChart): ApplyChart {
  return async (variant, more) => {
    const helm = { releaseName: "openbao", values: stringify(valuesOf(variant, more)) };
    const source = { repoURL: CHART_REPOSITORY, chart: "openbao", targetRevision: version, helm };
    if ((await kube.find(APPLICATION)) === undefined) await install(kube, serverApplication(source));
    else await kube.mergePatch(APPLICATION, { spec: { source } });
  };
}

/** Creates the server's Application or its parent, and waits until Argo CD has applied the chart. */
async function install(kube: KubeClient, application: object): Promise<void> {
  await kube.create(APPLICATIONS, application);
  // Argo CD 3.1 never reports the StatefulSet as Synced on Kubernetes 1.34.
  await waitForApplication(
    kube,
    { name: SERVER_APPLICATION },
    "to be synced",
    (seen) => isSynced(seen) || seen.status?.operationState?.phase === "Succeeded",
  );
}
