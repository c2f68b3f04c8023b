// Each remedy that prints Helm values to copy, and what those values may affect.
import type { MigrationConfig } from "../../../components/config/configSchema.ts";
import type { Remedy } from "../../../components/config/remedy.ts";
import { clientServices } from "../../../components/gate/availability/clientServices.ts";
import { protectClients } from "../../../components/gate/availability/protectClients.ts";
import { resolveRemedy } from "../../../components/gate/checks/check.ts";
import { checks } from "../../../components/gate/checks/checks.ts";
import { haSteps, storeSteps } from "../../../components/gate/checks/storage/storeRemedies.ts";
import type { ClusterState } from "../../../components/gate/read/clusterState.ts";
import { storePlace } from "../../../components/server/storePlace.ts";
import { HA_MODE, RAFT, type Values } from "./changes.ts";
import { enlargeTemplates } from "../../../components/gate/checks/storage/claimSizeCheck.ts";
import { editsBetween } from "../../../components/release/edits/edit.ts";
import { judgeEdits } from "../../../components/release/edits/lostEdits.ts";
import { fluxRelease } from "../../../components/release/flux/helmRelease.ts";
import { contentOf } from "../../../components/release/record/manifestObjects.ts";
import { keepOldStorage } from "../../../components/gate/diagnosis/keepOldStorage.ts";
import { missingFileRemedy } from "../../../components/server/missingFileRemedy.ts";

export interface PrintedRemedy {
  /** The file that prints the values, relative to components/gate. */
  readonly file: string;
  readonly title: string;
  readonly remedy: (config: MigrationConfig, state: ClusterState, statefulSet: object) => Remedy;
  /** Matches every intended difference. Absent if the values are only the starting point for the user's change. */
  readonly affects?: RegExp;
  /** The values, with dotted names, that cause the finding. */
  readonly given?: Values;
}

function ofCheck(file: string, id: string): PrintedRemedy {
  const check = checks.find((one) => one.id === id)!;
  return {
    file: `checks/${file}`,
    title: id,
    remedy: (config, state) => resolveRemedy(check, config, state.takenAt, state),
  };
}

export const PRINTED: readonly PrintedRemedy[] = [
  {
    file: "../server/missingFileRemedy",
    title: "files-on-volume",
    remedy: (config, _state, set) =>
      missingFileRemedy(config, set, [
        { kind: "log", path: "/trail/a.log" },
        { kind: "log", path: "/openbao/data/trail/a.log" },
        { kind: "plugin", path: "/openbao/data/plugins/shelf" },
        { kind: "file", path: "/openbao/data/ca.pem" },
      ]),
    affects: /^\+.*(?:initContainers|volumes|volumeMounts)\[openbao-(?:folder|plugin|file)-/,
  },
  {
    file: "../release/edits/lostEdits",
    title: "live-edits",
    remedy: (name, _state, set) => {
      const edited = JSON.stringify(set)
        .replace(/openbao\/openbao:[^"]+/, "mirror/openbao:2.6.99")
        .replace(/"timeoutSeconds":\d+/, '"timeoutSeconds":77');
      const edits = editsBetween(JSON.parse(edited) as object, contentOf(set));
      return judgeEdits(edits, { name, release: fluxRelease({}), version: "2.6.99" }, false)!.remedy!;
    },
    affects: /containers\[openbao\]\.(?:image|readinessProbe\.timeoutSeconds)=/,
  },
  {
    ...ofCheck("storage/seLinuxChecks", "selinux-level"),
    affects: /^\+.*spec\.securityContext\.seLinuxOptions\.level=/,
  },
  {
    ...ofCheck("raft/raftStartChecks", "service-account-token"),
    given: { "server.gid": 2000 },
    affects: /\.fsGroup=/,
  },
  { ...ofCheck("raft/leaderAddress", "leader-address"), affects: /env\[BAO_API_ADDR\]/ },
  ofCheck("cluster/admissionChecks", "followers-admitted"),
  {
    ...ofCheck("raft/evictionChecks", "evictable-pods"),
    affects: /^\+.*\/(?:safe-to-evict=false|do-not-disrupt=true)$/,
  },
  {
    ...ofCheck("storage/volumeChecks", "claims-outlive-scaling"),
    affects: /^\+.*\.when(?:Deleted|Scaled)=Retain$/,
  },
  {
    file: "checks/storage/claimSizeCheck",
    title: "follower-claim-size",
    remedy: (config) =>
      enlargeTemplates([{ template: { name: "data", size: "10Gi", accessModes: [] }, size: "20Gi" }], config),
    affects: /volumeClaimTemplates.*requests\.storage=/,
  },
  {
    file: "checks/storage/storeRemedies",
    title: "store-place",
    remedy: (config, _state, set) => storeSteps(storePlace(set, "/store"), config, "openbao"),
    given: {
      "server.dataStorage.enabled": false,
      "server.volumes": [{ name: "store", persistentVolumeClaim: { claimName: "store" } }],
      "server.volumeMounts": [{ name: "store", mountPath: "/store" }],
    },
    affects: /^\+.*(?:initContainers\[move-store\]|volumeClaimTemplates|volumeMounts\[data\])/,
  },
  {
    file: "checks/storage/storeRemedies",
    title: "standalone-on-raft",
    remedy: (config, state) => {
      // The later instructions edit the text of the server config.
      const parts = haSteps({ joins: [], registration: false }, config, state);
      return parts.slice(
        0,
        parts.findIndex((part) => typeof part === "string" && part.startsWith("2. ")),
      );
    },
    affects: HA_MODE,
  },
  {
    file: "diagnosis/keepOldStorage",
    title: "values-match-store",
    remedy: (config) => keepOldStorage({ ...config, delivery: "helm" }),
    given: { ...RAFT, "server.standalone.enabled": false, "server.ha.raft.setNodeId": true },
    affects:
      /^-\.(?:Service\/openbao-(?:active|standby)|PodDisruptionBudget|Role)|^.\.(?:ConfigMap|Ingress.*service\.name)|^-.*env\[BAO_RAFT_NODE_ID\]/,
  },
  {
    file: "availability/protectClients",
    title: "sealed-traffic",
    remedy: (config, state) => protectClients(clientServices(state, config.release)!, state, config, true),
    given: { "server.readinessProbe.path": "/v1/sys/health?standbyok=true&sealedcode=204" },
    affects: /Service\/openbao\.spec\.publishNotReadyAddresses=|readinessProbe\.httpGet\.path=/,
  },
];
