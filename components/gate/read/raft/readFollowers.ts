import type { V1StatefulSet } from "@kubernetes/client-node";
import { at, listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { readPodProxy, type ProxyVariables } from "../../../cluster/podProxy.ts";
import { statefulSetView } from "../../../cluster/readWorkload.ts";
import { clean } from "../../../text/text.ts";
import type { Reader } from "../reader.ts";
import { known, valueOr, type Observed } from "../observed.ts";
import {
  freeVolumeView,
  isMadeByHand,
  type FreeVolume,
  type StorageClassView,
} from "../storage/readStorage.ts";
import { FIRST_ONLY } from "../workloads/followerScripts.ts";
import { dataIn, readScripts, type ReadData } from "../workloads/readScripts.ts";
import { initialises, UNSEAL_CALL } from "../workloads/scriptActions.ts";
import { readHooks, readLeaderOnlyProbes, type LeaderOnlyProbe, type StartHook } from "./readHandlers.ts";

/**
 * Facts about a command, hook, sidecar or init container in a server's pod. The script's text is not kept,
 * because it may contain a key.
 */
export interface StartScript {
  /** A description for messages, such as "the postStart hook". */
  readonly what: string;
  readonly initialises: boolean;
  /**
   * The file from which the script seems to read the unseal key, if that file is on a volume that is separate
   * for each server.
   */
  readonly ownKeyFile?: string;
}

/**
 * The scripts (commands, hooks, sidecars and init containers), the probes and the HTTP proxy environment
 * variables with which a new OpenBao pod starts.
 */
export interface FollowerStart {
  readonly scripts: readonly StartScript[];
  readonly hooks: readonly StartHook[];
  readonly leaderOnlyProbes: readonly LeaderOnlyProbe[];
  readonly proxy: ProxyVariables;
}

/**
 * Reads the facts that matter only for additional servers: their start scripts, and the free
 * PersistentVolumes.
 */
export function readFollowers(
  reader: Reader,
  set: Promise<Observed<KubeObject | undefined>>,
  storageClasses: Promise<Observed<readonly StorageClassView[]>>,
) {
  const { namespace } = reader.config;
  const followerStart = set.then((seen) => {
    if (!seen.known) return seen;
    return reader.read(
      "the start scripts and the HTTP proxy variables of the OpenBao pod",
      async (kube): Promise<FollowerStart> => {
        const object = (seen.value ?? {}) as V1StatefulSet;
        const [pod, read] = [object.spec?.template.spec, dataReader(kube, namespace)];
        const [scripts, hooks, leaderOnlyProbes, proxy] = await Promise.all([
          readStartScripts(object, read),
          readHooks(pod, read),
          readLeaderOnlyProbes(pod, read),
          readPodProxy(kube, namespace, object),
        ]);
        return { scripts, hooks, leaderOnlyProbes, proxy };
      },
    );
  });
  const freeVolumes = Promise.all([set, storageClasses]).then(
    ([seen, classes]): Promise<Observed<readonly FreeVolume[]>> | Observed<readonly FreeVolume[]> => {
      const { claimTemplates } = statefulSetView(valueOr(seen, undefined));
      // PersistentVolumes are listed only if they are provisioned by hand. That is rare, and a cluster may
      // have thousands of volumes.
      if (!classes.known || !claimTemplates.some((one) => isMadeByHand(one, classes.value))) return known([]);
      return reader.read("the free PersistentVolumes", async (kube) =>
        (await kube.list<KubeObject>("/api/v1/persistentvolumes")).flatMap(
          (one) => freeVolumeView(one, namespace) ?? [],
        ),
      );
    },
  );
  return { followerStart, freeVolumes };
}

/** Returns a reader that asks for each ConfigMap or Secret only once. */
function dataReader(kube: KubeReader, namespace: string): ReadData {
  const answers = new Map<string, Promise<unknown>>();
  return async (kind, name) => {
    const path = `/api/v1/namespaces/${namespace}/${kind}/${name}`;
    if (!answers.has(path)) answers.set(path, kube.find(path));
    return dataIn(kind, await answers.get(path));
  };
}

async function readStartScripts(set: V1StatefulSet, read: ReadData): Promise<StartScript[]> {
  const pod = set.spec?.template.spec;
  const ownVolumes = [
    ...listAt(set, "spec", "volumeClaimTemplates").map(nameOf),
    ...listAt(pod, "volumes").flatMap((one) =>
      at(one, "hostPath") === undefined ? [] : (textAt(one, "name") ?? []),
    ),
  ];
  const scripts = await readScripts(pod, read);
  return scripts.map((script) => ({
    what: script.what,
    initialises: initialises(script) && !FIRST_ONLY.test(script.text),
    ...keyFileOf(script.text, script.container, ownVolumes),
  }));
}

function keyFileOf(
  text: string,
  container: unknown,
  volumes: readonly string[],
): Pick<StartScript, "ownKeyFile"> {
  if (!UNSEAL_CALL.test(text)) return {};
  const folders = listAt(container, "volumeMounts")
    .filter((mount) => volumes.includes(textAt(mount, "name") ?? ""))
    .map((mount) => (textAt(mount, "mountPath") ?? "").replace(/\/*$/, "/"));
  // A path after ">" is an output file, such as the hook's log, so it cannot be the key file.
  const read = text.replace(/>\s*\S+/g, "").match(/\/[\w./-]+/g) ?? [];
  const file = read.find(
    (path) => folders.some((folder) => `${path}/`.startsWith(folder)) && !path.endsWith(".log"),
  );
  return file === undefined ? {} : { ownKeyFile: clean(file) };
}
