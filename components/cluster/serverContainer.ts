import type { V1Container, V1ContainerStatus, V1Pod, V1PodSpec } from "@kubernetes/client-node";
import { listAt, numberAt, textAt } from "./fields.ts";

/**
 * The uid and gid of the user "openbao" in OpenBao's images (see its Dockerfile). The image's entry point
 * runs the server as this user.
 */
export const IMAGE_USER = { runAsUser: 100, runAsGroup: 1000 };

/**
 * Returns the OpenBao server container. It is found by the name that the chart gives it, because an injected
 * sidecar may come first. If no container has that name, the first one is returned.
 */
export function serverContainer<T>(containers: readonly T[] = []): T | undefined {
  return containers.find((one) => textAt(one, "name") === "openbao") ?? containers[0];
}

/** Returns the containers that run as long as the pod, in the order of their start. Only they have probes and hooks. */
export function lastingContainers(spec: V1PodSpec | undefined): V1Container[] {
  const { containers = [], initContainers = [] } = spec ?? {};
  return [...initContainers.filter(({ restartPolicy }) => restartPolicy === "Always"), ...containers];
}

export function statusOfContainer(pod: V1Pod | undefined, name: string): V1ContainerStatus | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod?.status ?? {};
  return [...initContainerStatuses, ...containerStatuses].find((one) => one.name === name);
}

const TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * Returns whether the server process can read the token of its ServiceAccount, or "none" if no token is
 * mounted. The kubelet restricts the token file to the pod's fsGroup, or to the user that all containers run
 * as. If the container starts as root, the image's entry point switches to the user "openbao", which may then
 * have no access to the file.
 * @param pod the pod's spec
 */
export function serverToken(pod: unknown): "readable" | "unreadable" | "none" {
  const containers = listAt(pod, "containers");
  const server = serverContainer(containers);
  if (!listAt(server, "volumeMounts").some((one) => textAt(one, "mountPath") === TOKEN_PATH)) return "none";
  const staysRoot = listAt(server, "env").some(
    (one) => textAt(one, "name") === "BAO_SKIP_DROP_ROOT" && textAt(one, "value") !== "",
  );
  const isRoot = (container: unknown) =>
    (numberAt(container, "securityContext", "runAsUser") ?? numberAt(pod, "securityContext", "runAsUser")) ===
    0;
  if (staysRoot || !isRoot(server)) return "readable";
  const group = numberAt(pod, "securityContext", "fsGroup");
  const isUnreadable =
    group === undefined
      ? [...containers, ...listAt(pod, "initContainers")].every(isRoot)
      : group !== IMAGE_USER.runAsGroup;
  return isUnreadable ? "unreadable" : "readable";
}

/**
 * Returns true if a server pod has a postStart hook, a sidecar or an init container. These may unseal the
 * server, and may behave differently on a volume with data than on an empty one.
 */
export function runsOwnCode(spec: V1PodSpec | undefined): boolean {
  const { containers = [], initContainers = [] } = spec ?? {};
  return (
    containers.length + initContainers.length > 1 ||
    serverContainer(containers)?.lifecycle?.postStart !== undefined
  );
}

/** Returns true if HashiCorp's Vault chart has rendered this pod spec. That chart names the server's container "vault". */
export function isFromVaultChart(pod: unknown): boolean {
  const names = listAt(pod, "containers").map((one) => textAt(one, "name"));
  return names.includes("vault") && !names.includes("openbao");
}
