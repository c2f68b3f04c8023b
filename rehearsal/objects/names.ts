/** Where the source keeps its keys, as the program's config `keySecret` says it. */
export const KEY_SECRET = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
/** What the program's token may do: what docs/openbao-policy.hcl says and no more, or all. */
export const TOKENS = ["policy", "root"] as const;
/** The servers' readiness probe: the platform's takes a sealed server for ready, the chart's default does not. */
export const PROBES = ["http", "exec"] as const;

/** Number of OpenBao namespaces in most rehearsals. */
export const NAMESPACES = 2;

/** What a source is called. */
export interface SourceNames {
  /** Helm's name of the release. */
  readonly helm: string;
  /** Also the name of its Service and its Ingress, and the start of every other name. */
  readonly statefulSet: string;
}

/** As the chart names the objects of a release. */
export function namesOf(helm: string): SourceNames {
  return { helm, statefulSet: helm.includes("openbao") ? helm : `${helm}-openbao` };
}

/** Those of the platform's HelmRelease. */
export const PLATFORM_NAMES = namesOf("openbao");

/** The source's one server. */
export function firstPod({ statefulSet }: SourceNames): string {
  return `${statefulSet}-0`;
}

/** The claim that has the source's store. */
export function dataClaim(names: SourceNames): string {
  return `data-${firstPod(names)}`;
}

/** The servers once the move has ended. */
export function podsOf({ statefulSet }: SourceNames, replicas: number): string[] {
  return Array.from({ length: replicas }, (_, ordinal) => `${statefulSet}-${ordinal}`);
}

/** Those of the platform's release, on three nodes. */
export const PODS = podsOf(PLATFORM_NAMES, 3);
/** "one voter", "three voters" */
export function votersWords(replicas: number, noun = "voter"): string {
  return replicas === 1
    ? `one ${noun}`
    : `${{ 3: "three", 5: "five", 7: "seven" }[replicas] ?? replicas} ${noun}s`;
}
/** The OpenBao of a source where no other is asked for; the platform's values name it. */
export const OPENBAO_VERSION = "2.4.0";

/** Node's official image, in which the writing client and the issuer of JWTs run. */
export const NODE_IMAGE = "node:22.20.0-alpine";

/** The official image; Jobs of the rehearsal run in the source's, too. */
export function openBaoImage(version = OPENBAO_VERSION): string {
  return `quay.io/openbao/openbao:${version}`;
}

/** The second OpenBao, whose transit key opens a source with `--seal transit`. */
export const KEY_SERVER = {
  namespace: "openbao-kms",
  release: "openbao-kms",
  // The platform's policies let OpenBao out to this port: the API server has it, too.
  address: "http://openbao-kms.openbao-kms.svc:6443",
  mount: "transit",
  key: "unseal",
};
