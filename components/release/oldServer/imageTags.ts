import { valueIn, VALUES } from "../../chart/values.ts";
import { at, listAt, textAt } from "../../cluster/fields.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";

/** Returns the tag of the server's image in a pod or a StatefulSet, as the Helm value has it: with any digest. */
export function serverTag(object: unknown): string | undefined {
  const pod = at(object, "spec", "template") ?? object;
  const image = textAt(serverContainer(listAt(pod, "spec", "containers")), "image") ?? "";
  return /^[^@]*:([^:/@]+(?:@.+)?)$/.exec(image)?.[1];
}

/** Returns the image tag that the Helm values set, or undefined if the chart's default applies. */
export function tagInValues(values: unknown): string | undefined {
  const tag = valueIn(values, VALUES.imageTag);
  return typeof tag === "number" ? String(tag) : textAt(tag) || undefined;
}
