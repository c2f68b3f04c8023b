import { createHash } from "node:crypto";
import { keyBackupName } from "../../components/openbao/keys/keySecretWriter.ts";
import { readKeySecret, type KeySecretContent } from "../../components/openbao/keys/keySecret.ts";
import { raftPeers } from "../../components/openbao/openBaoStatus.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { readSopsKeyFile } from "../../components/checkout/sopsKeyFile.ts";
import { noChangeClaim } from "./runClaims.ts";
import { LANDED_BRANCH } from "./landedClaims.ts";
import type { RehearsalOptions } from "../options/options.ts";
import type { Claim } from "./claim.ts";
import { KEY_SECRET, spellCount } from "../objects/names.ts";
import { KEY_FILE } from "../source/sopsCheckout.ts";
import { REBUILT } from "../source/reseedJob.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { clusterIdOf, withServers, findActiveServer } from "../cluster/servers.ts";
import { withIsolatedGit } from "../tools/isolatedGit.ts";
import { reveal, type Concealed } from "../../components/openbao/keys/concealed.ts";

/**
 * Checks the result of the migration method reseed, which starts with an empty store: the Raft cluster, the
 * new keys, and the content that the sample configuration Job wrote into the store.
 */
export async function claimsOfReseed(
  kube: KubeClient,
  before: KeySecretContent,
  oldCluster: string,
  noChange: boolean,
  { names, replicas }: Pick<RehearsalOptions, "names" | "replicas">,
): Promise<Claim[]> {
  const now = await readKeySecret(kube, SOURCE_NAMESPACE, KEY_SECRET);
  const backup = await readKeySecret(kube, SOURCE_NAMESPACE, {
    ...KEY_SECRET,
    name: keyBackupName(KEY_SECRET),
  });
  return await withServers(kube, { names, replicas }, async (servers) => {
    const nodes = [...servers.values()];
    const ids = await Promise.all(nodes.map(clusterIdOf));
    const active = await findActiveServer(nodes);
    const voters = (await raftPeers(active, now.rootToken)).filter((peer) => peer.voter).length;
    const rebuilt = await active.request("GET", `/v1/${REBUILT.read}`, { token: now.rootToken });
    const one = new Set(ids).size === 1;
    return [
      {
        claim: `${spellCount(replicas)} of one new cluster`,
        holds: voters === replicas && one && ids[0] !== oldCluster,
        seen: `${voters} voters, ${[...new Set(ids)].join(", ")}, before ${oldCluster}`,
      },
      {
        claim: "the key Secret contains the new keys, and the old ones are kept in a Secret of their own",
        holds:
          backup.unsealKey.equals(before.unsealKey) &&
          backup.rootToken.equals(before.rootToken) &&
          !now.unsealKey.equals(before.unsealKey),
        seen: `old ${fingerprint(before.unsealKey)}, kept ${fingerprint(backup.unsealKey)}, now ${fingerprint(now.unsealKey)}`,
      },
      {
        claim: "the Job has filled the new store",
        holds: rebuilt.status === 200,
        seen: `HTTP ${rebuilt.status}`,
      },
      noChangeClaim(noChange),
    ];
  });
}

/**
 * Decrypts with SOPS the key file that the migration committed to its Git branch, and checks that it contains
 * the live keys.
 */
export async function keysInGitClaim(kube: KubeClient, checkout: string): Promise<Claim> {
  const live = await readKeySecret(kube, SOURCE_NAMESPACE, KEY_SECRET);
  const place = { checkout, branch: LANDED_BRANCH, file: KEY_FILE, namespace: SOURCE_NAMESPACE };
  const { state } = await withIsolatedGit(() => readSopsKeyFile({ ...place, secret: KEY_SECRET }, live));
  return { claim: "Git contains the new keys, encrypted by SOPS", holds: state === "same", seen: state };
}

/**
 * Returns a short hash of a key, which is enough to distinguish two keys of a throw-away cluster in the
 * report.
 */
function fingerprint(key: Concealed): string {
  return createHash("sha256").update(reveal(key)).digest("hex").slice(0, 6);
}
