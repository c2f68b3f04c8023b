import { removeConfig, setConfig } from "../../../config/commands.ts";
import { valueOr } from "../../read/observed.ts";
import { MOVER } from "../../../server/storePlace.ts";
import { hasValuesAheadOfStop, isPastOldServer, server0, willStopServer } from "../../derived/progress.ts";
import { fail, failIfAny, notApplicable, pass, judgeObserved, type Check } from "../check.ts";
import { haSteps, storeSteps } from "./storeRemedies.ts";
import { applyValues, CHECK_RAFT_CONTENT, DO_NOT_RESTART, keepsStorage } from "../shared/remedyParts.ts";
import { isStandalone } from "../../derived/raftSource.ts";
import { isAtLeast } from "../../../text/version.ts";
import { VALUES } from "../../../chart/values.ts";
import { sourceKind } from "../../../sources/sourceKinds.ts";

const NAMES_OF_RAFT = /^(?:raft|vault\.db|node-id|\.openbao-raft-migration)(?:\/|$)/;
const IN_MEMORY =
  "DO NOT RESTART THE SERVER: the store would be lost, and no tool can copy it. Install a server with a volume, and copy your secrets to it through the API.";
const BEGUN = "the cutover has stopped the old server";

/** Checks where the store is located, and which other pods can access its files. */
export const storeLocationChecks: readonly Check[] = [
  // See openbao-helm _helpers.tpl, openbao.volumeclaims; openbao physical/raft/fsm.go.
  {
    id: "store-place",
    // This check applies to every stage, not only to stage backup: its remedy restarts the server, so the
    // first preview should report the problem.
    stage: "every",
    hazard: {
      ids: ["I17", "I18"],
      loss: "the migration does not find the store, or the additional servers have no volume for their own stores",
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
    examines: "the path in the storage block, compared with the volume mounts of the server's container",
    judge: (state, config) => {
      const { release, replicas } = config;
      const claim = `data-${release}-0`;
      const expected = `the store on the claim ${claim}, which the chart creates, and at its top unless it is PebbleDB`;
      const place = valueOr(state.storePlace, undefined);
      if (isPastOldServer(state)) return notApplicable(BEGUN);
      if (place === undefined) return notApplicable("the server config names no folder for the store");
      const { path, on, words: volumeDescription, folder } = place;
      // With the migration method "none", which keeps the existing Raft store, no Job reads the store, so it
      // may stay in a subfolder. But only OpenBao 2.7 and later create that folder on a follower's empty volume.
      const createsFolder = isAtLeast(server0(state)?.seal.version ?? "", "2.7");
      // The Jobs find a database in any folder whose name Raft's files do not need.
      const isDatabase = sourceKind(valueOr(state.renderedStorage, undefined))?.isDatabase === true;
      const mayStay = isDatabase
        ? !NAMES_OF_RAFT.test(folder)
        : state.method.keepsStore && (replicas === 1 || place.isPrepared || createsFolder);
      if (isDatabase && path.endsWith("/:memory:"))
        return fail("the store is only in the server's memory", expected, IN_MEMORY);
      if (on === "data" && !place.isOwn && (folder === "" || mayStay)) {
        if (!place.hasMover) return pass(path, expected);
        const remedy = [
          `Once the server has started with it and serves your secrets, remove ${MOVER} from ${VALUES.extraInitContainers}.`,
          applyValues(config),
        ];
        return fail(
          `the init container ${MOVER} is still there, and would run on each new server`,
          expected,
          remedy,
        );
      }
      const image = valueOr(state.statefulSet, undefined)?.image ?? "";
      const found = `the store ${path} is ${folder === "" ? "on" : `in the folder "${folder}" of`} ${volumeDescription}${place.isOwn ? `, which ${VALUES.volumes} names` : ""}`;
      const goal = {
        data: `Move the store to the top of the claim ${claim}, where the chart expects it. The server has to restart for that.`,
        other: `Copy the store to the claim ${claim}, and leave ${volumeDescription} as it is. The server has to restart for that.`,
        pod: `DO NOT RESTART THE SERVER YET: the store would be lost. Copy it to the claim ${claim}.`,
      }[on];
      const steps = keepsStorage(state) ? storeSteps(place, config, image) : [DO_NOT_RESTART];
      const backups =
        on === "other"
          ? `From then on, ${volumeDescription} no longer gets any writes. Point every tool that backs it up at the claim ${claim}, or its backups will be out of date without any error.`
          : `The store's files then have a new location. Update every tool that backs them up to use the top of the claim ${claim}.`;
      return fail(found, expected, [goal, ...steps, backups]);
    },
    remedy: `Move the store to the top of the chart's data volume, and point your backup tools at the new location. The finding has the steps. Do not just enable ${VALUES.dataStorage} or change the path: the server would start empty.`,
  },
  // See openbao-helm _helpers.tpl, openbao.mode.
  {
    id: "standalone-on-raft",
    stage: "every",
    hazard: {
      ids: ["I4", "I35"],
      loss: "in standalone mode the chart runs only one server, so no follower can be added",
    },
    severity: "block",
    waivable: false,
    explains: [
      "values-match-store",
      "carry-fits-storage",
      "server-config",
      "raft-join",
      "move-journalled",
      // With the default migration method, the following checks mistake a server on Raft for one that was already
      // migrated.
      "one-disruption-budget",
      "plaintext-listener",
      "weak-seal",
    ],
    examines: "the storage block of a release in standalone mode",
    judge: (state, config) => {
      const expected = "the migration method none for a Raft node in standalone mode";
      const lacks = valueOr(state.serverConfig, undefined)?.raftLacks;
      if (isPastOldServer(state)) return notApplicable(BEGUN);
      if (state.method.keepsStore) return notApplicable("this program switches the mode itself");
      if (lacks === undefined || hasValuesAheadOfStop(state) || !isStandalone(state, config))
        return pass("the mode fits the storage block", expected);
      return fail(`${VALUES.standaloneConfig} has storage "raft"`, expected, [
        CHECK_RAFT_CONTENT,
        "The data is on Raft already. To keep the store, save a snapshot, and only add nodes:",
        ...(state.method.startsEmpty ? (["reseed", "snapshot"] as const) : [])
          .filter((key) => config[key] !== undefined)
          .map(removeConfig),
        setConfig({ carry: "none", "snapshot.file": "raft.snap" }),
        ...(state.method.startsEmpty
          ? [`The migration method ${config.carry} needs HA mode first.`, ...haSteps(lacks, config, state)]
          : []),
      ]);
    },
    remedy: "Set the config key carry to none. The cutover then switches the mode itself.",
  },
  {
    id: "volume-writers",
    stage: "cutover",
    hazard: {
      ids: ["F22"],
      loss: "another pod that mounts the data volume could write to the store while it is being copied, and nothing would verify those writes",
    },
    severity: "block",
    waivable: false,
    examines: "pods that can write to the claim data-<release>-0, other than the server's and those of Jobs",
    judge: (state, { release }) => {
      const expected = `no other pod that can write to claim data-${release}-0`;
      if (!willStopServer(state))
        return notApplicable("the server will not be stopped, or the step that stops it checks this itself");
      return judgeObserved(state.volumeUsers, expected, ({ writingPods }) =>
        failIfAny(
          writingPods.map((name) => `pod ${name}`),
          "none",
          expected,
        ),
      );
    },
    remedy:
      "Stop that pod, for example by scaling its Deployment to 0. Or let it mount the claim with readOnly: true.",
  },
];
