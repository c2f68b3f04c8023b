import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse } from "yaml";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { sealStatusIfUp } from "../../components/openbao/openBaoStatus.ts";
import { runHelm } from "../../components/release/helm/runHelm.ts";
import { until } from "../../components/run/until.ts";
import { firstPod, PLATFORM_NAMES, type SourceNames } from "../objects/names.ts";
import { helmValuesText, type SourceVariant } from "./platformFiles.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { type ConnectionSettings, connectToServer } from "../cluster/servers.ts";
import { merged } from "../../components/release/values/mergeValues.ts";

export const PODS = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`;
export const HELM_RELEASE = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${SOURCE_NAMESPACE}/helmreleases/openbao`;
const POD_SECONDS = 300;
const HELM_SECONDS = 120;
const ACTIVE_SECONDS = 60;

export interface Pod extends KubeObject {
  status?: { conditions?: { type: string; status: string }[]; containerStatuses?: { started?: boolean }[] };
}

/**
 * Returns the API path of the HelmRelease that installs the source server, found through Flux's labels on the
 * StatefulSet.
 */
export async function helmReleasePath(kube: KubeClient): Promise<string> {
  const set = await kube.find<KubeObject>(
    `${statefulSetsPath(SOURCE_NAMESPACE)}/${PLATFORM_NAMES.statefulSet}`,
  );
  const labels = set?.metadata?.labels ?? {};
  const [name, namespace] = ["name", "namespace"].map((key) => labels[`helm.toolkit.fluxcd.io/${key}`]);
  if (name === undefined || namespace === undefined) return HELM_RELEASE;
  return `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases/${name}`;
}

export function isReady(pod: Pod | undefined): boolean {
  return pod?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") ?? false;
}

/** Installs or upgrades the chart with the Helm values of `variant`, and with `more` merged over them. */
export type ApplyChart = (variant: SourceVariant, more?: Record<string, unknown>) => Promise<void>;

export function valuesOf(variant: SourceVariant, more: Record<string, unknown> = {}) {
  return merged(parse(helmValuesText(variant)) as Record<string, unknown>, more);
}

/**
 * Returns a function that applies the chart with `helm upgrade --install`, as a user would. The values are
 * passed on standard input.
 * @param charts a folder with one subfolder per chart
 */
export function helmApplier(charts: string): ApplyChart {
  const chart = join(charts, "openbao");
  return async (variant, more) => {
    const { helm } = variant.names ?? PLATFORM_NAMES;
    const args = ["upgrade", "--install", helm, chart, "--namespace", SOURCE_NAMESPACE, "--values", "-"];
    await runHelm(args, valuesOf(variant, more), HELM_SECONDS * 1000);
  };
}

/**
 * Waits until the source server responds. It does not wait for readiness, because with the chart's default
 * probe the pod is not ready until it is unsealed.
 * @param former the UID of a pod that is being replaced, which is ignored
 */
export async function waitForServerAnswer(
  kube: KubeClient,
  reach: ConnectionSettings,
  former?: string,
): Promise<void> {
  await waitForPodStart(kube, firstPod(reach.names), former);
  const bao = connectToServer(kube, reach);
  await until(`${bao.where} to answer`, ACTIVE_SECONDS, async () =>
    (await sealStatusIfUp(bao)) === undefined ? { seen: "no answer" } : { value: true },
  ).finally(() => bao.close());
}

/** Waits until the source server's pod is ready. */
export async function waitForPodReady(kube: KubeClient, names: SourceNames): Promise<void> {
  const pod = firstPod(names);
  await kube.waitFor<Pod>(PODS, pod, isReady, {
    what: `pod ${pod} to be ready`,
    timeoutSeconds: POD_SECONDS,
  });
}

/**
 * Waits until all containers of the pod have started. Kubernetes reports a container as started only after
 * its postStart hook has finished.
 */
async function waitForPodStart(kube: KubeClient, name: string, former: string | undefined): Promise<void> {
  const hasStarted = (pod: Pod | undefined) =>
    pod?.metadata?.uid !== former && (pod?.status?.containerStatuses?.every((one) => one.started) ?? false);
  try {
    await kube.waitFor<Pod>(PODS, name, hasStarted, {
      what: `pod ${name} to start`,
      timeoutSeconds: POD_SECONDS,
    });
  } catch (cause) {
    type Release = KubeObject & { status?: { conditions?: { type: string; message: string }[] } };
    const release = await kube.find<Release>(await helmReleasePath(kube));
    if (release === undefined) throw cause;
    const conditions = release.status?.conditions
      ?.map(({ type, message }) => `${type}: ${message}`)
      .join("; ");
    throw new Error(`${(cause as Error).message}; HelmRelease openbao reports: ${conditions ?? "nothing"}`, {
      cause,
    });
  }
}

/** Waits until the server is unsealed and active. */
export async function waitUntilActive(bao: OpenBao): Promise<void> {
  const end = Date.now() + ACTIVE_SECONDS * 1000;
  for (;;) {
    const { status } = await bao.request("GET", "/v1/sys/health");
    if (status === 200) return;
    if (Date.now() > end) {
      throw new Error(
        `waited ${ACTIVE_SECONDS} s for ${bao.where} to be active; health is ${status}, expected 200`,
      );
    }
    await delay(200);
  }
}
