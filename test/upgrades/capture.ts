// Reads what a release has left at one point of its migration.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { nameOf } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { PROJECT } from "../../components/config/configSchema.ts";
import { sealStatusIfUp } from "../../components/openbao/openBaoStatus.ts";
import { volumeFolder } from "../../rehearsal/cluster/claimVolume.ts";
import { serverLog, withServer } from "../../rehearsal/cluster/servers.ts";
import { dataClaim, PLATFORM_NAMES, PODS } from "../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { listIfKnown } from "../../rehearsal/objects/requests.ts";
import { readSourceRootToken } from "../../rehearsal/source/tokens.ts";
import type { Point, RecordedPoint, RecordedServer, StackResource } from "./record.ts";
import type { ReleasedMigration } from "./releasedMigration.ts";
import { readVolume } from "./volumeFiles.ts";

const IN_NAMESPACE = {
  "/api/v1": "configmaps secrets pods services persistentvolumeclaims serviceaccounts",
  "/apis/apps/v1": "statefulsets controllerrevisions",
  "/apis/batch/v1": "jobs",
  "/apis/coordination.k8s.io/v1": "leases",
  "/apis/discovery.k8s.io/v1": "endpointslices",
  "/apis/helm.toolkit.fluxcd.io/v2": "helmreleases",
  "/apis/monitoring.coreos.com/v1": "prometheusrules",
  "/apis/networking.k8s.io/v1": "networkpolicies ingresses",
  "/apis/policy/v1": "poddisruptionbudgets",
  "/apis/rbac.authorization.k8s.io/v1": "roles rolebindings",
  "/apis/source.toolkit.fluxcd.io/v1": "helmrepositories",
};
const COLLECTIONS = [
  ...["namespaces", "nodes", "persistentvolumes"].map((plural) => `/api/v1/${plural}`),
  "/apis/storage.k8s.io/v1/storageclasses",
  ...Object.entries(IN_NAMESPACE).flatMap(([group, plurals]) =>
    plurals.split(" ").map((plural) => `${group}/namespaces/${SOURCE_NAMESPACE}/${plural}`),
  ),
];
const SERVER_PATHS = [
  "seal-status",
  "health",
  "leader",
  "storage/raft/configuration",
  "storage/raft/autopilot/state",
].map((path) => `/v1/sys/${path}`);

export async function capture(migration: ReleasedMigration, point: Point): Promise<RecordedPoint> {
  const { kube, runDir, checkout, stack } = migration;
  const objects = await readObjects(kube);
  const isRunning = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods/${PODS[0]}` in objects;
  const file = readFileSync(join(stack.workspace, "Pulumi.dev.yaml"), "utf8");
  return {
    point,
    time: new Date().toISOString(),
    config: (parse(file) as Pick<RecordedPoint, "config">).config,
    stack: readStack(runDir),
    objects,
    servers: await readServers(kube),
    repository: execFileSync("git", ["bundle", "create", "--quiet", "-", "--all"], {
      cwd: checkout,
      encoding: "base64",
    }),
    volume: readVolume(
      await volumeFolder(kube, dataClaim(PLATFORM_NAMES)),
      isRunning ? "marker files" : "all files",
    ),
  };
}

async function readObjects(kube: KubeClient): Promise<RecordedPoint["objects"]> {
  const objects: Record<string, KubeObject> = {};
  for (const collection of COLLECTIONS)
    for (const object of await listIfKnown(kube, collection))
      objects[`${collection}/${nameOf(object)}`] = object;
  return objects;
}

function readStack(runDir: string): StackResource[] {
  const text = readFileSync(join(runDir, "state/.pulumi/stacks", PROJECT, "dev.json"), "utf8");
  const { checkpoint } = JSON.parse(text) as { checkpoint: { latest: { resources: StackResource[] } } };
  return checkpoint.latest.resources.map(({ urn, type, inputs }) => ({
    urn,
    type,
    ...(inputs && { inputs }),
  }));
}

async function readServers(kube: KubeClient): Promise<RecordedPoint["servers"]> {
  const token = await readSourceRootToken(kube);
  const servers: Record<string, RecordedServer> = {};
  for (const pod of PODS)
    await withServer(
      kube,
      { names: PLATFORM_NAMES },
      async (bao) => {
        if ((await sealStatusIfUp(bao)) === undefined) return;
        const replies: Record<string, RecordedServer["replies"][string]> = {};
        for (const path of SERVER_PATHS) {
          const { status, body } = await bao.request("GET", path, { token });
          replies[path] = { status, body };
        }
        servers[pod] = { replies, log: await serverLog(kube, SOURCE_NAMESPACE, pod) };
      },
      pod,
    );
  return servers;
}
