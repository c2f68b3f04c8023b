import { lastDone } from "../../../cluster/journal";
import { describeExpectedOutage, expectedOutageSeconds, measuredStore } from "../../../run/expectedOutage";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  unclear,
  type Check,
  type Judgement,
} from "../check";
import { timeOf } from "../../../cluster/fields";
import { valueOr } from "../../read/observed";
import { amount, clean } from "../../../text/text";
import { FINAL_SNAPSHOT } from "../../../jobs/stepJobs";
import type { ClosedNamespace } from "../../../openbao/namespaces";
import { server0, hasLeftOldStore } from "../../derived/progress";
import type { ClusterState } from "../../read/clusterState";
import { bao, docsPath, kubectl, removeConfig } from "../../../config/commands";
import type { MigrationConfig } from "../../../config/configSchema";
import { waive } from "../../waivers";
import { startDelays } from "../../derived/startDelays";
import type { RemedyPart } from "../../../config/remedy";

const HOUR = 3_600_000;
/** Maximum age of a Velero backup. Two days allow a daily backup to miss one run. */
const VELERO_HOURS = 48;
/** Maximum age of the copy that stage backup made. An older copy lacks more than two days of writes. */
const COPY_HOURS = 48;
/** The longest expected outage that causes no warning. A store of 100,000 keys takes about this long. */
const OUTAGE_SECONDS = 90;

/**
 * Checks that the data and the unseal key have usable backups in case the migration fails. They rely on what
 * was actually stored, never on a Job's status.
 */
