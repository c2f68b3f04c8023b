import { listAt, textAt } from "./fields.ts";
import { KubeError, type KubeReader } from "./kubeClient.ts";
import type { KubeObject } from "./kubeObject.ts";
import { collectionPath } from "./paths.ts";
import { clean } from "../text/text.ts";

/**
 * A write that a later stage will make: it creates `object`, or, if `patch` is set, merge-patches the object
 * with that kind and name.
 */
export interface PlannedWrite {
  readonly object: KubeObject;
  readonly patch?: object;
}

/** The API server's response to a server-side dry run of a write. */
export interface DryRun {
  /** The object's kind and name. A name from `generateName` ends with "-". */
  readonly what: string;
  /**
   * The outcome. "exists" means that admission control accepted the object, but an object with its name
   * already exists.
   */
  readonly answer: "admitted" | "exists" | "refused" | "unknown";
  /** The API server's error message. It is empty if the write was admitted. */
  readonly words: string;
  /** HTTP status of a refusal. */
  readonly status?: number;
  /** The object as it would be stored. */
  readonly stored?: KubeObject;
}

/**
 * Sends a write as a server-side dry run, so that it passes through admission control without being stored.
 * It never throws.
 */
export async function dryRun(kube: KubeReader, namespace: string, write: PlannedWrite): Promise<DryRun> {
  const { object, patch } = write;
  const name = textAt(object, "metadata", "name") ?? textAt(object, "metadata", "generateName") ?? "";
  const what = clean(`${object.kind ?? ""} ${name}`);
  const path = collectionPath(object, namespace);
  try {
    const stored = await (patch === undefined
      ? kube.create(path, object, { dryRun: "All" })
      : kube.mergePatch(`${path}/${name}`, patch, { dryRun: "All" }));
    return { what, answer: "admitted", words: "", stored };
  } catch (error) {
    if (!(error instanceof KubeError))
      return { what, answer: "unknown", words: "the API server's response could not be read" };
    if (error.reason === "AlreadyExists") return { what, answer: "exists", words: "" };
    const answer = isRefusal(error) ? "refused" : "unknown";
    return { what, answer, words: redactedMessage(error, object), status: error.status };
  }
}

/** Returns true if the write has passed every admission rule, but a ResourceQuota has no room for it. */
export function exceedsQuota({ words }: DryRun): boolean {
  return words.includes(": exceeded quota: ");
}

/**
 * Returns true if the API server rejected the write itself. A plain BadRequest does not count, because the
 * API server also returns that when a webhook does not support dry runs.
 */
function isRefusal({ status, reason }: KubeError): boolean {
  return status === 403 || status === 422 || (status === 400 && reason !== "BadRequest");
}

/**
 * Returns the error message without the request's path, and with the values of the pod's environment
 * variables masked, because they may be secret.
 */
function redactedMessage({ message }: KubeError, object: KubeObject): string {
  const pods = [["spec"], ["spec", "template", "spec"]];
  const values = pods
    .flatMap((pod) => [...listAt(object, ...pod, "initContainers"), ...listAt(object, ...pod, "containers")])
    .flatMap((container) => listAt(container, "env"))
    .map((variable) => textAt(variable, "value") ?? "")
    .filter((value) => value.length >= 6);
  const words = message.replace(/^(?:POST|PATCH) \S+: /, "");
  return clean(
    values.reduce((text, value) => text.replaceAll(value, "..."), words),
    300,
  );
}
