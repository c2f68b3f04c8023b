import type { V1PodSpec } from "@kubernetes/client-node";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { own } from "../../config/commands.ts";
import { Refused } from "../../run/step.ts";

/**
 * Checks the references to the key Secret that step seal-values cannot remove from the Helm values.
 * @param removed the data keys that stage harden removes from that Secret
 * @throws Refused if a pod requires one of them, or the whole Secret
 */
export function refuseKeyReferences(
  pod: V1PodSpec | undefined,
  keySecret: string,
  removed: readonly string[],
): void {
  const needsKey = (ref?: { name?: string; optional?: boolean; key?: string; items?: { key: string }[] }) => {
    if (ref?.name !== keySecret || ref.optional === true) return false;
    const keys = ref.key === undefined ? (ref.items ?? []).map(({ key }) => key) : [ref.key];
    return keys.length === 0 || keys.some((key) => removed.includes(key));
  };
  const { volumes = [], containers = [], initContainers = [] } = pod ?? {};
  const users = [
    ...volumes
      .filter(({ projected }) => projected?.sources?.some(({ secret }) => needsKey(secret)))
      .map(({ name }) => `volume "${name}"`),
    ...[...initContainers, ...containers]
      .filter((one) => {
        const env = one === serverContainer(containers) ? [] : (one.env ?? []);
        return (
          env.some(({ valueFrom }) => needsKey(valueFrom?.secretKeyRef)) ||
          (one.envFrom ?? []).some(({ secretRef }) => needsKey(secretRef))
        );
      })
      .map(({ name }) => `container "${name}"`),
  ];
  if (users.length === 0) return;
  throw new Refused(
    `the servers' pods get the old key from Secret "${keySecret}" through ${users.join(", ")}, and might not start without it. The key was not removed`,
    "F92",
    [
      "Remove those references from your Helm values, or limit them to the token's data key, and apply the values. Then replace the pods with this command, and run stage harden again:",
      own("restart"),
    ],
  );
}