export const backupChecks: readonly Check[] = [
  // See github.com/devantler-tech/platform#1983, #2017; vault-raft-backup-agent#34.
  {
    id: "snapshot-jobs",
    stage: "backup",
    hazard: {
      ids: ["H2", "I24"],
      loss: "you may rely on a snapshot Job that reports success but has saved nothing",
    },
    severity: "warn",
    waivable: true,
    observe: "Jobs and CronJobs in the namespace that take Raft snapshots, and the server's storage type",
    judge: (state) => {
      const expected = "no Job that takes Raft snapshots, because file storage does not support them";
      if (hasLeftOldStore(state)) return notApplicable("the data was copied already");
      if (server0(state)?.seal.storageType === "raft") return notApplicable("the store is on Raft");
      return judgeObserved(state.cronJobs, expected, (cronJobs) =>
        judgeObserved(state.jobs, expected, (jobs) =>
          failIfAny(
            [
              ...cronJobs
                .filter((one) => one.takesSnapshots)
                .map(
                  (one) =>
                    `CronJob ${one.name} (${one.lastSuccess === undefined ? "never successful" : `reported success at ${one.lastSuccess}`})`,
                ),
              ...jobs.filter((one) => one.takesSnapshots && !one.ours).map((one) => `Job ${one.name}`),
            ],
            "none",
            expected,
          ),
        ),
      );
    },
    remedy:
      "Do not rely on these Jobs as a backup. Stage backup makes its own copy and verifies its content.",
  },
  {
    id: "namespaces-open",
    stage: "backup",
    hazard: {
      ids: ["F76"],
      loss: "the content of that OpenBao namespace cannot be read, so the program cannot verify that it was migrated",
    },
    severity: "block",
    waivable: true,
    observe: "OpenBao's namespaces: whether each is locked or sealed",
    judge: (state) => {
      const expected = "no locked or sealed OpenBao namespace";
      // On file storage, check namespace-seals reports the namespaces that have a seal of their own.
      const blockingStates = state.path.fromFileStorage ? ["lock"] : ["lock", "sealed"];
      return judgeNamespaces(state, expected, ({ by }) => blockingStates.includes(by));
    },
    remedy: (_config, _now, state) => [
      "Unlock or unseal each of these namespaces, and keep it that way until stage verify is done.",
      ...closedNamespaces(state)
        .filter(({ by }) => by !== "own-seal")
        .map(({ path, by }) => {
          const names = path.split("/").filter((name) => name !== "");
          const parent = names.length > 1 ? [`-namespace=${names.slice(0, -1).join("/")}`] : [];
          return bao("namespace", by === "lock" ? "unlock" : "unseal", ...parent, names.at(-1) ?? path);
        }),
    ],
  },
  {
    id: "namespace-seals",
    stage: "backup",
    hazard: {
      ids: ["F76"],
      loss: "OpenBao 2.6.2 panics when such a namespace is unsealed on Raft after the migration, and the namespace's mounts are lost. The trial migration cannot unseal the namespace to repair that",
    },
    severity: "block",
    waivable: false,
    observe: "OpenBao's namespaces: whether one has a seal of its own",
    judge: (state) =>
      state.path.fromFileStorage
        ? judgeNamespaces(state, "no OpenBao namespace with a seal of its own", ({ by }) => by !== "lock")
        : notApplicable("the store is not on file storage"),
    remedy:
      "Copy the content of that namespace into one without a seal, or export it. Then delete the namespace while it is unsealed, and create it again after the migration.",
  },
  {
    id: "trial-containers",
    stage: "backup",
    hazard: {
      ids: ["F77"],
      loss: "the trial migration runs without a container that the seal or a plugin needs",
    },
    severity: "block",
    waivable: false,
    observe: "whether the StatefulSet has the containers that the config key trial.containers names",
    judge: (state, { trial }) => {
      if (trial === undefined) return notApplicable("the config key trial.containers is not set");
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      const expected = "names of the server's sidecars and init containers";
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, ({ helpers }) =>
        failIfAny(
          trial.containers.filter((name) => !helpers.includes(name)).map((name) => `no container "${name}"`),
          "all named containers exist",
          `${expected} (${helpers.join(", ") || "it has none"})`,
        ),
      );
    },
    remedy: [
      "Correct the names in the config key trial.containers, or remove it so that the program chooses the containers:",
      removeConfig("trial"),
    ],
  },
  {
    id: "snapshot-copy-acts",
    stage: "backup",
    hazard: {
      ids: ["F99"],
      loss: "the final snapshot is taken from a temporary copy of the server, which runs for a few seconds with all secrets engines and leases. That copy may rotate a password or revoke a lease in a real database or cloud, without the old or the new store recording it",
    },
    severity: "warn",
    waivable: true,
    observe:
      "the mount types in every OpenBao namespace, if the final snapshot is taken from a temporary copy of the server",
    judge: (state) => {
      const expected = "no mount that changes external systems on its own";
      if (!state.path.finalSnapshot)
        return notApplicable("this migration method runs no temporary server with all secrets engines");
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      return judgeObserved(state.token, expected, ({ actingMounts }) =>
        judgeObserved(actingMounts, expected, (types) =>
          failIfAny(
            types.map((type) => `a mount of type ${clean(type)}`),
            "none",
            expected,
          ),
        ),
      );
    },
    remedy: `Before stage cutover, apply a NetworkPolicy with policyTypes [Egress] to the pods with the label app=${FINAL_SNAPSHOT}. Allow only your service mesh and audit devices on the network. Or choose a time at which no static role is due for rotation.`,
  },
  {
    id: "copy-fresh",
    stage: "cutover",
    hazard: { ids: ["F30"], loss: "the backup copy lacks everything that was written after it was made" },
    severity: "warn",
    waivable: true,
    observe: "the age and size of the backup copy, as step file-copy recorded them in the journal",
    judge: (state) => {
      const expected = `a backup copy that is not empty and at most ${COPY_HOURS} hours old`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      return judgeObserved(state.journal, expected, (entries) => {
        const copy = lastDone(entries, "file-copy");
        if (copy === undefined) return notApplicable("stage backup has not made the copy yet");
        const { entries: count, bytes } = copy.observed;
        if (!(Number(count) > 0 && Number(bytes) > 0))
          return fail(`${String(count)} entries, ${String(bytes)} bytes`, expected);
        return judgeAge(state, copy.time, COPY_HOURS, `${String(count)} entries`, expected);
      });
    },
    remedy: ({ release }) =>
      `For a newer backup, take a VolumeSnapshot of the PersistentVolumeClaim data-${release}-0. The migration itself always copies the current data.`,
  },
  // See docs/performance.md.
  {
    id: "expected-outage",
    stage: "cutover",
    hazard: {
      ids: ["F75"],
      loss: "OpenBao may be unavailable for longer than the owners of its clients expect",
    },
    severity: "warn",
    waivable: true,
    observe:
      "the times of the trial migration, the server's CPU limit, the time that its init containers took, and the sleeps of its postStart hook",
    judge: (state) => {
      const expected = `an outage of at most ${OUTAGE_SECONDS} s`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      if (!state.path.fromFileStorage)
        return notApplicable("the outage is only estimated for a migration that copies file storage");
      return judgeObserved(state.journal, expected, (entries) => {
        const store = measuredStore(entries);
        if (store === undefined) return notApplicable("stage backup has not counted the entries yet");
        const delays = startDelays(state);
        const seconds = expectedOutageSeconds(store, delays);
        const found = `an outage of ${describeExpectedOutage(store, delays)} for ${store.entries} entries`;
        return seconds <= OUTAGE_SECONDS ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: `Choose a quiet hour, and inform the owners of the clients: reads fail for the same time. To shorten the outage, see ${docsPath("performance.md#how-to-make-it-shorter")}.`,
  },
  // See github.com/devantler-tech/platform#1996.
  {
    id: "velero-readable",
    stage: "cutover",
    hazard: {
      ids: ["I25"],
      loss: "the program cannot check that the Velero backup contains OpenBao's volume",
    },
    severity: "warn",
    waivable: true,
    observe: "Velero's Backups, in every namespace",
    judge: ({ velero }) => {
      const expected = "permission to list Velero's Backups, if Velero is installed";
      if (!velero.known && velero.failure === "forbidden") return fail(velero.why, expected);
      return judgeObserved(velero, expected, (backups) =>
        pass(backups === undefined ? "Velero is not installed" : "the Backups can be listed", expected),
      );
    },
    remedy: [
      "Ask for permission to list Velero's Backups, or have somebody check the newest one. This is the request that failed:",
      kubectl(["get", "backups.velero.io"], "all-namespaces"),
    ],
  },
  // See github.com/devantler-tech/platform#1996, #1979, #2021.
  {
    id: "velero-backup",
    stage: "cutover",
    hazard: {
      ids: ["I25", "F30", "F31"],
      loss: "the only backup outside the volume is incomplete, out of date, or lacks OpenBao's data",
    },
    severity: "block",
    waivable: true,
    observe:
      "the newest Velero Backup of the namespace: its phase, its age, and the volumes that it contains. A volume counts if there is a pod volume backup, a data upload or a VolumeSnapshot for it, or if there are as many snapshots as bound PersistentVolumeClaims",
    judge: (state, config) => {
      const { release } = config;
      const expected = `a Completed Velero backup, at most ${VELERO_HOURS} hours old, with the volume data of ${release}-0`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      // A user with permissions in only one namespace cannot list Backups. Check velero-readable reports
      // that.
      if (!state.velero.known) return notApplicable("Velero's Backups could not be listed");
      if (state.velero.value === undefined) return notApplicable("Velero is not installed");
      const { newest } = state.velero.value;
      if (newest === undefined) return fail("no Velero backup includes this namespace", expected);
      if (newest.phase !== "Completed") return fail(`${newest.name} is ${newest.phase}`, expected);
      if (newest.lostLocation !== undefined)
        return fail(`${newest.name} is stored at ${newest.lostLocation}, which is Unavailable`, expected, [
          "Repair that BackupStorageLocation, or take a backup to one that is Available.",
          ...waiveVelero(config, state.takenAt),
        ]);
      const hasDataVolume = newest.volumes.some((one) =>
        [`${release}-0/data`, `data-${release}-0`].includes(one),
      );
      if (!hasDataVolume && newest.snapshots.completed === 0) {
        return fail(
          `${newest.name} contains ${newest.volumes.join(", ") || "no volume"} of this namespace`,
          expected,
        );
      }
      const age = judgeAge(state, newest.completedAt, VELERO_HOURS, newest.name, expected);
      if (hasDataVolume || age.verdict === "fail") return age;
      const { attempted, completed, errors, claims, own = [], narrowed } = newest.snapshots;
      const found = `${newest.name} contains ${completed} of ${amount(attempted, "volume snapshot")}`;
      if (completed < attempted || errors > 0) return fail(`${found}, ${amount(errors, "error")}`, expected);
      // If there are as many volume snapshots as bound PersistentVolumeClaims, and the Backup's spec excludes
      // nothing, then one of the snapshots is of the server's data volume.
      const taken = own.includes(`data-${release}-0`);
      if (claims !== undefined && taken && completed >= claims && narrowed.length === 0)
        return pass(`${found}, one for each of ${amount(claims, "bound claim")}`, expected);
      const counted =
        claims === undefined ? "claims that could not be counted" : amount(claims, "bound claim");
      const exclusions = narrowed.length === 0 ? "" : `, and its spec has ${narrowed.join(", ")}`;
      return unclear(
        `${found} for ${counted}${exclusions}, so the volume of ${release}-0 may be missing`,
        expected,
      );
    },
    remedy: (config, now) => [
      `Take a Velero backup of the namespace ${config.namespace} with its volumes while the server runs, and read its warnings.`,
      ...waiveVelero(config, now),
    ],
  },
  // See github.com/devantler-tech/platform#1979.
  {
    id: "key-copies",
    stage: "cutover",
    hazard: {
      ids: ["H6", "I49"],
      loss: "if you ever restore the key Secret from Git, its key may not unseal the store",
    },
    severity: "warn",
    waivable: true,
    observe:
      "Secrets in the Git checkout that have the key Secret's name, compared by digest with the Secret in the cluster",
    judge: ({ keyCopies }) => {
      const expected = "every copy in Git contains the same key as the Secret in the cluster";
      return judgeObserved(keyCopies, expected, (copies) => {
        if (copies === undefined) return notApplicable("no checkout is configured");
        const descriptions = {
          differs: "contains a different key",
          "without-key": "contains no key",
          encrypted: "encrypted, so its key cannot be compared",
        };
        return failIfAny(
          copies.flatMap(({ path, state }) => (state === "same" ? [] : [`${path}: ${descriptions[state]}`])),
          copies.length === 0 ? "none in Git" : `${copies.length} equal`,
          expected,
        );
      });
    },
    remedy:
      "Step key-proof of stage backup shows which key unseals the store. Save the other key elsewhere, because another store may need it. Then put the right key into the other copy. An encrypted file is reported even if its key is right. Name it in the config key git.keySecret to have it compared, or compare it yourself with SOPS.",
  },
  // See github.com/devantler-tech/platform#1979.
  {
    id: "key-copies-generation",
    stage: "cutover",
    hazard: {
      ids: ["H6", "I49"],
      loss: "a deploy tool, or a person who restores from Git, may overwrite the correct keys with the keys of another store",
    },
    severity: "block",
    waivable: true,
    observe: "unencrypted Secrets in the Git checkout that have the key Secret's name",
    judge: (state) => {
      const expected = "no copy in Git whose key differs from the Secret in the cluster";
      if (state.path.makesNewKeys) return notApplicable("this migration method creates new keys");
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      // Check key-copies reports copies that are encrypted or could not be read.
      const copies = valueOr(state.keyCopies, undefined);
      if (copies === undefined) return notApplicable("there is no readable Git checkout");
      return failIfAny(
        copies.flatMap(({ path, state: comparison }) =>
          comparison === "differs" ? [`${path}: contains a different key`] : [],
        ),
        "no copy differs",
        expected,
      );
    },
    remedy: (config, now) => [
      "Step key-proof of stage backup shows which key unseals the store. Save the other key elsewhere, because another store may need it. Then put the right key into the other copy, or remove the copy from Git. If it belongs to another environment, waive this check:",
      waive("key-copies-generation", "The copy belongs to another environment", config, now),
    ],
  },
];

function waiveVelero(config: MigrationConfig, now: string): RemedyPart[] {
  return [
    "If you have another backup of the volume, waive this check:",
    waive("velero-backup", "The volume has another backup", config, now),
  ];
}

function closedNamespaces(state: ClusterState | undefined): readonly ClosedNamespace[] {
  const closed = state && valueOr(state.token, undefined)?.closedNamespaces;
  return closed === undefined ? [] : valueOr(closed, []);
}

function judgeNamespaces(
  state: ClusterState,
  expected: string,
  isFault: (namespace: ClosedNamespace) => boolean,
): Judgement {
  if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
  const closed = valueOr(state.token, undefined)?.closedNamespaces;
  // The list can be unknown for two reasons, and neither should fail this check: the token is missing, which
  // another check reports, or there are too many namespaces to list during a preview.
  if (closed?.known !== true)
    return notApplicable("the OpenBao namespaces could not be listed, but stage backup reads each of them");
  const descriptions = {
    lock: "is locked",
    sealed: "has a seal of its own, and is sealed",
    "own-seal": "has a seal of its own",
  };
  const found = closed.value
    .filter(isFault)
    .map(({ path, by }) => `namespace ${clean(path)} ${descriptions[by]}`);
  return failIfAny(found, "none", expected);
}

function judgeAge(
  state: ClusterState,
  time: string,
  hours: number,
  what: string,
  expected: string,
): Judgement {
  const since = timeOf(time);
  if (since === undefined) return fail(`${what} has no timestamp`, expected);
  const age = Math.floor(((timeOf(state.takenAt) ?? 0) - since) / HOUR);
  return age <= hours
    ? pass(`${what}, ${Math.max(0, age)} hours old`, expected)
    : fail(`${what} is ${age} hours old`, expected);
}
