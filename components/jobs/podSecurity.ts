import type {
  V1Container,
  V1PodSecurityContext,
  V1PodSpec,
  V1SecurityContext,
  V1StatefulSet,
} from "@kubernetes/client-node";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { IMAGE_USER, serverContainer } from "../cluster/serverContainer.ts";

/** The security context of this program's containers, which need no privileges or capabilities. */
export const CONTAINER_SECURITY: V1SecurityContext = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ["ALL"] },
};

/**
 * Returns the security context of this program's pods. They run as the user who owns the server's files, and
 * otherwise follow the Pod Security Standard "restricted", even if the server's pod is allowed more.
 */
export function podSecurity(template?: V1PodSpec, server?: V1Container): V1PodSecurityContext {
  const { runAsUser, runAsGroup } = fileOwner(template, server);
  const { runAsNonRoot = true, seLinuxOptions } = {
    ...template?.securityContext,
    ...server?.securityContext,
  };
  return {
    ...template?.securityContext,
    ...(runAsUser !== undefined && { runAsUser }),
    ...(runAsGroup !== undefined && { runAsGroup }),
    ...(seLinuxOptions !== undefined && { seLinuxOptions }),
    runAsNonRoot: runAsUser === undefined ? runAsNonRoot : runAsUser !== 0,
    seccompProfile: { type: "RuntimeDefault" },
  };
}

/**
 * Returns the user and group that own the server's files. Each is undefined if neither the pod nor the
 * container sets it.
 */
function fileOwner(
  template?: V1PodSpec,
  server?: V1Container,
): Pick<V1PodSecurityContext, "runAsUser" | "runAsGroup"> {
  // The container's settings win over those of its pod.
  const named = { ...template?.securityContext, ...server?.securityContext };
  // If the image's entry point starts as root, it switches to the image's user before it starts the server,
  // unless BAO_SKIP_DROP_ROOT is set.
  const staysRoot = server?.env?.some(({ name, value }) => name === "BAO_SKIP_DROP_ROOT" && value !== "");
  return named.runAsUser === 0 && staysRoot !== true ? IMAGE_USER : named;
}

/**
 * Returns the StatefulSet with the image's numeric user added, if it sets no user. The pods that this program
 * derives from it need that: the image gives its user by name, which the kubelet cannot check against
 * runAsNonRoot, so they would never start. Nothing is added on OpenShift, which assigns a user from the
 * namespace's range.
 */
export async function withImageUser<T extends V1StatefulSet>(kube: KubeReader, statefulSet: T): Promise<T> {
  const pod = statefulSet.spec?.template.spec;
  if (pod === undefined || fileOwner(pod, serverContainer(pod.containers)).runAsUser !== undefined)
    return statefulSet;
  if (await isOpenShift(kube)) return statefulSet;
  const named = structuredClone(statefulSet);
  named.spec!.template.spec!.securityContext = { ...pod.securityContext, ...IMAGE_USER };
  return named;
}

async function isOpenShift(kube: KubeReader): Promise<boolean> {
  try {
    return (await kube.find<KubeObject>("/apis/security.openshift.io/v1")) !== undefined;
  } catch (error) {
    // Some clusters let only administrators discover their APIs. OpenShift lets everybody, so a 403 means
    // that this is not OpenShift.
    if (error instanceof KubeError && error.status === 403) return false;
    throw error;
  }
}
