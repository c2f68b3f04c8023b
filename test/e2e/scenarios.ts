// Every migration that the tests run on the throw-away cluster. To run one: npm test -- --only NAME
import type { Stage } from "../../components/config/configSchema.ts";
import { USE_STAND_IN } from "../../rehearsal/argoCd/controller.ts";
import { LIGHT_LOAD } from "../../rehearsal/load/clientLoad.ts";
import { TEST_BUILD_BINARY } from "../../rehearsal/tools/toolList.ts";
import type { Scope } from "../scopes.ts";
import type { Timed } from "../timeBudget.ts";
import type { RehearsedRun } from "../support/onCluster/rehearsedRun.ts";
import { productionStackTests, reportTests, restartTests } from "./journeys/afterRehearsal.ts";
import { mergedByHand, syncedByHand } from "./journeys/argoCdUser.ts";
import { faultCampaign } from "./journeys/faultCampaign.ts";
import { likeProduction } from "./journeys/likeProduction.ts";
import { lostQuorum } from "./journeys/lostQuorum.ts";
import { manual } from "./journeys/manual.ts";
import { copiedPlugin } from "./journeys/plugin.ts";
import { stagingThenProduction } from "./journeys/stagingThenProduction.ts";
import { typicalInstallation } from "./journeys/typical.ts";
import { upgrade, upgradeInRollback } from "./journeys/upgrade.ts";

interface Row extends Timed {
  readonly name: string;
  /** The narrowest scope that runs the row. */
  readonly from: Scope;
  /** The last stage that the set-up affects. The migration ends there. */
  readonly until: Stage;
  /** The row installs something, so it cannot run on the second cluster, which has no network. */
  readonly downloads?: true;
  /** The optional tools that take minutes to compile. They are built before any migration runs, which they would slow down. */
  readonly builds?: readonly string[];
}

/** A rehearsal, watched for leaks from outside. Every claim in its report must hold. */
export interface Rehearsed extends Row {
  /** The options of `npm run rehearse`. The defaults here are 20 secrets, an HTTP probe and no failure of a server. */
  readonly options: string;
  /** Each stage is a command of its own, up to stage land. @default one `pulumi up` runs several stages */
  readonly stageByStage?: true;
  /** @default a client that sends fewer requests than that of a user's rehearsal */
  readonly env?: NodeJS.ProcessEnv;
  /** Claims that the report must have, so that none can vanish unnoticed. */
  readonly claims: readonly string[];
  /** Tests that continue on the rehearsal's cluster, each with the narrowest scope that runs it. */
  readonly afterwards?: readonly (readonly [Scope, (run: () => RehearsedRun) => void])[];
}

/** A user's commands, written out as tests. Each test continues where the one before it ended. */
export interface Scripted extends Row {
  readonly setUp: string;
  readonly tests: (until: Stage) => void;
}

const SAME_SEAL = "each server has the same seal as the source server";
const READS = "every read showed the write that was acknowledged before it";
const LEDGER =
  "the client's secrets, policies and entities are as it wrote them, and those that it deleted stay deleted";
const CIPHERTEXTS = "every ciphertext of the client has survived each change of leader";
const IDENTITY = "the client's identity token has stayed valid, and new tokens name the configured issuer";
const USER_FILES = "the user's files on the data volume are in place and unchanged";
const API_AUDIT = "the leader writes to the audit device that was enabled through the API";
const KEPT_WRITES = "the rollback (keep-writes) kept every acknowledged write";
const ONE_NODE_KEPT_WRITES = "the rollback (one-node) kept every acknowledged write";
const FORMER_VALUES = "after the rollback, the server has its former values";
const TOO_LONG_NAME =
  "an entry whose name is too long for the old storage is refused before any server stops, and is reported by its id only";
const AFTER_NOT_READY =
  "no request failed that opened a new connection later than 10 s after Kubernetes marked the pod as not ready";
const SYNCED = "the Application is Synced and has its original sync policy";

