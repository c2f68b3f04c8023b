import { isEntryOf } from "../../cluster/journal";
import { reaches } from "../../config/configSchema";
import { ALREADY_MOVED } from "../../run/rollbackState";
import { fail, problems, notApplicable, pass, seen, seenObject, type Check } from "./check";
import { valueOr } from "../read/observed";
import { cutoverIsUnderWay, hasMoved, replicasAreUnderWay, sealIsChanging } from "../progress";
import { withServer } from "../withServer";
import { amount } from "../../cluster/text";

const UNSEALED = "initialised and unsealed";

const SEAL_CHANGES = "step seal-migration opens the servers";

/** What runs, and whether it can be moved. */
export const sourceChecks: readonly Check[] = [
  {
    id: "source-unsealed",
    stage: "every",
    hazard: { ids: ["I18", "F24"], loss: "a store that does not open now is not known to be whole" },
    severity: "block",
    waivable: false,
    observe: "seal-status of the first server, over a port-forward",
    judge: (snapshot, config) => {
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      if (snapshot.path.fromSnapshotFile && !hasMoved(snapshot))
        return notApplicable("the snapshot at hand takes the source's place");
      if (sealIsChanging(snapshot)) return notApplicable(SEAL_CHANGES);
      const pod = `${config.release}-0`;
      const status = snapshot.servers[pod];
      if (status === undefined) {
        return seen(snapshot.pods, UNSEALED, () => fail(`pod ${pod} does not exist`, UNSEALED));
      }
      return seen(status, UNSEALED, ({ seal }) => {
        if (!seal.initialized) return fail(`${pod} is not initialised`, UNSEALED);
        return seal.sealed ? fail(`${pod} is sealed`, UNSEALED) : pass(`${pod} is unsealed`, UNSEALED);
      });
    },
    remedy: "kubectl logs POD; unseal it, and never initialise it (docs/troubleshooting.md#openbao-is-down)",
    source: "openbao#1423",
  },
  {
    id: "carry-fits-storage",
    stage: "cutover",
    hazard: {
      ids: ["H2", "F19"],
      loss: "a carry that cannot read the source moves nothing and reports success",
    },
    severity: "block",
    waivable: false,
    explains: ["server-config"],
    observe: "storage_type of the first server",
    judge: (snapshot, config) => {
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      const { fromFileStorage, sources, oneNode } = snapshot.path;
      if (!fromFileStorage && hasMoved(snapshot)) return notApplicable("the data has moved");
      const expected = `storage ${sources.join(" or ")} for carry "${config.carry}"${oneNode ? ", with one replica that is its one Raft node" : ""}`;
      return withServer(snapshot, expected, ({ storageType }) => {
        const replicas = valueOr(snapshot.statefulSet, undefined)?.replicas ?? 1;
        const token = valueOr(snapshot.token, undefined);
        const peers = token === undefined ? 1 : valueOr(token.peers, []).length;
        const found = `storage "${storageType}"${oneNode ? `, ${amount(replicas, "replica")}, ${amount(peers, "Raft node")}` : ""}`;
        const good = sources.includes(storageType) && (!oneNode || (replicas === 1 && peers === 1));
        if (!["file", "raft"].includes(storageType))
          return fail(
            found,
            expected,
            "this program moves only file storage. For other storage, follow OpenBao's documentation of bao operator migrate",
          );
        return good ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy:
      "set openbao-migration:carry: migrate for file storage; none or restore for a source on Raft with one node",
  },
  {
    id: "values-match-store",
    stage: "every",
    hazard: {
      ids: ["I1", "I4", "F56"],
      loss: "the values were flipped before the data was carried: the next restart boots an empty Raft store",
    },
    severity: "block",
    waivable: false,
    observe: "mode in the HelmRelease's values against storage_type",
    judge: (snapshot, { helmRelease }) => {
      const expected = "standalone values on storage file, or ha.raft values on storage raft";
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      if (sealIsChanging(snapshot)) return notApplicable(SEAL_CHANGES);
      return seenObject(snapshot.release, "the HelmRelease", expected, ({ mode }) =>
        withServer(snapshot, expected, ({ storageType }) => {
          const found = `${mode} values, storage "${storageType}"`;
          const fits = storageType === "raft" ? mode === "raft" : mode === "standalone";
          if (fits) return pass(found, expected);
          const around = helmRelease?.dependency !== undefined;
          const hint =
            "; values.yaml of the chart around OpenBao's is not read: the HelmRelease has to say it";
          return fail(`${found}${around ? hint : ""}`, expected);
        }),
      );
    },
    remedy: "set the values back to what runs (suspend the HelmRelease first), then preview again",
    source: "openbao-helm values.yaml (OnDelete); platform#1982, #1965",
  },
  {
    id: "move-journalled",
    stage: "every",
    hazard: {
      ids: ["F5"],
      loss: "a new run stops at step pause, since there is nothing to move",
    },
    // With Pulumi's state at hand the same run changes nothing, and may go on.
    severity: "warn",
    waivable: true,
    observe: "mode and pause of the HelmRelease, storage_type, and step pause in the journal",
    judge: (snapshot, { stage }) => {
      const expected = "a journal that knows of the move";
      const { path, release, journal } = snapshot;
      if (!path.fromFileStorage || !hasMoved(snapshot) || !reaches(stage, "cutover"))
        return notApplicable("no move is in question");
      return seenObject(release, "the HelmRelease", expected, ({ mode, pausedByUs }) =>
        seen(journal, expected, (entries) =>
          mode !== "raft" || pausedByUs || entries.some(({ step }) => step === "pause")
            ? pass("no unknown move", expected)
            : fail("the server runs on Raft, Flux is not paused, and the journal has no move", expected),
        ),
      );
    },
    remedy: ALREADY_MOVED,
    source: "readEvidence.ts; docs/codes.md F5",
  },
  {
    id: "pod-revision",
    stage: "cutover",
    hazard: {
      ids: ["I4", "I40"],
      loss: "the roll of the cutover would bring in a change that nobody looked at",
    },
    severity: "warn",
    waivable: true,
    observe: "revision of each pod against updateRevision",
    judge: (snapshot) => {
      const expected = "every pod on the StatefulSet's updateRevision";
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      return seenObject(snapshot.statefulSet, "the StatefulSet", expected, (set) =>
        seen(snapshot.pods, expected, (pods) =>
          problems(
            pods
              .filter((pod) => pod.revision !== set.updateRevision)
              .map((pod) => `${pod.name} is on ${pod.revision || "no revision"}, not ${set.updateRevision}`),
            set.updateRevision,
            expected,
          ),
        ),
      );
    },
    remedy: "kubectl rollout history statefulset; roll the pod yourself and see it well before the cutover",
    source: "openbao-helm values.yaml (OnDelete); platform#1965",
  },
  {
    id: "replicas-numeric",
    stage: "every",
    hazard: { ids: ["I35", "H5"], loss: "a replica count that is no number renders three nodes at once" },
    severity: "block",
    waivable: false,
    observe: "server.ha.replicas in the HelmRelease's live values",
    judge: ({ release }) => {
      const expected = "absent, or an odd number without quotes";
      return seenObject(release, "the HelmRelease", expected, ({ haReplicas }) => {
        if (haReplicas.kind === "absent") return pass("absent", expected);
        const count = haReplicas.number ?? 0;
        return haReplicas.kind === "number" && Number.isInteger(count) && count % 2 === 1
          ? pass(haReplicas.shown, expected)
          : fail(`${haReplicas.kind === "text" ? "the text " : ""}${haReplicas.shown}`, expected);
      });
    },
    remedy: "write server.ha.replicas as a number: Flux substitutions stay unquoted",
    source: "openbao-helm _helpers.tpl openbao.replicas",
  },
  {
    id: "one-cluster",
    stage: "every",
    hazard: {
      ids: ["I27", "I28", "F51"],
      loss: "two clusters with one name: half of the writes go to the other one",
    },
    severity: "block",
    waivable: false,
    observe: "cluster id and leader of every server that answers",
    judge: (snapshot) => {
      const expected = "one cluster id and at most one leader";
      const up = Object.entries(snapshot.servers).flatMap(([pod, status]) =>
        status.known ? [{ pod, ...status.value }] : [],
      );
      if (up.length === 0) return notApplicable("no server answers");
      const ids = [...new Set(up.flatMap(({ seal }) => seal.clusterId ?? []))];
      const leaders = up
        .filter((one) => one.isLeader && one.seal.storageType === "raft")
        .map((one) => one.pod);
      if (ids.length > 1) return fail(`cluster ids ${ids.join(", ")}`, expected);
      if (leaders.length > 1) return fail(`leaders ${leaders.join(", ")}`, expected);
      return pass(`${amount(ids.length, "cluster id")}, ${amount(leaders.length, "Raft leader")}`, expected);
    },
    remedy: "stop: find out which store holds the data, and keep both volumes",
    source: "mojaloop/project#4326; openbao#2274",
  },
  {
    id: "servers-unsealed",
    stage: "verify",
    hazard: { ids: ["I7", "I20"], loss: "a sealed server behind the Service answers clients with 503" },
    severity: "block",
    waivable: true,
    observe: "seal-status of every server",
    judge: (snapshot) => {
      if (!hasMoved(snapshot)) return notApplicable("the data is not on Raft yet");
      if (replicasAreUnderWay(snapshot)) return notApplicable("the replicas are being added");
      const opened = valueOr(snapshot.journal, []).some(isEntryOf("unseal-0", "done"));
      if (cutoverIsUnderWay(snapshot) && !snapshot.path.keepsStore && !opened)
        return notApplicable("step unseal-0 unseals it");
      const bad = Object.entries(snapshot.servers).flatMap(([pod, status]) => {
        if (!status.known) return [`${pod}: ${status.why}`];
        return status.value.seal.sealed ? [`${pod} is sealed`] : [];
      });
      return problems(bad, `${Object.keys(snapshot.servers).length} unsealed`, "every server unsealed");
    },
    remedy: "unseal it with the stored key; a server that hangs holds a wrong key: delete its pod first",
    source: "platform#1964, #2055",
  },
];
