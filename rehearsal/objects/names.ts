/** The Secret in which the source server's keys are stored, in the format of the config key `keySecret`. */
export const KEY_SECRET = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
/**
 * The values of `--token`: the program's OpenBao token has only the policy in docs/openbao-policy.hcl, or it
 * is a root token.
 */
export const TOKENS = ["policy", "root"] as const;
/**
 * The values of `--probe`. The readiness probe "http" reports a sealed server as ready, and "exec", the
 * chart's default, does not.
 */
export const PROBES = ["http", "exec"] as const;

/** Default number of OpenBao namespaces in the source server, besides the root namespace. */
export const NAMESPACES = 2;

/** The names of the source, which is the OpenBao installation that the rehearsal migrates. */
export interface SourceNames {
  /** Name of the Helm release. */
  readonly helm: string;
  /**
   * Name of the StatefulSet. It is also the name of the Service and the Ingress, and the prefix of the other
   * objects' names.
   */
  readonly statefulSet: string;
}

/** Derives the StatefulSet's name from the release name, as the chart does. */
export function namesOf(helm: string): SourceNames {
  return { helm, statefulSet: helm.includes("openbao") ? helm : `${helm}-openbao` };
}

/** The default names, which the HelmRelease in the rehearsal's sample GitOps repository uses. */
export const PLATFORM_NAMES = namesOf("openbao");

/** Returns the name of the source server's only pod. */
export function firstPod({ statefulSet }: SourceNames): string {
  return `${statefulSet}-0`;
}

/** Returns the name of the PersistentVolumeClaim that contains the source server's data. */
export function dataClaim(names: SourceNames): string {
  return `data-${firstPod(names)}`;
}

/** Returns the names of the server pods after the migration. */
export function podsOf({ statefulSet }: SourceNames, replicas: number): string[] {
  return Array.from({ length: replicas }, (_, ordinal) => `${statefulSet}-${ordinal}`);
}

/** The names of the three server pods of the default release. */
export const PODS = podsOf(PLATFORM_NAMES, 3);
/** Spells out a count with its noun, such as "one voter" or "three voters". */
export function spellCount(replicas: number, noun = "voter"): string {
  return replicas === 1
    ? `one ${noun}`
    : `${{ 3: "three", 5: "five", 7: "seven" }[replicas] ?? replicas} ${noun}s`;
}
/**
 * The default OpenBao version of the source server. The Helm values in the sample GitOps repository name the
 * same version.
 */
export const OPENBAO_VERSION = "2.4.0";
/** The default version of a source server on PebbleDB, and the folder of its store, as in the official chart. */
export const PEBBLEDB_VERSION = "2.7.4";
export const PEBBLEDB_FOLDER = "pebbledb";

/** Node's official image, in which the client load and the JWT issuer run. */
export const NODE_IMAGE = "node:26.15.1-alpine";

/**
 * Returns the official OpenBao image of this version. The rehearsal's own Jobs run in the same image as the
 * source server.
 */
export function openBaoImage(version = OPENBAO_VERSION): string {
  return `quay.io/openbao/openbao:${version}`;
}

/** A second OpenBao server, whose transit key unseals a source server with `--seal transit`. */
export const KEY_SERVER = {
  namespace: "openbao-kms",
  release: "openbao-kms",
  // Port 6443 is used because the NetworkPolicies of the sample GitOps repository already allow it, for
  // OpenBao's calls to the API server.
  address: "http://openbao-kms.openbao-kms.svc:6443",
  mount: "transit",
  key: "unseal",
};
