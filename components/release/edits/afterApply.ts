// Predicts the content of an object after a manifest was applied that has not changed since the last apply.
import { at, isMap } from "../../cluster/fields.ts";

/** "patch" is the three-way strategic merge patch of Helm 3 and of `kubectl apply`. */
export type ApplyMethod = "patch" | "server-side" | "replace";

/** The lists whose items are merged by a key, by the end of their path. Every other list is replaced as a whole. */
const MERGE_KEYS: readonly (readonly [RegExp, string])[] = [
  [
    /\.spec\.(?:containers|initContainers|volumes|imagePullSecrets)$|\.env$|^ServiceAccount\.secrets$/,
    "name",
  ],
  [/ontainers\.ports$/, "containerPort"],
  [/^Service\.spec\.ports$/, "port"],
  [/\.volumeMounts$/, "mountPath"],
  [/\.volumeDevices$/, "devicePath"],
  [/\.hostAliases$/, "ip"],
  [/\.topologySpreadConstraints$/, "topologyKey"],
];

/** Matches the paths of the maps that each method replaces as a whole. */
const ATOMIC_MAPS: Readonly<Record<ApplyMethod, RegExp>> = {
  patch: /^PodDisruptionBudget\.spec\.selector$/,
  "server-side": /\.(?:selector|nodeSelector|podSelector|secretKeyRef|configMapKeyRef)$/,
  replace: /^/,
};

/**
 * Lays the manifest's content over the live content. The result lacks the defaults that the API server would add.
 * @param path the object's kind, followed by the keys that lead to the two values
 */
export function afterApply(wanted: unknown, live: unknown, method: ApplyMethod, path: string): unknown {
  // A key without a value removes the field. Older charts render the pod's annotations like that if there are none.
  if (wanted === null && method === "patch") return null;
  if (wanted === undefined || wanted === null) return live;
  if (Array.isArray(wanted) && Array.isArray(live)) return listAfterApply(wanted, live, method, path);
  if (!isMap(wanted) || !isMap(live) || ATOMIC_MAPS[method].test(path)) return wanted;
  // A volume has only one source, so a source that the manifest lacks does not stay.
  const keys = Object.keys(path.endsWith(".spec.volumes") ? wanted : { ...live, ...wanted });
  return Object.fromEntries(
    keys.map((key) => [key, afterApply(at(wanted, key), at(live, key), method, `${path}.${key}`)]),
  );
}

function listAfterApply(
  wanted: readonly unknown[],
  live: readonly unknown[],
  method: ApplyMethod,
  path: string,
): readonly unknown[] {
  const merge = (item: unknown, into: unknown): unknown => afterApply(item, into, method, path);
  // The API server fills in much of a claim template, and all of that is immutable.
  if (path.endsWith(".volumeClaimTemplates")) return wanted.map((item, n) => merge(item, live[n]));
  const key = MERGE_KEYS.find(([list]) => list.test(path))?.[1];
  if (key === undefined) return wanted;
  const alike = (list: readonly unknown[], item: unknown): unknown[] =>
    list.filter((one) => at(one, key) === at(item, key));
  return [
    // Kubernetes does not define how items with the same key are merged, such as a variable that is set twice.
    ...live.map((item) =>
      alike(wanted, item).length === 1 && alike(live, item).length === 1
        ? merge(alike(wanted, item)[0], item)
        : item,
    ),
    ...wanted.filter((item) => alike(live, item).length === 0),
  ];
}
