// The Argo CD Applications with which the source server is installed.
import { listAt, textAt } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { applicationsIn, ARGO_NAMESPACE, REFRESH } from "../objects/gitOps.ts";
import { OWN_LABELS, SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { isRefreshRequested, type Application } from "../standins/argoCd/argoCd.ts";

export const SERVER_APPLICATION = "openbao";
/** The app of apps, which applies the server's Application from Git. */
export const PARENT_APPLICATION = "apps";
export const SYNC_POLICY = {
  automated: { prune: true, selfHeal: true },
  syncOptions: ["ServerSideApply=true", "ApplyOutOfSyncOnly=true"],
} as const;

const WAIT_SECONDS = 180;

/** Where an Application is, and where it applies its objects. */
interface Namespaces {
  readonly namespace: string;
  readonly destination: string;
}

export function serverApplication(
  source: object,
  { namespace, destination }: Namespaces = { namespace: ARGO_NAMESPACE, destination: SOURCE_NAMESPACE },
): KubeObject {
  return application(SERVER_APPLICATION, { namespace, destination }, { source, syncPolicy: SYNC_POLICY });
}

/** The patch with which an app of apps leaves the automatic sync of its children alone, as delivery external requires. */
export const IGNORE_SYNC_POLICY = {
  spec: {
    syncPolicy: { syncOptions: [...SYNC_POLICY.syncOptions, "RespectIgnoreDifferences=true"] },
    ignoreDifferences: [
      { group: "argoproj.io", kind: "Application", jsonPointers: ["/spec/syncPolicy/automated"] },
    ],
  },
} as const;

/** Returns an app of apps that heals every change of its children. */
export function parentApplication(source: object, namespace = ARGO_NAMESPACE): KubeObject {
  const spec = { source, syncPolicy: SYNC_POLICY };
  return application(PARENT_APPLICATION, { namespace, destination: namespace }, spec);
}

function application(name: string, { namespace, destination }: Namespaces, spec: object): KubeObject {
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name, namespace, labels: OWN_LABELS },
    spec: {
      project: "default",
      destination: { namespace: destination, server: "https://kubernetes.default.svc" },
      ...spec,
    },
  } as KubeObject;
}

/** Makes Argo CD read Git and compare the Application, and returns the Application with the result. */
export async function refresh(
  kube: KubeClient,
  name: string,
  namespace = ARGO_NAMESPACE,
): Promise<Application> {
  await kube.mergePatch(`${applicationsIn(namespace)}/${name}`, {
    metadata: { annotations: { [REFRESH]: "normal" } },
  });
  return waitForApplication(
    kube,
    { name, namespace },
    "to be refreshed",
    (seen) => !isRefreshRequested(seen),
  );
}

/**
 * Waits up to 180 s until `isDone` returns true for the Application.
 * @param what describes the condition, such as "to be synced"
 * @throws Error with Argo CD's status messages on timeout
 */
export async function waitForApplication(
  kube: KubeClient,
  { name, namespace = ARGO_NAMESPACE }: { readonly name: string; readonly namespace?: string },
  what: string,
  isDone: (seen: Application) => boolean,
): Promise<Application> {
  const collection = applicationsIn(namespace);
  try {
    const limits = { what: `Application ${name} ${what}`, timeoutSeconds: WAIT_SECONDS };
    return (await kube.waitFor<Application>(collection, name, (seen) => !!seen && isDone(seen), limits))!;
  } catch (cause) {
    const messages = (await kube.list(collection)).flatMap((seen) => [
      ...listAt(seen, "status", "conditions").map((one) => textAt(one, "message")),
      textAt(seen, "status", "operationState", "message"),
    ]);
    const reported =
      messages.filter(Boolean).join("; ") || "nothing (is its application controller running?)";
    throw new Error(`${(cause as Error).message}; Argo CD reports: ${reported}`, { cause });
  }
}

/** Returns true if the Application is in sync, and no sync is running. */
export function isSynced({ operation, status }: Application): boolean {
  const isRunning = operation !== undefined || status?.operationState?.phase === "Running";
  return status?.sync?.status === "Synced" && !isRunning;
}