/** The rows begin in this order. Long ones come first, so that the two clusters of `--all` end together. */
export const SCENARIOS: readonly (Rehearsed | Scripted)[] = [
  {
    name: "flux-killed",
    from: "--cluster",
    minutes: 20,
    isEssential: true,
    options: "--keys 200 --namespaces 3 --kill",
    stageByStage: true,
    env: { [LIGHT_LOAD]: "0" },
    until: "land",
    claims: [
      "three voters and one leader",
      "each server started to serve once",
      "every node has the cluster id of the source server",
      "the Raft store equals the old store, entry by entry",
      "no item of the content inventory is lost or has gone back to an older version",
      "the comparison counted the client's deletes, and exempted no item",
      `at the end, ${LEDGER}`,
      "the generated content is all there (checked by the rehearsal itself)",
      "every acknowledged write is readable",
      `after the migration, ${CIPHERTEXTS}`,
      `after the migration, ${IDENTITY}`,
      READS,
      "OpenBao was available through the Ingress until the server stopped",
      "the old file storage still equals what was copied to Raft, file by file (hashed by the rehearsal itself)",
      "the old file storage is fenced",
      `after the migration, ${USER_FILES}`,
      API_AUDIT,
      "a second pulumi up changes nothing",
      "in Git, no file that the other cluster reads has changed",
      "the release has no field manager or annotation of the migration, and all its pods count as updated",
      "the stack exports the evidence of every stage, bound to this run and plan",
      "each server runs the OpenBao version that the rehearsal's evidence names",
      'no line of a run that passed says "error"',
    ],
    afterwards: [
      ["--cluster", reportTests],
      ["--all", restartTests],
      ["--all", productionStackTests],
    ],
  },
  {
    name: "manual",
    from: "--long",
    minutes: 15,
    setUp: "docs/migrating.md with the installed package, Helm 4, the newest Node and key holders",
    until: "land",
    tests: manual,
    downloads: true,
  },
  {
    name: "typical",
    from: "--long",
    minutes: 10,
    setUp: "a new user of Argo CD with one node and a key file, who is not root",
    until: "land",
    tests: typicalInstallation,
    downloads: true,
  },
  {
    name: "rollback-keep-writes",
    from: "--long",
    minutes: 9,
    options: "--rollback replicas --way keep-writes --until rollback",
    until: "replicas",
    claims: [
      // A stage or a rollback also fails if it leaves a finished pod of the program that names a volume claim.
      "every stage passed",
      "before the rollback, Raft had three voters",
      TOO_LONG_NAME,
      KEPT_WRITES,
      `after the rollback, ${LEDGER}`,
      "after the rollback, a mount, a policy and a namespace that were made on Raft are there, and a secret that was deleted is not",
      `after the rollback, ${CIPHERTEXTS}`,
      `after the rollback, ${IDENTITY}`,
      `after the rollback, ${USER_FILES}`,
      "after the rollback, the client is served again",
      "the generated content is all there (checked by the rehearsal itself)",
      READS,
      "a second pulumi up changes nothing",
    ],
  },
  {
    name: "pebbledb",
    from: "--long",
    minutes: 9,
    isEssential: true,
    options: "--storage pebbledb --probe exec --seal static --delivery helm",
    until: "land",
    builds: [TEST_BUILD_BINARY],
    claims: [
      "three voters and one leader",
      "every node has the cluster id of the source server",
      "the Raft store equals the old store, entry by entry",
      "the old PebbleDB store is as it was before its copy to Raft, file by file (hashed by the rehearsal itself)",
      "the old PebbleDB store is fenced",
      "the generated content is all there (checked by the rehearsal itself)",
      "every acknowledged write is readable",
      `after the migration, ${CIPHERTEXTS}`,
      `after the migration, ${IDENTITY}`,
      `after the migration, ${USER_FILES}`,
      READS,
      "a second pulumi up changes nothing",
    ],
  },
  {
    name: "raft-node-2.7",
    from: "--long",
    minutes: 9,
    options:
      "--openbao 2.7.4 --carry none --mode standalone --random-ids --probe exec --seal static --delivery helm --rollback replicas",
    until: "land",
    builds: [TEST_BUILD_BINARY],
    claims: [
      "three voters and one leader",
      "every node has the cluster id of the source server",
      "each server runs the OpenBao version that the rehearsal's evidence names",
      SAME_SEAL,
      "the backup is a complete snapshot",
      "before the rollback, Raft had three voters",
      ONE_NODE_KEPT_WRITES,
      FORMER_VALUES,
      "the generated content is all there (checked by the rehearsal itself)",
      "every acknowledged write is readable",
      `after the migration, ${CIPHERTEXTS}`,
      `after the migration, ${IDENTITY}`,
      READS,
      "a second pulumi up changes nothing",
    ],
  },
  {
    name: "helm-failures",
    from: "--all",
    options:
      "--delivery helm --release bao --probe exec --tls --seal file:5/3 --rollback replicas --way keep-writes --kill --cleanup --failures all",
    until: "land",
    claims: [
      "OpenBao was available through the Ingress until the server stopped",
      TOO_LONG_NAME,
      KEPT_WRITES,
      `after the rollback, ${LEDGER}`,
      `at the end, ${LEDGER}`,
      `after the migration, ${IDENTITY}`,
      READS,
      "the migration's own check found no drift (step zero-drift)",
      "the migration's own check of a sealed follower was right",
      "cleanup removed the old store that it was asked to, and left Raft's own files",
      `after the rollback, ${USER_FILES}`,
      `after the cleanup, ${USER_FILES}`,
      "when a follower restarted and stayed sealed, no request failed",
      "when a follower's node was drained, no request failed",
      "when the leader was killed, no request failed later than 10 s after the kill",
      `when the leader was killed, ${READS}`,
      `after the leader was killed, ${CIPHERTEXTS}`,
      `after the leader was killed, ${IDENTITY}`,
      `when the leader's process froze, ${AFTER_NOT_READY}`,
      "when the leader's process froze, connected clients were served again within 30 s after the pod was deleted",
      `when the leader's node was cut off, ${AFTER_NOT_READY}`,
      "when the leader's node was cut off, connected clients were served again within 130 s after the node was back",
    ],
  },
  {
    name: "argocd-synced-by-hand",
    from: "--all",
    setUp: "the oldest supported Argo CD, where a colleague presses Terminate and Sync before stage land",
    until: "land",
    tests: syncedByHand,
    downloads: true,
  },
  {
    name: "like-production",
    from: "--all",
    setUp: "rehearse --like prod for one node with Flux and the UBI image, by a user who is not root",
    until: "land",
    tests: likeProduction,
    downloads: true,
  },
  {
    name: "external-merged-by-hand",
    from: "--all",
    setUp: "delivery external with Argo CD, where the user merges the values too early and then too late",
    until: "cutover",
    tests: mergedByHand,
    downloads: true,
  },
  {
    name: "staging-then-production",
    from: "--all",
    setUp: "two installations that read one base through two overlays of one repository",
    until: "land",
    tests: stagingThenProduction,
  },
  {
    name: "plugin",
    from: "--all",
    setUp: "a secrets plugin that was copied into the running pod, with Helm",
    until: "verify",
    tests: copiedPlugin,
    downloads: true,
  },
  {
    name: "lost-quorum",
    from: "--all",
    setUp: "docs/lost-quorum.md after two of three volumes are lost, with Helm",
    until: "land",
    tests: lostQuorum,
  },
  {
    name: "argocd-undo",
    from: "--all",
    options: "--delivery argocd --seal transit --replicas 1 --failed-cutover",
    until: "land",
    claims: [
      SAME_SEAL,
      "--undo-on-failure returned a failed cutover to the old storage, with every acknowledged write",
      `after the migration, ${IDENTITY}`,
      `after the rollback, ${USER_FILES}`,
      "the rollback needed no commit",
      `after the rollback, ${SYNCED}`,
      "the whole migration took one commit",
      "automatic sync stayed off until that commit was merged (F69)",
      `at the end, ${SYNCED}`,
    ],
    downloads: true,
  },
  {
    name: "fault-campaign",
    from: "--all",
    setUp: "a seeded fault in each stage, after one run without faults",
    until: "cutover",
    tests: (until) => faultCampaign("--runs 1 --seed 1 --keys 20", until),
  },
  {
    name: "pebbledb-rollback",
    from: "--all",
    options: "--storage pebbledb --rollback replicas --way keep-writes --kill --cleanup",
    until: "land",
    builds: [TEST_BUILD_BINARY],
    claims: [
      KEPT_WRITES,
      `after the rollback, ${LEDGER}`,
      `after the migration, ${IDENTITY}`,
      `after the rollback, ${USER_FILES}`,
      "cleanup removed the old store that it was asked to, and left Raft's own files",
      "the old PebbleDB store is fenced",
      `after the cleanup, ${USER_FILES}`,
    ],
  },
  {
    name: "pebbledb-fault-campaign",
    from: "--all",
    setUp: "a seeded fault in each stage of a migration from PebbleDB, after one run without faults",
    until: "cutover",
    tests: (until) => faultCampaign("--storage pebbledb --runs 1 --seed 1 --keys 20", until),
    builds: [TEST_BUILD_BINARY],
  },
  {
    name: "none-one-node",
    from: "--all",
    options: "--carry none --mode ha --probe exec --rollback replicas",
    until: "land",
    claims: [
      "the backup is a complete snapshot that the stored key unseals",
      ONE_NODE_KEPT_WRITES,
      FORMER_VALUES,
      `after the migration, ${IDENTITY}`,
    ],
  },
  {
    name: "upgrade-1.5.0",
    from: "--all",
    setUp: "release b08b00b7 has passed stage cutover",
    until: "land",
    tests: (until) => upgrade("b08b00b7", "cutover", until),
    downloads: true,
  },
  {
    name: "upgrade-1.5.0-rollback",
    from: "--all",
    setUp: "release b08b00b7 has died in a rollback that it began with rollback: true",
    until: "land",
    tests: (until) => upgradeInRollback("b08b00b7", until),
    downloads: true,
  },
  {
    name: "upgrade-1.4.0",
    from: "--all",
    setUp: "release 6a219312 has passed stage cutover",
    until: "land",
    tests: (until) => upgrade("6a219312", "cutover", until),
    downloads: true,
  },
  {
    name: "upgrade-1.3.0",
    from: "--all",
    setUp: "release 3e02aff0 has passed stage cutover",
    until: "land",
    tests: (until) => upgrade("3e02aff0", "cutover", until),
    downloads: true,
  },
  {
    name: "upgrade-1.2.0",
    from: "--all",
    setUp: "release e9bc9a6d has passed stage cutover",
    until: "land",
    tests: (until) => upgrade("e9bc9a6d", "cutover", until, { hasCache: true }),
    downloads: true,
  },
  {
    name: "upgrade-1.1.0",
    from: "--all",
    setUp: "release c603e2e2 has passed stage cutover",
    until: "land",
    tests: (until) => upgrade("c603e2e2", "cutover", until, { hasCache: true }),
    downloads: true,
  },
  {
    name: "external-discard-writes",
    from: "--all",
    options: "--delivery external --seal people:5/3 --rollback cutover",
    env: { [USE_STAND_IN]: "1" },
    until: "cutover",
    claims: [
      SAME_SEAL,
      "the rollback lost nothing that the old store had",
      `after the rollback, ${USER_FILES}`,
      `after the migration, ${IDENTITY}`,
    ],
  },
  {
    name: "restore-harden",
    from: "--all",
    options: "--carry restore --replicas 1 --harden transit",
    until: "land",
    claims: [
      "the snapshot of the stopped store was restored, and the stored key unseals it",
      READS,
      `during stage harden, ${READS}`,
      `after stage harden, ${CIPHERTEXTS}`,
      `after the migration, ${IDENTITY}`,
      `after stage harden, ${IDENTITY}`,
    ],
  },
  {
    name: "upgrade-0.1.0",
    from: "--all",
    setUp: "release 193e37c has died after it copied the data",
    until: "cutover",
    tests: (until) => upgrade("193e37c", "copied", until),
    downloads: true,
  },
  {
    name: "restore-file",
    from: "--all",
    options: "--carry restore-file --lost --replicas 1",
    until: "land",
    claims: [
      "the existing snapshot file was restored, and the stored key unseals it",
      "only writes that came after the snapshot are lost",
      `after the migration, ${IDENTITY}`,
    ],
  },
  {
    name: "reseed",
    from: "--all",
    options: "--carry reseed --replicas 1",
    until: "land",
    claims: [
      "the key Secret contains the new keys, and the old ones are kept in a Secret of their own",
      "the Job has filled the new store",
    ],
  },
];

/** Returns the arguments of a row's rehearsal. Of two equal options, the later one counts. */
export function argumentsOf({ options, stageByStage, until }: Rehearsed): string[] {
  const last = stageByStage ? "" : `--until ${until} `;
  return `--keys 20 --probe http --failures none ${last}${options}`.split(" ");
}
