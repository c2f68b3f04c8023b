// Looks up the Secrets, ConfigMaps and PersistentVolumeClaims that a pod cannot start without. A running pod keeps what it
// has read, so it does not notice that one of them is gone.
import type { V1Container, V1PodSpec, V1Volume } from "@kubernetes/client-node";
import { at, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { collectionPath } from "../../cluster/paths.ts";
import { clean } from "../../text/text.ts";
import { ifForbidden } from "../../release/ifForbidden.ts";
import { combine, problem, PROVEN, unproven, type Findings } from "./findings.ts";

export const CLAIM_IN_DELETION =
  "Do not restart the server yet: Kubernetes cannot cancel the deletion, and completes it once no pod uses the claim. First set the reclaim policy of its PersistentVolume to Retain, and back up the volume. Then have your cluster administrator bind that volume to a new claim of the same name, which needs an outage.";

export interface Reference {
  readonly kind: "Secret" | "ConfigMap" | "PersistentVolumeClaim";
  readonly name: string;
  readonly keys: readonly string[];
  /** The part of the pod that needs the object, such as "container openbao". */
  readonly user: string;
}

/** The fields that all of Kubernetes' ways to refer to an object have in common. */
interface Source {
  readonly name?: string | undefined;
  readonly optional?: boolean;
  readonly key?: string;
  readonly items?: readonly { readonly key: string }[];
}

/** Returns the references that are not optional. A missing pull Secret matters only if a pull fails without it. */
export function referencesOf(pod: V1PodSpec | undefined): Reference[] {
  const { initContainers = [], containers = [], volumes = [] } = pod ?? {};
  // The kubelet ignores a volume that no container mounts, but the scheduler needs every claim.
  const needed = volumes.filter((one) => one.persistentVolumeClaim !== undefined || isMounted(pod, one));
  return [
    ...initContainers.flatMap((one) => inContainer(one, `init container ${one.name}`)),
    ...containers.flatMap((one) => inContainer(one, `container ${one.name}`)),
    ...needed.flatMap(inVolume),
  ];
}

export function isMounted(pod: V1PodSpec | undefined, { name }: V1Volume): boolean {
  return [...(pod?.initContainers ?? []), ...(pod?.containers ?? [])].some(({ volumeMounts = [] }) =>
    volumeMounts.some((mount) => mount.name === name),
  );
}

function inContainer({ env = [], envFrom = [] }: V1Container, user: string): Reference[] {
  const values = env.flatMap(({ valueFrom }) => valueFrom ?? []);
  return [
    ...required("Secret", user, [
      ...envFrom.map((one) => one.secretRef),
      ...values.map((one) => one.secretKeyRef),
    ]),
    ...required("ConfigMap", user, [
      ...envFrom.map((one) => one.configMapRef),
      ...values.map((one) => one.configMapKeyRef),
    ]),
  ];
}

function inVolume({ name, secret, configMap, projected, csi, persistentVolumeClaim }: V1Volume): Reference[] {
  const [user, sources] = [`volume ${name}`, projected?.sources ?? []];
  const secrets = [{ ...secret, name: secret?.secretName }, csi?.nodePublishSecretRef];
  return [
    ...required("Secret", user, [...secrets, ...sources.map((one) => one.secret)]),
    ...required("ConfigMap", user, [configMap, ...sources.map((one) => one.configMap)]),
    ...required("PersistentVolumeClaim", user, [{ name: persistentVolumeClaim?.claimName }]),
  ];
}

function required(kind: Reference["kind"], user: string, sources: (Source | undefined)[]): Reference[] {
  return sources.flatMap(({ name, optional, key, items = [] } = {}) => {
    const keys = key === undefined ? items.map((item) => item.key) : [key];
    return name === undefined || optional === true ? [] : { kind, name, keys, user };
  });
}

/** Reads each object once. Also returns the names of the PersistentVolumes to which the claims are bound. */
export async function lookUpReferences(
  kube: KubeReader,
  namespace: string,
  references: readonly Reference[],
): Promise<Findings & { readonly volumes: readonly string[] }> {
  const reads = new Map<string, Promise<KubeObject | undefined | "forbidden">>();
  const objects = await Promise.all(
    references.map(({ kind, name }) => {
      const path = `${collectionPath({ apiVersion: "v1", kind }, namespace)}/${encodeURIComponent(name)}`;
      const read = reads.get(path) ?? kube.find(path).catch(ifForbidden("forbidden" as const));
      reads.set(path, read);
      return read;
    }),
  );
  return {
    ...combine(references.map((reference, n) => judgeReference(reference, objects[n]))),
    volumes: objects.flatMap((object) => textAt(object, "spec", "volumeName") ?? []),
  };
}

function judgeReference(
  { kind, name, keys, user }: Reference,
  object: KubeObject | undefined | "forbidden",
): Findings {
  const what = `${kind} ${clean(name)}`;
  const otherwise = "If the pod no longer needs it, remove it from the Helm values instead, and apply them.";
  if (object === "forbidden") return unproven(`that ${what} exists, because you may not read it`);
  if (object === undefined)
    return problem(`${user} needs ${what}, which does not exist`, `Create ${what} again. ${otherwise}`);
  if (kind === "PersistentVolumeClaim" && object.metadata?.deletionTimestamp !== undefined)
    return problem(`${what} is being deleted`, CLAIM_IN_DELETION);
  if (at(object, "status", "phase") === "Lost")
    return problem(
      `${what} has lost its PersistentVolume`,
      "Have your cluster administrator restore that volume.",
    );
  const missing = keys.filter(
    (key) => (at(object, "data", key) ?? at(object, "binaryData", key)) === undefined,
  );
  if (missing.length === 0) return PROVEN;
  return problem(
    `${user} needs the key ${clean(missing.join(" and "))}, which ${what} lacks`,
    `Add the missing key to ${what}. ${otherwise}`,
  );
}
