// Reloader, Wave and `kubectl rollout restart` make a workload restart by writing a checksum or a timestamp into its pod
// template. Such a marker changes the template's revision, but not what the server does.
import { at, labelsAt, listAt, textAt } from "./fields.ts";
import { mayReplacePods } from "./updateStrategy.ts";

/**
 * Matches the environment variables that OpenBao, its seals or the Go runtime read. They are never restart
 * markers.
 */
const SETTING = /^(?:BAO|VAULT|AWS|AZURE|GOOGLE|GCP|OCI|ALICLOUD|PKCS11)_|^GO[A-Z]+$/;
const MARKER_NAME = /checksum|hash|digest|restart|reload|redeploy|rollout|timestamp/i;
/**
 * Matches the names of credentials. A key or a token can look like a checksum, but is not a restart marker.
 */
const CREDENTIAL_NAME = /key|token|secret|pass|credential/i;
const CHECKSUM = /^(?:(?:sha\d+|md5):)?[0-9a-f]{32,128}$/i;
/**
 * Matches a shortened or base64 checksum. Such a value only counts as a restart marker if its name also
 * matches MARKER_NAME.
 */
const SHORT_CHECKSUM = /^(?:[0-9a-f]{6,}|[\w+/-]{20,}={0,2})$/i;
/**
 * Matches a date with a time of day, or a Unix timestamp in seconds, milliseconds, microseconds or
 * nanoseconds.
 */
const TIMESTAMP =
  /^(?:(?=.*\d{4})[\w ,+-]*\d\d:\d\d:\d\d[\w :.+-]*|\d{8}[T_-]?\d{6}Z?|\d{10}(?:\d{3}){0,3})$/;

/**
 * Returns true if an environment variable, annotation or label with this name and value only exists to
 * trigger a restart.
 */
export function isRestartMarker(name: string, value: unknown): boolean {
  if (typeof value !== "string" || SETTING.test(name)) return false;
  if (name.startsWith("STAKATER_") || TIMESTAMP.test(value)) return true;
  if (MARKER_NAME.test(name)) return CHECKSUM.test(value) || SHORT_CHECKSUM.test(value);
  return !CREDENTIAL_NAME.test(name) && CHECKSUM.test(value);
}

/**
 * For each restart controller, a pattern for the annotations and variables which show that it watches a
 * workload: those that enable the controller, and the markers that it has written.
 */
const CONTROLLERS: Readonly<Record<string, RegExp>> = {
  Reloader:
    /^(?:(?:configmap|secret)\.)?reloader\.stakater\.com\/(?:auto|search|reload|last-reloaded-from)$|^STAKATER_/,
  Wave: /^wave\.pusher\.com\/(?:update-on-config-change|config-hash)$/,
};

/**
 * Returns the controllers that change this StatefulSet's pod template whenever one of its ConfigMaps or
 * Secrets changes.
 */
export function restartControllers(statefulSet: unknown): string[] {
  const template = at(statefulSet, "spec", "template");
  const annotations = Object.entries({
    ...labelsAt(template, "metadata", "annotations"),
    ...labelsAt(statefulSet, "metadata", "annotations"),
  });
  const variables = listAt(template, "spec", "containers")
    .flatMap((container) => listAt(container, "env"))
    .map((variable) => textAt(variable, "name") ?? "");
  const names = [...annotations.filter(([, value]) => value !== "false").map(([name]) => name), ...variables];
  return Object.entries(CONTROLLERS)
    .filter(([, sign]) => names.some((name) => sign.test(name)))
    .map(([controller]) => controller);
}

/** Returns the checksum of the server config, which the chart puts on a pod and its template if the values ask for it. */
export function configChecksumOf(pod: unknown): string | undefined {
  const annotations = Object.entries(labelsAt(pod, "metadata", "annotations"));
  return annotations.find(([name]) => name.endsWith("/config-checksum"))?.[1];
}

/** Returns true if Kubernetes replaces the StatefulSet's pods whenever the chart renders another server config. */
export function restartsWithConfig(statefulSet: unknown): boolean {
  return mayReplacePods(statefulSet) && configChecksumOf(at(statefulSet, "spec", "template")) !== undefined;
}
