import type { KubeClient } from "../../../components/cluster/kubeClient.ts";

/** A permission in the form of `permissionName`, such as "patch statefulsets/scale.apps". */
export type UsedPermission = string;

/** The verbs behind each call of the client: `waitFor` lists and watches. */
const VERBS: Readonly<Record<string, readonly string[]>> = {
  get: ["get"],
  find: ["get"],
  list: ["list"],
  text: ["get"],
  create: ["create"],
  replace: ["update"],
  mergePatch: ["patch"],
  remove: ["delete"],
  waitFor: ["list", "watch"],
};

/** The discovery path of an API group. */
const GROUP = /^\/apis\/[^/]+\/[^/]+$/;

/** Where a permission is used: in a namespace, or in the whole cluster. */
export type Place = "namespace" | "cluster";

/**
 * Returns a client that records the permission that each of its calls needs.
 * @param used receives each permission with its place
 * @param ended once this returns true, every call throws, which ends a run whose result does not matter
 */
export function recordingPermissions(
  kube: KubeClient,
  used: { add(permission: UsedPermission, place: Place): unknown },
  ended: () => boolean = () => false,
): KubeClient {
  return new Proxy(kube, {
    get(target, name: string) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== "function" || VERBS[name] === undefined) return member;
      return (path: string, ...rest: unknown[]) => {
        if (ended()) throw new Error("the run is over");
        for (const verb of VERBS[name]!) note(used, verb, path);
        return (member as (...args: unknown[]) => unknown).call(target, path, ...rest);
      };
    },
  });
}

/** Records the permission for a path, such as "get pods/log". Paths that are open to every user need none. */
function note(
  used: { add(permission: UsedPermission, place: Place): unknown },
  verb: string,
  path: string,
): void {
  if (path === "/version" || path.endsWith("/selfsubjectaccessreviews") || GROUP.test(path)) return;
  const parts =
    /^\/(?:api\/v1|apis\/(?<group>[^/]+)\/[^/]+)(?<space>\/namespaces\/[^/]+(?=\/))?\/(?<kind>[^/]+)(?<name>\/[^/]+(?:\/(?<sub>.+))?)?$/.exec(
      path,
    )?.groups;
  if (parts === undefined) throw new Error(`no resource in "${path}"`);
  // The subresource proxy is followed by a path of its own, which is not part of the permission.
  const sub = parts["sub"] === undefined ? "" : `/${parts["sub"].split("/")[0]}`;
  const kind = `${parts["kind"]}${sub}${parts["group"] === undefined ? "" : `.${parts["group"]}`}`;
  // A Role can grant access to its own namespace, as to any object in it.
  const isNamespaced = parts["space"] !== undefined || parts["kind"] === "namespaces";
  // The program has no Role in these two namespaces, so only a ClusterRole could grant a right there.
  const place =
    isNamespaced && !/\/(?:default|kube-system)$/.test(parts["space"] ?? "") ? "namespace" : "cluster";
  used.add(`${verb === "get" && parts["name"] === undefined ? "list" : verb} ${kind}`, place);
}
