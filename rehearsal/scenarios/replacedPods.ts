import type { V1Pod } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { UnsealKey } from "../../components/openbao/keys/keySecret.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { health, sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { sendUnsealKey } from "../../components/server/unseal/giveKey.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { isReady, PODS } from "../source/sourceServer.ts";

const PLACED_SECONDS = 120;
const UNSEAL_SECONDS = 240;
/**
 * How long to wait for the postStart hook to unseal a server. After that, the rehearsal submits the key
 * itself, as an operator would.
 */
const HOOK_SECONDS = 40;
/** The sys/health status codes of an unsealed node: 200 for the leader and 429 for a standby. */
const SERVING = [200, 429];

export type Servers = ReadonlyMap<string, OpenBao>;

/** The old unseal key, and whether a postStart hook submits it to a restarted server. */
export interface OldKey {
  readonly key: UnsealKey;
  readonly hasHook: boolean;
}

/** Waits until each of the named pods exists and is not terminating, and returns the pods by name. */
function settledPods(kube: KubeClient, names: Iterable<string>): Promise<Map<string, V1Pod & KubeObject>> {
  return waitFor("each server's pod to be there", PLACED_SECONDS, async () => {
    const found = new Map<string, V1Pod & KubeObject>();
    for (const name of names) {
      const pod = await kube.find<V1Pod & KubeObject>(`${PODS}/${name}`);
      if (pod === undefined || pod.metadata?.deletionTimestamp !== undefined) return undefined;
      found.set(name, pod);
    }
    return found;
  });
}

/** Returns the uid of each pod, by pod name. */
export async function uidsOf(kube: KubeClient, names: Iterable<string>): Promise<Map<string, string>> {
  return new Map([...(await settledPods(kube, names))].map(([name, pod]) => [name, pod.metadata?.uid ?? ""]));
}

/**
 * Deletes, one at a time, the pods that have the StatefulSet revision `revision` and whose uid is not the one
 * in `former`. It waits for each new pod to be unsealed and ready.
 * @returns the names of the deleted pods
 */
export async function replaceRestarted(
  kube: KubeClient,
  servers: Servers,
  { former, revision, old }: { readonly former: ReadonlyMap<string, string>; revision: string; old: OldKey },
): Promise<string[]> {
  const replaced: string[] = [];
  for (;;) {
    const pods = [...(await settledPods(kube, servers.keys()))];
    const left = pods
      .filter(([name, pod]) => pod.metadata?.uid !== former.get(name))
      .filter(([, pod]) => pod.metadata?.labels?.["controller-revision-hash"] === revision)
      .map(([name]) => name);
    const codes = await Promise.all(left.map((name) => health(servers.get(name)!)));
    // Replace a server that is not serving first. Deleting a healthy one while that server is down would lose
    // the quorum.
    const next = left[codes.findIndex((code) => !SERVING.includes(code))] ?? left[0];
    if (next === undefined) return replaced;
    const others = [...servers].filter(([name]) => !left.includes(name)).map(([, bao]) => bao);
    // Wait for the other servers, because the killed run may have just deleted one of their pods.
    await waitFor("the servers with the old key to serve", UNSEAL_SECONDS, async () => {
      const seen = await Promise.all(others.map((bao) => health(bao)));
      return seen.every((code) => SERVING.includes(code));
    });
    await replacePod(kube, next, servers.get(next)!, old);
    replaced.push(next);
  }
}

/** Deletes the pod of one standby, waits until its replacement is ready, and returns its name. */
export async function replaceStandby(kube: KubeClient, servers: Servers, old: OldKey): Promise<string> {
  for (const [name, bao] of servers) {
    if ((await health(bao)) !== 429) continue;
    await replacePod(kube, name, bao, old);
    return name;
  }
  throw new Error("no server reports that it is a standby; expected two");
}

async function replacePod(kube: KubeClient, name: string, bao: OpenBao, old: OldKey): Promise<void> {
  const path = `${PODS}/${name}`;
  const uid = (await kube.get(path)).metadata?.uid;
  await kube.remove(path);
  await waitFor(`a new ${name}`, PLACED_SECONDS, async () => {
    const pod = await kube.find(path);
    return pod !== undefined && pod.metadata?.uid !== uid;
  });
  const manualUnsealAt = Date.now() + (old.hasHook ? HOOK_SECONDS * 1000 : 0);
  const serves = async () => {
    if (SERVING.includes(await health(bao))) return isReady(await kube.find(path));
    const { initialized, sealed } = await sealStatus(bao);
    if (initialized && sealed && Date.now() >= manualUnsealAt) await sendUnsealKey(bao, old.key);
    return false;
  };
  await waitFor(`${name} to be unsealed with the old key and ready`, UNSEAL_SECONDS, serves, 500);
}
