// Proves that a kubeconfig leads to the namespace that a stack was made for. Names do not prove it, because k3s, for
// example, calls every context "default". Sending a key or token and changing the cluster both require the result.
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import { recordsOf } from "../cluster/stepRecords.ts";
import { clean } from "../text/text.ts";
import { kubectl, setConfig } from "../config/commands.ts";
import { configKey } from "../config/configSchema.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { readKeyFile } from "../openbao/keys/keyFile.ts";
import { unlessNoKey } from "../openbao/keys/keySecret.ts";
import { isProvenKey } from "../openbao/keys/unsealMethod.ts";
import type { TrustedServer } from "../openbao/podTrust.ts";
import { readJournalOf } from "../run/state/releaseJournal.ts";
import { Refused } from "../run/step.ts";

/** What a stack knows about its server. */
export interface Expectation extends TrustedServer {
  /** Undefined if neither the stack's config nor its state has recorded it. */
  readonly namespaceUid?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly tokenFile?: string | undefined;
  /** True if people would be sent to the server with their key shares. */
  readonly directsKeyHolders?: boolean;
}

/** The class is not exported, and has a private field, so only `proveTarget` can make a value of this type. */
class ProvenTarget {
  readonly #kube: KubeReader;
  readonly server: TrustedServer;

  constructor(kube: KubeReader, server: TrustedServer) {
    this.server = server;
    this.#kube = kube;
  }

  get kube(): KubeReader {
    return this.#kube;
  }
}

export type { ProvenTarget };

/** The namespace is another one, the stack has no record of its own, or the user may not read the namespace. */
export class UnprovenTarget extends Refused {
  readonly kind: "other" | "unrecorded" | "forbidden";
  readonly found: string;

  constructor(kind: "other" | "unrecorded" | "forbidden", found: string, remedy: readonly RemedyPart[]) {
    super(`${found}. No key or token was sent`, "F66", remedy);
    this.kind = kind;
    this.found = found;
  }
}

/** @throws UnprovenTarget if this is another namespace, or if nothing shows that it is the right one */
export async function proveTarget(kube: KubeReader, expected: Expectation): Promise<ProvenTarget> {
  const { namespace, release, tls, namespaceUid } = expected;
  const uid = await readNamespaceUid(kube, namespace);
  if (namespaceUid !== undefined && uid !== namespaceUid)
    throw new UnprovenTarget(
      "other",
      describeOtherNamespace(namespace, uid, namespaceUid),
      otherNamespaceRemedy(uid),
    );
  if (namespaceUid === undefined && !(await knowsCredentials(kube, expected)))
    throw new UnprovenTarget(
      "unrecorded",
      `neither the stack's config nor Pulumi's state shows that it was made for this namespace "${namespace}"`,
      otherNamespaceRemedy(uid),
    );
  return new ProvenTarget(kube, { namespace, release, tls });
}

/** The API server gives each namespace a new uid, so no other cluster has the same one. */
export async function readNamespaceUid(kube: KubeReader, namespace: string): Promise<string> {
  const uid = (await kube.find(`/api/v1/namespaces/${namespace}`))?.metadata?.uid;
  if (uid === undefined) throw new KubeError(`this cluster has no namespace ${namespace}`, 404, "NotFound");
  return uid;
}

/**
 * Returns true if the release's journal has the fingerprint of the key in the key file, or if the key and the token
 * both come from the namespace itself.
 */
async function knowsCredentials(kube: KubeReader, expected: Expectation): Promise<boolean> {
  const { keyFile, tokenFile } = expected;
  if (keyFile === undefined) return tokenFile === undefined && expected.directsKeyHolders !== true;
  const key = unlessNoKey(() => readKeyFile(keyFile).unsealKey);
  const records = recordsOf(await readJournalOf(kube, expected));
  return records.where(({ observed }) => isProvenKey(observed as object, key)).count > 0;
}

export function describeOtherNamespace(namespace: string, found: string, expected: string): string {
  return `this namespace "${namespace}" has the uid ${clean(found)}, but the stack was made for the one with the uid ${clean(expected)}`;
}

export function otherNamespaceRemedy(uid: string): RemedyPart[] {
  return [
    "Your kubeconfig may lead to another cluster. Check KUBECONFIG, the config key context, and whether these are the right nodes:",
    kubectl(["get", "nodes", "-o", "wide"], "cluster"),
    'Only if this is your OpenBao, for example after a restore onto a new cluster, set this key under "config:" in the stack\'s config file:',
    { snippet: [`${configKey("namespaceUid")}: ${JSON.stringify(clean(uid))}`] },
    "If Pulumi can reach its backend, this command does the same:",
    setConfig({ namespaceUid: uid }),
  ];
}
