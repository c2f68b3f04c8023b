import type { KubeObject } from "../../cluster/kubeObject";
import { leasingMounts } from "../../openbao/hardenNeeds";
import { ifThere, NoKey, rootTokenOf } from "../../openbao/keys/keySecret";
import { dataPath } from "../../config/dataPath";
import { readTokenFile } from "../../openbao/keys/tokenFile";
import type { OpenBao } from "../../openbao/openBaoClient";
import { known, notKnown, observe, valueOr, type Observed } from "./observed";
import { nodeStatus, tokenView, type NodeStatus } from "./readOpenBao";
import type { PodView } from "../../cluster/readWorkload";
import type { Reader } from "./reader";

/** Asks every running pod by name, never through a Service (I3); the token stays in memory. */
export function readServers(
  reader: Reader,
  pods: Promise<Observed<readonly PodView[]>>,
  secretObject: Promise<Observed<KubeObject | undefined>>,
  openBao: (pod: string) => OpenBao,
) {
  const servers = pods.then((seen) => readEach(reader, valueOr(seen, []), openBao));
  const active = activeWithToken(reader, servers, secretObject, openBao);
  const ask = async <T>(what: string, read: (bao: OpenBao, token: string) => Promise<T>) => {
    const seen = await active;
    return seen.known ? observe(what, reader.timeoutMs, () => read(seen.value.bao, seen.value.token)) : seen;
  };
  const { harden } = reader.config;
  const mindsLeases = harden?.rootToken !== undefined && harden.rootLeases === undefined;
  return {
    servers,
    token: ask("what the token shows", (bao, token) =>
      tokenView(bao, token, Math.floor(reader.timeoutMs / 2), dataPath(reader.config).finalSnapshot),
    ),
    leasingMounts: mindsLeases ? ask("the leases", leasingMounts) : Promise.resolve(known(undefined)),
  };
}

export async function readEach(reader: Reader, pods: readonly PodView[], openBao: (pod: string) => OpenBao) {
  const entries = pods.map(async (pod) => {
    const status =
      pod.phase === "Running" && !pod.terminating
        ? await observe(pod.name, reader.timeoutMs, () => nodeStatus(openBao(pod.name), reader.timeoutMs))
        : notKnown(`pod ${pod.name} is not running (${pod.terminating ? "terminating" : pod.phase})`);
    return [pod.name, status] as const;
  });
  return Object.fromEntries(await Promise.all(entries)) as Record<string, Observed<NodeStatus>>;
}

/** The token of the config's file, in memory, or why there is none; undefined where the config names no file. */
export function tokenInFile({
  tokenFile,
}: Reader["config"]): { readonly text: string } | { readonly fault: string } | undefined {
  if (tokenFile === undefined) return undefined;
  try {
    return { text: readTokenFile(tokenFile) };
  } catch (error) {
    if (error instanceof NoKey) return { fault: error.message };
    throw error;
  }
}

async function activeWithToken(
  reader: Reader,
  servers: Promise<Record<string, Observed<NodeStatus>>>,
  secretObject: Promise<Observed<KubeObject | undefined>>,
  openBao: (pod: string) => OpenBao,
): Promise<Observed<{ readonly bao: OpenBao; readonly token: string }>> {
  const own = tokenInFile(reader.config);
  const secret = await secretObject;
  if (own === undefined && !secret.known) return notKnown(`the key Secret is not known (${secret.why})`);
  if (own !== undefined && "fault" in own) return notKnown(own.fault);
  const token = own?.text ?? ifThere(() => rootTokenOf(reader.config.keySecret, valueOr(secret, undefined)));
  if (token === undefined) return notKnown("the key Secret holds no usable token");
  const active = Object.entries(await servers).find(
    ([, status]) => status.known && status.value.health === 200,
  );
  if (active === undefined) return notKnown("no active OpenBao answered");
  return known({ bao: openBao(active[0]), token });
}
