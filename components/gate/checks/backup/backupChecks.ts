import { describeExpectedOutage, expectedOutageSeconds, measuredStore } from "../../../run/expectedOutage.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  type Check,
  type Judgement,
} from "../check.ts";
import { judgeAge } from "./judgeAge.ts";
import { valueOr } from "../../read/observed.ts";
import { clean } from "../../../text/text.ts";
import { FINAL_SNAPSHOT } from "../../../jobs/stepJobs.ts";
import type { ClosedNamespace } from "../../../openbao/namespaces.ts";
import { server0, hasLeftOldStore } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { bao, docsPath, removeConfig } from "../../../config/commands.ts";
import { waive } from "../../waivers.ts";
import { startDelays } from "../../derived/startDelays.ts";
import { recordsOf } from "../../../cluster/stepRecords.ts";

/** Maximum age of the copy that stage backup made. An older copy lacks more than two days of writes. */
const COPY_HOURS = 48;
/** The longest expected outage that causes no warning. A store of 100,000 keys takes about this long. */
const OUTAGE_SECONDS = 90;

/**
 * Checks that the data and the unseal key have usable backups in case the migration fails. They rely on what
 * was actually stored, never on a Job's status.
 */
export const backupChecks: readonly Check[] = [
  // See devantler-tech/platform#1983, devantler-tech/platform#2017; adfinis/vault-raft-backup-agent#34.
  {
    id: "snapshot-jobs",
    stage: "backup",
    hazard: {
      ids: ["H2", "I24"],
      loss: "you may rely on a snapshot Job that reports success but has saved nothing",
    },
    severity: "warn",
    waivable: true,
    examines: "Jobs and CronJobs in the namespace that take Raft snapshots, and the server's storage type",
    judge: (state) => {
      const expected = "no Job that takes Raft snapshots, because only Raft supports them";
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
      "After stage verify, run each of them once, and check that it has stored a snapshot. Until then, your backup is the copy that stage backup makes.",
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
    examines: "OpenBao's namespaces: whether each is locked or sealed",
    judge: (state) => {
      const expected = "no locked or sealed OpenBao namespace";
      // On the old storage, check namespace-seals reports the namespaces that have a seal of their own.
      const blockingStates = state.method.copiesEntries ? ["lock"] : ["lock", "sealed"];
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
      loss: "the trial migration cannot unseal such a namespace, so nothing proves that it opens on Raft. OpenBao 2.6.2 panics there, and loses the namespace's mounts",
    },
    severity: "block",
    waivable: false,
    examines: "OpenBao's namespaces: whether one has a seal of its own",
    judge: (state) =>
      state.method.copiesEntries
        ? judgeNamespaces(state, "no OpenBao namespace with a seal of its own", ({ by }) => by !== "lock")
        : notApplicable("this migration method does not copy the store"),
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
    examines: "whether the StatefulSet has the containers that the config key trial.containers names",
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
    stage: "cutover",
    hazard: {
      ids: ["F99"],
      loss: "the final snapshot is taken from a temporary copy of the server, which runs for a few seconds with all secrets engines and leases. That copy may rotate a password or revoke a lease in a real database or cloud, without the old or the new store recording it",
    },
    severity: "block",
    waivable: true,
    examines:
      "the mount types in every OpenBao namespace, if the final snapshot is taken from a temporary copy of the server",
    judge: (state) => {
      const expected = "no mount that changes external systems on its own";
      if (!state.method.finalSnapshot)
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
    remedy: (config, now) => [
      `Apply a NetworkPolicy with policyTypes [Egress] to the pods with the label app=${FINAL_SNAPSHOT}. Allow only your service mesh, the seal and audit devices on the network. Or choose a time at which no static role is due for rotation. Then waive this check:`,
      waive("snapshot-copy-acts", "The copy cannot change an external system", config, now),
    ],
  },
  {
    id: "copy-fresh",
    stage: "cutover",
    hazard: { ids: ["F30"], loss: "the backup copy lacks everything that was written after it was made" },
    severity: "warn",
    waivable: true,
    examines: "the age and size of the backup copy, as step file-copy recorded them in the journal",
    judge: (state) => {
      const expected = `a backup copy that is not empty and at most ${COPY_HOURS} hours old`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      return judgeObserved(state.journal, expected, (entries) => {
        const copy = recordsOf(entries).step("file-copy").result;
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
    examines:
      "the times of the trial migration, the server's CPU limit, the time that its init containers took, and the sleeps of its postStart hook",
    judge: (state) => {
      const expected = `an outage of at most ${OUTAGE_SECONDS} s`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      if (!state.method.copiesEntries)
        return notApplicable("the outage is only estimated for a migration that copies the old store");
      return judgeObserved(state.journal, expected, (entries) => {
        const store = measuredStore(recordsOf(entries));
        if (store === undefined) return notApplicable("stage backup has not counted the entries yet");
        const delays = startDelays(state);
        const seconds = expectedOutageSeconds(store, delays);
        const found = `an outage of ${describeExpectedOutage(store, delays)} for ${store.entries} entries`;
        return seconds <= OUTAGE_SECONDS ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: `Choose a quiet hour, and inform the owners of the clients: reads fail for the same time. To shorten the outage, see ${docsPath("performance.md#how-to-make-it-shorter")}.`,
  },
  // See devantler-tech/platform#1979.
  {
    id: "key-copies",
    stage: "cutover",
    hazard: {
      ids: ["H6", "I49"],
      loss: "if you ever restore the key Secret from Git, its key may not unseal the store",
    },
    severity: "warn",
    waivable: true,
    examines:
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
  // See devantler-tech/platform#1979.
  {
    id: "key-copies-generation",
    stage: "cutover",
    hazard: {
      ids: ["H6", "I49"],
      loss: "a deploy tool, or a person who restores from Git, may overwrite the correct keys with the keys of another store",
    },
    severity: "block",
    waivable: true,
    examines: "unencrypted Secrets in the Git checkout that have the key Secret's name",
    judge: (state) => {
      const expected = "no copy in Git whose key differs from the Secret in the cluster";
      if (state.method.makesNewKeys) return notApplicable("this migration method creates new keys");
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
