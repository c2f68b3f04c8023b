import { isDeepStrictEqual } from "node:util";
import { at, listAt, textAt } from "../../../cluster/fields.ts";
import { clean } from "../../../text/text.ts";
import { withoutCopyContainer } from "../../../cluster/copyContainer.ts";
import { fieldDrift } from "../../../release/record/fieldDrift.ts";
import { NODE_ID } from "../../../chart/objects.ts";

/**
 * Describes how the containers of the pod template differ from those of the running pod, apart from the node id
 * that the Helm values for Raft add. Containers and variables that only the pod has are ignored, because a
 * webhook may have injected them.
 */
export function pendingContainers(statefulSet: unknown, pod: unknown): string[] {
  const running = containersOf(at(pod, "spec"));
  return containersOf(at(withoutCopyContainer(statefulSet), "spec", "template", "spec")).flatMap((wanted) => {
    const name = clean(textAt(wanted, "name") ?? "");
    const live = running.find((one) => textAt(one, "name") === textAt(wanted, "name"));
    if (live === undefined) return [`container ${name} is new`];
    const hasOtherEnv = listAt(wanted, "env")
      .filter((variable) => textAt(variable, "name") !== NODE_ID)
      .some((variable) => !listAt(live, "env").some((one) => isDeepStrictEqual(one, variable)));
    const fields = ["image", "command", "args"].filter(
      (key) => !isDeepStrictEqual(at(wanted, key), at(live, key)),
    );
    return [...fields, ...(hasOtherEnv ? ["env"] : [])].map(
      (key) => `the field ${key} of container ${name} has changed`,
    );
  });
}

/**
 * Returns the fields of the pod template that the running pod lacks or has with another value. Values are left out,
 * because they may be secret, and so is what only the pod has, because Kubernetes and webhooks add much.
 */
export function pendingFields(statefulSet: unknown, pod: unknown): string[] {
  return fieldDrift(at(withoutCopyContainer(statefulSet), "spec", "template"), pod)
    .filter(({ how }) => how !== "added")
    .map(({ field }) => clean(field));
}

function containersOf(spec: unknown): readonly unknown[] {
  return [...listAt(spec, "initContainers"), ...listAt(spec, "containers")];
}
