import type { MigrationConfig } from "../../config/configSchema";
import { deliveryOf } from "../../release/deliveryOf";
import { valueOr } from "../read/observed";
import { MOVER } from "../read/readDataVolume";
import type { ClusterState } from "../read/clusterState";
import { hasMoved, moveHasBegun } from "../progress";
import { fail, problems, notApplicable, pass, seen, type Check } from "./check";
import { haSteps, storeSteps } from "./storeRemedies";

const BEGUN = "the move has begun";

/** Where the store lies, and who else has its files. */
export const storeChecks: readonly Check[] = [
  {
    id: "store-place",
    // Not "backup": the remedy restarts the server, and the first preview should say so.
    stage: "every",
    hazard: {
      ids: ["F37", "I18"],
      loss: "the move does not find the store, or each further server has no place for its own",
    },
    severity: "block",
    waivable: false,
    explains: [
      "data-claim-bound",
      "immutable-fields",
      "reclaim-policy",
      "shared-claims",
      "files-on-volume",
      "volume-users",
    ],
    observe: "path of the storage block, against the mounts of the server's container",
    judge: (snapshot, { namespace, release, replicas }) => {
      const claim = `data-${release}-0`;
      const expected = `the store at the top of claim ${claim}, which the chart makes`;
      const place = valueOr(snapshot.storePlace, undefined);
      if (moveHasBegun(snapshot)) return notApplicable(BEGUN);
      if (place === undefined) return notApplicable("the server config names no folder for the store");
      const { path, on, words, folder } = place;
      // No Job reads a store that stays, but Raft makes no folder on a follower's empty volume.
      const mayStay = snapshot.path.keepsStore && (replicas === 1 || place.isPrepared);
      if (on === "data" && !place.isOwn && (folder === "" || mayStay)) {
        if (!place.hasMover) return pass(path, expected);
        const remedy = `once the server has started with it and serves your secrets, take ${MOVER} out of server.extraInitContainers, and apply the values`;
        return fail(
          `the init container ${MOVER} is still there, and would run on each new server`,
          expected,
          remedy,
        );
      }
      const image = valueOr(snapshot.statefulSet, undefined)?.image ?? "";
      const found = `the store ${path} lies ${folder === "" ? "on" : `in the folder "${folder}" of`} ${words}${place.isOwn ? ", which server.volumes names" : ""}`;
      const remedy = {
        data: `have the store at the top of ${claim}, as the chart mounts it. The server has to restart for that:`,
        other: `copy the store to ${claim}; ${words} stays as it is. The server has to restart for that:`,
        pod: `DO NOT RESTART THE SERVER YET: the store would be lost. Copy it to ${claim}:`,
      }[on];
      return { ...fail(found, expected, remedy), steps: storeSteps(place, { namespace, release, image }) };
    },
    remedy:
      "bring the store to the top of the chart's data volume; the finding has the steps, with your names. Do not just enable server.dataStorage or change the path: the server would start empty",
    source: "openbao-helm _helpers.tpl, openbao.volumeclaims; openbao physical/raft/fsm.go",
  },
  {
    id: "standalone-on-raft",
    stage: "every",
    hazard: {
      ids: ["I29", "I30"],
      loss: "in mode standalone the chart runs one server, and no other can join it",
    },
    severity: "block",
    waivable: false,
    explains: [
      "values-match-store",
      "carry-fits-storage",
      "server-config",
      "raft-join",
      "move-journalled",
      // With the default carry these take a server on Raft for one that has moved.
      "one-disruption-budget",
      "plaintext-listener",
      "weak-seal",
    ],
    observe: "the storage block of a release in mode standalone",
    judge: (snapshot, config) => {
      const expected = "mode standalone on file storage, or server.ha.raft.config for a server on Raft";
      const lacks = valueOr(snapshot.serverConfig, undefined)?.raftLacks;
      if (moveHasBegun(snapshot)) return notApplicable(BEGUN);
      if (lacks === undefined || !isStandalone(snapshot, config))
        return pass("the mode fits the storage block", expected);
      const remedy =
        "the data needs no move. Put the release into mode ha with this one node; that takes one restart of the server:";
      return {
        ...fail('server.standalone.config has storage "raft"', expected, remedy),
        steps: haSteps(lacks, config, snapshot.path.fromFileStorage),
      };
    },
    remedy:
      "move the config to server.ha.raft.config, with server.ha.replicas: 1 and retry_join; the finding has the steps, with your names",
    source: "openbao-helm _helpers.tpl, openbao.mode",
  },
  {
    id: "volume-writers",
    stage: "cutover",
    hazard: { ids: ["F22"], loss: "nobody checks what that pod writes to the store while it is moved" },
    severity: "block",
    waivable: false,
    observe: "pods besides the server's and those of Jobs that can write to claim data-<release>-0",
    judge: (snapshot, { release }) => {
      const expected = `no other pod that can write to claim data-${release}-0`;
      if (!isToStop(snapshot)) return notApplicable("the server is not stopped, or step stop looks");
      return seen(snapshot.volumeUsers, expected, (users) =>
        problems(
          users.filter(({ staysWriting }) => staysWriting).map(({ name }) => name),
          "none",
          expected,
        ),
      );
    },
    remedy:
      "stop that pod: scale its Deployment to 0, or delete it. Or let it mount the claim with readOnly: true",
  },
  {
    id: "volume-users",
    stage: "every",
    hazard: {
      ids: ["F30", "I24"],
      loss: "on Raft, a copy of the volume's files is one of open databases, and no backup that you can count on",
    },
    severity: "warn",
    waivable: true,
    observe: "CronJobs, pods and sidecars that mount claim data-<release>-0, or copy from it with kubectl",
    judge: (snapshot, { release }) => {
      const expected = "backups by Raft snapshots, and nothing else on the data volume";
      return seen(snapshot.volumeUsers, expected, (users) => {
        const names = users
          .filter(({ staysWriting }) => !staysWriting || !isToStop(snapshot))
          .map(({ name }) => name);
        return problems(
          names.map((name) => `${name} has the files of volume data-${release}-0`),
          "none",
          expected,
        );
      });
    },
    remedy:
      "if it is a backup, keep it until the cutover. Then replace it by one that runs bao operator raft snapshot save, such as the chart's snapshotAgent. Stage land lets a CronJob run again as it is",
    source: "openbao.org, Storage: backups",
  },
];

/** Of another tool's release only the live objects tell: in mode ha the chart makes these two Services. */
function isStandalone({ release, services }: ClusterState, config: MigrationConfig): boolean {
  if (!deliveryOf(config).asksPeople) return valueOr(release, undefined)?.mode === "standalone";
  const ofHa = [`${config.release}-active`, `${config.release}-standby`];
  return services.known && !services.value.some(({ name }) => ofHa.includes(name));
}

function isToStop(snapshot: ClusterState): boolean {
  return !snapshot.path.keepsStore && !hasMoved(snapshot) && !moveHasBegun(snapshot);
}
