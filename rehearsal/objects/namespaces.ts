import { setTimeout as delay } from "node:timers/promises";
import { REHEARSAL_LABEL } from "../../components/run/evidence/rehearsalLabel.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { listAt, nameOf, textAt } from "../../components/cluster/fields.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath, statefulSetsPath } from "../../components/cluster/paths.ts";
import { docsPath } from "../../components/config/commands.ts";
import type { SourceNames } from "./names.ts";
import { ignoreStatus, listIfKnown } from "./requests.ts";
import { scale } from "../../components/server/podControl.ts";

export const SOURCE_NAMESPACE = "openbao";

const VOLUMES = "/api/v1/persistentvolumes";

/**
 * Returns the HOST:PORT at which clients reach OpenBao. The port is read from the Service, because it may
 * differ from the pods' port.
 */
export async function serviceAddress(
  kube: KubeClient,
  { statefulSet }: SourceNames,
  name: string = statefulSet,
): Promise<string> {
  type Service = KubeObject & { spec?: { ports?: { port: number }[] } };
  const service = await kube.get<Service>(`/api/v1/namespaces/${SOURCE_NAMESPACE}/services/${name}`);
  return `${name}.${SOURCE_NAMESPACE}.svc:${service.spec?.ports?.[0]?.port ?? 8200}`;
}

/** The label that permits a deletion. Only the rehearsal sets it, when it creates the object. Users set REHEARSAL_LABEL too. */
export const CREATED_LABEL = "openbao-raft-migration/created-by-rehearsal";
/** The labels of what the rehearsal creates. */
export const OWN_LABELS = { [REHEARSAL_LABEL]: "true", [CREATED_LABEL]: "true" } as const;

export function isCreatedByRehearsal(object: KubeObject | undefined): boolean {
  return object?.metadata?.labels?.[CREATED_LABEL] === "true";
}

const PROVISIONED_BY = "pv.kubernetes.io/provisioned-by";
const GONE_SECONDS = 240;
const BINDINGS = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";

type Volume = KubeObject & { spec?: { claimRef?: { namespace?: string } } };

const PLURALS: Readonly<Record<string, string>> = {
  Namespace: "namespaces",
  Secret: "secrets",
  NetworkPolicy: "networkpolicies",
  HelmRepository: "helmrepositories",
  HelmRelease: "helmreleases",
};

/**
 * The API path of the collection that `object` belongs to. @throws Error for a kind that the source server
 * does not use.
 */
export function collectionOf(object: KubeObject): string {
  const plural = PLURALS[object.kind ?? ""];
  if (plural === undefined) throw new Error(`no API path is known for kind "${object.kind}"; this is a bug`);
  const group = object.apiVersion === "v1" ? "/api/v1" : `/apis/${object.apiVersion}`;
  const namespace = object.metadata?.namespace;
  return namespace === undefined ? `${group}/${plural}` : `${group}/namespaces/${namespace}/${plural}`;
}

/**
 * Deletes the given namespaces, after uninstalling the Helm release, and waits until their volumes are gone.
 * @throws Error for a namespace that the rehearsal did not create, or if something still exists after 240 s
 */
export async function removeNamespaces(kube: KubeClient, names: readonly string[]): Promise<void> {
  const existing: string[] = [];
  for (const name of names) if ((await refuseForeign(kube, name)) !== undefined) existing.push(name);
  for (const name of existing) await deletePods(kube, name);
  if (existing.includes(SOURCE_NAMESPACE)) await removeRelease(kube);
  const volumes: string[] = [];
  for (const name of existing) volumes.push(...(await setReclaimPolicy(kube, name, "Delete")));
  for (const name of existing) await ignoreStatus(404, kube.remove(`/api/v1/namespaces/${name}`));
  for (const name of existing) {
    await kube.waitFor("/api/v1/namespaces", name, (seen) => seen === undefined, {
      what: `namespace ${name} to be gone`,
      timeoutSeconds: GONE_SECONDS,
    });
  }
  await waitForVolumesGone(kube, volumes);
}

/** @throws Error if the namespace `name` exists and the rehearsal did not create it */
export async function refuseForeign(kube: KubeClient, name: string): Promise<KubeObject | undefined> {
  const namespace = await kube.find(`/api/v1/namespaces/${name}`);
  if (namespace !== undefined && !isCreatedByRehearsal(namespace)) {
    const mayBeOlder = namespace.metadata?.labels?.[REHEARSAL_LABEL] !== undefined;
    throw new Error(
      `namespace "${name}" exists, and has no mark that a rehearsal created it, so it was left as it is. ` +
        "The rehearsal needs this name: select another cluster with --context" +
        (mayBeOlder
          ? `. The label ${REHEARSAL_LABEL} permits no deletion. If a rehearsal of release 1.4.0 or older has left this namespace, see ${docsPath("rehearsal.md#what-it-deletes")}`
          : ""),
    );
  }
  return namespace;
}

