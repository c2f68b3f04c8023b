import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { readKeySecret } from "../../components/openbao/keys/keySecret.ts";
import { health, sealStatusIfUp, unseal } from "../../components/openbao/openBaoStatus.ts";
import { raftConfig } from "../../components/openbao/config/raftConfig.ts";
import { buildJob, removeJob } from "../../components/jobs/nodeJob.ts";
import { until } from "../../components/run/until.ts";
import { KEY_SECRET } from "../objects/names.ts";
import { SOURCE_NAMESPACE as NS } from "../objects/namespaces.ts";
import { openBaoInPod } from "../cluster/servers.ts";
import { scale } from "../../components/server/podControl.ts";

const RELEASE = "openbao";
const POD = "openbao-0";
const PODS = `/api/v1/namespaces/${NS}/pods`;
const JOBS = `/apis/batch/v1/namespaces/${NS}/jobs`;
const CONFIG = `/api/v1/namespaces/${NS}/configmaps/openbao-config`;
const CONFIG_KEY = "extraconfig-from-values.hcl";
const HELM_RELEASE = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${NS}/helmreleases/${RELEASE}`;
const TIMEOUT_SECONDS = 600;

type ConfigMap = KubeObject & { data?: Record<string, string> };
type Pod = V1Pod & KubeObject;

/** The measurements of a manual migration. */
export interface ManualMigration {
  readonly copied: number;
  /** Duration of the data copy, in whole seconds. */
  readonly copySeconds: number;
  /**
   * `fromMs` is when the scale to 0 was requested, and `toMs` is when the server was active on Raft. Both are
   * milliseconds since the epoch.
   */
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Migrates as a manual runbook would: scale to 0, run `bao operator migrate` with its defaults, start, and
 * unseal. Afterwards it returns the volume to the old store, so that the program's own cutover is measured on
 * the same data.
 * @param settle called while the server is active on Raft, before the return to the old store
 */
export async function migrateByHand(kube: KubeClient, settle: () => Promise<void>): Promise<ManualMigration> {
  await kube.mergePatch(HELM_RELEASE, { spec: { suspend: true } });
  const before = await readServerConfig(kube);
  const target = raftConfig(before, {
    namespace: NS,
    release: RELEASE,
    replicas: 3,
    dataPath: "/openbao/data",
  });
  const text = String(target).replace(/storage "raft" \{/, `$&\n  node_id = "${POD}"`);

  const fromMs = Date.now();
  await stopServer(kube);
  const facts = await runBenchJob(kube, "handMove.sh");
  await startServer(kube, text);
  const toMs = Date.now();
  await settle();

  await returnToOldStore(kube, before);
  await kube.mergePatch(HELM_RELEASE, { spec: { suspend: false } });
  return { copied: Number(facts["copied"]), copySeconds: Number(facts["copySeconds"]), fromMs, toMs };
}

/** Deletes the Raft store, and starts the server on the old store with the server config `config`. */
export async function returnToOldStore(kube: KubeClient, config: string): Promise<void> {
  await stopServer(kube);
  await runBenchJob(kube, "rollback.sh");
  await startServer(kube, config);
}

export async function readServerConfig(kube: KubeClient): Promise<string> {
  return (await kube.get<ConfigMap>(CONFIG)).data?.[CONFIG_KEY] ?? "";
}

/** Writes the server config to its ConfigMap. The server reads the new config at its next start. */
export async function writeServerConfig(kube: KubeClient, config: string): Promise<void> {
  await kube.mergePatch(CONFIG, { data: { [CONFIG_KEY]: config } });
}

async function stopServer(kube: KubeClient): Promise<void> {
  await scale(kube, NS, RELEASE, 0);
  await kube.waitFor<Pod>(PODS, POD, (pod) => pod === undefined, {
    what: `pod ${POD} to be gone`,
    timeoutSeconds: TIMEOUT_SECONDS,
  });
}

async function startServer(kube: KubeClient, config: string): Promise<void> {
  await writeServerConfig(kube, config);
  await scale(kube, NS, RELEASE, 1);
  await kube.waitFor<Pod>(PODS, POD, (pod) => pod?.spec?.nodeName !== undefined, {
    what: `pod ${POD} to be placed`,
    timeoutSeconds: TIMEOUT_SECONDS,
  });
  const { unsealKey } = await readKeySecret(kube, NS, KEY_SECRET);
  const bao = openBaoInPod(kube, { namespace: NS, release: RELEASE }, POD);
  try {
    await until(`${POD} to be active`, TIMEOUT_SECONDS, async () => {
      // The postStart hook may unseal the server first, so ignore a failed unseal request and check the
      // server's health.
      if ((await sealStatusIfUp(bao))?.sealed === true) await unseal(bao, unsealKey).catch(() => undefined);
      const code = await health(bao);
      return code === 200 ? { value: true } : { seen: `sys/health ${code}` };
    });
  } finally {
    bao.close();
  }
}

/**
 * Runs a script from this folder in a Job that mounts the data volume, and returns the JSON of its
 * termination log.
 * @throws Error if the script does not exit with 0
 */
async function runBenchJob(kube: KubeClient, script: string): Promise<Readonly<Record<string, unknown>>> {
  const name = `openbao-bench-${script.replace(/\.sh$/, "").toLowerCase()}`;
  const set = await kube.get<V1StatefulSet>(`/apis/apps/v1/namespaces/${NS}/statefulsets/${RELEASE}`);
  const files = { [script]: readFileSync(join(import.meta.dirname, script), "utf8") };
  await removeJob(kube, NS, name);
  await kube.create(
    JOBS,
    buildJob(set, { name, script, files, timeoutSeconds: TIMEOUT_SECONDS }) as KubeObject,
  );
  const ended = (pod: Pod) => ["Succeeded", "Failed"].includes(pod.status?.phase ?? "");
  const pod = await until<Pod>(`Job ${name} to end`, TIMEOUT_SECONDS, async () => {
    const [one] = await kube.list<Pod>(PODS, { labelSelector: `app=${name}` });
    return one !== undefined && ended(one) ? { value: one } : { seen: one?.status?.phase ?? "no pod" };
  });
  const state = pod.status?.containerStatuses?.[0]?.state?.terminated;
  if (state?.exitCode !== 0) throw new Error(`Job ${name} ended with exit code ${state?.exitCode}`);
  return JSON.parse(state.message ?? "{}") as Record<string, unknown>;
}