/**
 * Deletes the pods with a grace period of one second. Their data is discarded anyway, and a graceful shutdown
 * can take minutes while a hook is waiting.
 */
async function deletePods(kube: KubeClient, namespace: string): Promise<void> {
  // Scale to 0 first, or the StatefulSet would recreate the pods.
  for (const set of await kube.list<KubeObject>(statefulSetsPath(namespace)))
    await scale(kube, namespace, nameOf(set), 0).catch(() => undefined);
  for (const { metadata } of await kube.list<KubeObject>(podsPath(namespace)))
    await kube
      .remove(`${podsPath(namespace)}/${metadata?.name}`, { gracePeriodSeconds: 1 })
      .catch(() => undefined);
}

/**
 * Deletes the HelmReleases and waits until they are gone. This must happen before the namespace is deleted,
 * because helm-controller's finalizer needs the namespace's objects to uninstall the release.
 */
export async function removeReleases(kube: KubeClient, namespace = SOURCE_NAMESPACE): Promise<void> {
  const releases = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`;
  for (const { metadata } of await listIfKnown(kube, releases)) {
    const name = metadata?.name ?? "";
    await ignoreStatus(404, kube.remove(`${releases}/${name}`));
    await kube.waitFor(releases, name, (seen) => seen === undefined, {
      what: `HelmRelease ${name} to be uninstalled (is the helm-controller running?)`,
      timeoutSeconds: GONE_SECONDS,
    });
  }
}

async function removeRelease(kube: KubeClient): Promise<void> {
  await removeReleases(kube);
  // Deleting a suspended HelmRelease or an Argo CD Application uninstalls nothing. The chart's
  // ClusterRoleBinding is not removed with the namespace, so delete it here.
  const namespace = await kube.find(`/api/v1/namespaces/${SOURCE_NAMESPACE}`);
  const labelSelector = "app.kubernetes.io/name=openbao";
  for (const binding of await kube.list<KubeObject>(BINDINGS, { labelSelector })) {
    const [subject] = listAt(binding, "subjects");
    if (textAt(subject, "namespace") === SOURCE_NAMESPACE && isCreatedSince(binding, namespace))
      await ignoreStatus(404, kube.remove(`${BINDINGS}/${nameOf(binding)}`));
  }
}

async function waitForVolumesGone(kube: KubeClient, volumes: readonly string[]): Promise<void> {
  const end = Date.now() + GONE_SECONDS * 1000;
  for (;;) {
    const left = (await kube.list<Volume>(VOLUMES)).filter((volume) => volumes.includes(nameOf(volume)));
    if (left.length === 0) return;
    if (Date.now() > end) {
      const names = left.map(({ metadata }) => metadata?.name).join(", ");
      throw new Error(`waited ${GONE_SECONDS} s for the rehearsal's volumes to be gone; left: ${names}`);
    }
    await delay(500);
  }
}

/**
 * Sets the reclaim policy of a namespace's volumes. The source server's volumes get Retain, which the migration's
 * preflight check reclaim-policy requires of every user. They get Delete again before the source is removed, but only
 * if they were provisioned for this namespace, and not by hand or for an earlier namespace of the same name.
 * @returns the names of the volumes
 */
export async function setReclaimPolicy(
  kube: KubeClient,
  namespace: string,
  policy: "Retain" | "Delete",
): Promise<string[]> {
  const owner = await kube.find(`/api/v1/namespaces/${namespace}`);
  const isProvisioned = (volume: Volume): boolean =>
    volume.metadata?.annotations?.[PROVISIONED_BY] !== undefined && isCreatedSince(volume, owner);
  const names = (await kube.list<Volume>(VOLUMES))
    .filter(({ spec }) => spec?.claimRef?.namespace === namespace)
    .filter((volume) => policy === "Retain" || isProvisioned(volume))
    .map(nameOf);
  for (const name of names)
    await kube.mergePatch(`${VOLUMES}/${name}`, { spec: { persistentVolumeReclaimPolicy: policy } });
  return names;
}

function isCreatedSince(object: KubeObject, namespace: KubeObject | undefined): boolean {
  const timeOf = (one: KubeObject | undefined): number =>
    new Date(one?.metadata?.creationTimestamp ?? NaN).getTime();
  return timeOf(object) >= timeOf(namespace);
}
