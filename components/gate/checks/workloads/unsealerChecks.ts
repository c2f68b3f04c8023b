import { POLICY_NAME } from "../../../cluster/raftPolicyObjects.ts";
import { docsPath, kubectl, type Command } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { beginsCutover, beginsLanding } from "../../derived/runBegins.ts";
import { waive } from "../../waivers.ts";
import { followersHaveJoined, migrationHasBegun, isPastStage } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { isolates } from "../../../cluster/networkPolicies.ts";
import type { UnsealerView } from "../../read/workloads/readUnsealers.ts";
import { unsealsItself } from "../../derived/unsealers.ts";
import {
  fail,
  failIfAny,
  judgeObserved,
  notApplicable,
  pass,
  shortList,
  unclear,
  unread,
  type Check,
  type Judgement,
} from "../check.ts";
import { podAddress, unsealerRemedy } from "./unsealerRemedy.ts";
import { policiesOf } from "../../derived/raftPorts.ts";

const INITIALISERS_CHECK = "initialisers";

const ALLOW_EGRESS = `Add a network policy of your own that selects the unsealer's pods, and allows their egress to DNS, to port 8200 of the servers, and to the source of the keys. The policy ${POLICY_NAME} selects these pods because they have the servers' labels app.kubernetes.io/name and app.kubernetes.io/instance.`;

/** Checks that whatever unsealed or initialised the one server is right for several. */
export const unsealerChecks: readonly Check[] = [
  {
    id: "unsealers",
    stage: "every",
    hazard: {
      ids: ["I3"],
      loss: "a server that restarts may stay sealed, and OpenBao is unavailable once most servers are",
    },
    severity: "block",
    waivable: true,
    examines:
      "the addresses in workloads, hooks and sidecars that unseal the server, in every namespace that you may read. An unsealer that is known to miss a server blocks stage land, or the cutover if it is part of the server's pod. Other findings only warn",
    judge: (state, config) => ({ isOnlyWarning: true, ...judgeUnsealers(state, config) }),
    remedy: (config, _now, state) => unsealerRemedy(config, state),
  },
  {
    id: INITIALISERS_CHECK,
    stage: "cutover",
    isDueAgain: () => true,
    hazard: {
      ids: ["I3", "I2"],
      loss: "when it runs again, it can initialise an empty follower, and overwrite the keys of your store with the new ones",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    skippedInOutage: true,
    examines:
      "the addresses in workloads and hooks that initialise the server, in every namespace that you may read. Those that are finished or suspended only cause a warning",
    judge: judgeInitialisers,
    remedy: (config, _now, state) => removeInitialisation(config, state),
  },
  {
    id: "init-jobs",
    stage: "cutover",
    hazard: {
      ids: ["I2", "F57"],
      loss: "a Job that initialises an empty server overwrites the keys of the old store",
    },
    severity: "block",
    waivable: false,
    examines: "running Jobs and CronJobs in the namespace that initialise a server",
    judge: (state, config) => {
      const expected = "no running Job and no CronJob that can initialise a server";
      return judgeObserved(state.unsealers, expected, ({ jobsUnread }) =>
        jobsUnread === undefined
          ? failIfAny(
              initJobs(state, config).map(({ kind, name }) => `${kind} ${name}`),
              "none",
              expected,
            )
          : unread(jobsUnread.why, expected, jobsUnread.failure),
      );
    },
    remedy: (config, _now, state) => [
      "Delete each such Job, and suspend each such CronJob. First make sure that your deploy tool does not create or resume them again.",
      ...(state === undefined ? [] : initJobs(state, config)).map(({ kind, name }) =>
        kind === "Job"
          ? kubectl(["delete", "job", name])
          : kubectl(["patch", "cronjob", name, "-p", JSON.stringify({ spec: { suspend: true } })]),
      ),
    ],
  },
];

function judgeUnsealers(state: ClusterState, config: MigrationConfig): Judgement {
  if (unsealsItself(state)) return notApplicable("the servers use auto-unseal");
  const expected = "unsealers that address each pod";
  return judgeObserved(state.unsealers, expected, ({ unread: skipped, isIncomplete }) => {
    const all = ofThisServer(state).filter((one) => one.unseals);
    const wrong = all.filter((one) => !reachesAll(one, all, config.replicas));
    const isolated = migrationHasBegun(state) ? isolatedUnsealers(state, config) : [];
    const gaps = `the search left out ${shortList(skipped)}`;
    const note = skipped.length === 0 ? "" : `; ${gaps}`;
    if (wrong.length + isolated.length > 0) {
      const cutOff = isolated.map(
        (one) => `the policy ${POLICY_NAME} also selects the unsealer ${titleOf(one, config)}`,
      );
      const misses = wrong.filter(({ target }) => target.kind !== "unknown");
      const isDue = [...misses, ...isolated].some((one) => mustWorkNow(one, state, config));
      const remedy = [
        ...(wrong.length > 0 ? unsealerRemedy(config, state, wrong) : []),
        ...(isolated.length > 0 ? [ALLOW_EGRESS] : []),
        ...(isDue ? unsealOtherwise(config, state) : []),
      ];
      const found = shortList([...describe(wrong, "unseals", config), ...cutOff]) + note;
      return { ...fail(found, expected, remedy), isOnlyWarning: !isDue };
    }
    const mayHaveOne = all.length === 0 && !migrationHasBegun(state);
    if (config.replicas === 1 || !(isIncomplete || (skipped.length > 0 && mayHaveOne)))
      return pass((shortList(describe(all, "unseals", config)) || "none") + note, expected);
    const remedy = isIncomplete
      ? "Run the preview again, in a large cluster with a higher value of the config key readTimeoutSeconds. While a read fails, the migration leaves the Services as they are, so clients can reach a sealed server."
      : `If nothing there unseals OpenBao, there is nothing to do. Otherwise let it address each pod as ${docsPath("unsealers.md")} shows, because the Services will leave out sealed servers.`;
    return unclear(gaps, expected, remedy);
  });
}

/**
 * Returns true if the unsealer protects against restarts, which a Job or a deploy tool's hook does not, and this run is
 * the last chance to correct it. The server's own pod cannot be changed between the cutover and stage land.
 */
function mustWorkNow(one: UnsealerView, state: ClusterState, config: MigrationConfig): boolean {
  if (one.part !== undefined) return beginsCutover(state, config);
  const runs = one.state === "active" || one.state === "paused";
  return runs && one.kind !== "Job" && one.hookOf === undefined && beginsLanding(state, config);
}

function unsealOtherwise(config: MigrationConfig, { takenAt }: ClusterState): RemedyPart[] {
  return [
    "If you will unseal the servers in another way, waive this check instead:",
    waive("unsealers", "The servers are unsealed in another way", config, takenAt),
  ];
}

function judgeInitialisers(state: ClusterState, config: MigrationConfig): Judgement {
  const expected = `nothing that can initialise another pod than ${config.release}-0`;
  // Checks init-jobs and start-scripts stop the run for running Jobs and for the server's own pod.
  const reported = isPastStage(state, "cutover") ? [] : initJobs(state, config);
  const found = ofThisServer(state).filter(
    (one) =>
      one.initialises &&
      (one.part === undefined || one.target.kind === "services") &&
      !reported.includes(one) &&
      !(one.target.kind === "pods" && one.target.ordinals.every((ordinal) => ordinal === 0)),
  );
  const live = found.filter((one) => one.state === "active" || one.runsOnUpgrade);
  const hasAllFollowers = isPastStage(state, "replicas") || followersHaveJoined(state, config.replicas);
  const judgement = judgeObserved(state.unsealers, expected, () =>
    failIfAny(describe(found, "initialises", config), "none", expected),
  );
  if (hasAllFollowers || (state.unsealers.known && live.length === 0))
    return { ...judgement, isOnlyWarning: true };
  const stops = live.flatMap(stopCommand);
  const remedy = [
    ...removeInitialisation(config, state),
    ...(stops.length > 0
      ? [
          "Or stop it, unless you need it to unseal. Make sure that your deploy tool does not start it again:",
          ...stops,
        ]
      : []),
    "If it cannot reach a new server of this release, waive this check:",
    waive(INITIALISERS_CHECK, "It cannot reach a new server", config, state.takenAt),
  ];
  return { ...judgement, remedy };
}

function removeInitialisation(config: MigrationConfig, state?: ClusterState): RemedyPart[] {
  return [
    "Remove the initialisation, also from the chart or repository that creates it, because the store is initialised already. Do so before the cutover: a hook runs again when the migration changes the Helm values. If you need it for new installations, let it address only the first pod:",
    { snippet: [`BAO_ADDR=${podAddress("0", config, state)}`] },
  ];
}

/** Returns no command for a part of the server's pod or for a hook, which only a change of their source removes. */
function stopCommand({ kind, name, namespace, part, hookOf }: UnsealerView): Command[] {
  if (part !== undefined || hookOf !== undefined) return [];
  const args = {
    CronJob: ["patch", "cronjob", name, "-p", JSON.stringify({ spec: { suspend: true } })],
    Deployment: ["scale", "deployment", name, "--replicas=0"],
    StatefulSet: ["scale", "statefulset", name, "--replicas=0"],
  }[kind];
  return [kubectl(args ?? ["delete", kind.toLowerCase(), name], { namespace })];
}

/** Returns the workloads that address this server. Another server's pod may unseal itself, too. */
function ofThisServer({ unsealers }: ClusterState): UnsealerView[] {
  return (valueOr(unsealers, undefined)?.found ?? []).filter(
    ({ target, part, isRunOfCronJob }) =>
      !isRunOfCronJob && target.kind !== "other-server" && (target.kind !== "own-pod" || part !== undefined),
  );
}

function reachesAll({ target }: UnsealerView, all: readonly UnsealerView[], replicas: number): boolean {
  if (target.kind === "unknown") return replicas === 1;
  if (target.kind === "services")
    return (
      replicas === 1 && !target.isRouted && !target.services.some((name) => /-(?:active|standby)$/.test(name))
    );
  if (target.kind !== "pods") return true;
  // Several unsealers may share the pods between them.
  const isReached = (ordinal: number) =>
    all.some(({ target: other }) =>
      other.kind === "pods" ? other.ordinals.includes(ordinal) : ["each-pod", "own-pod"].includes(other.kind),
    );
  return Array.from({ length: replicas }, (_, ordinal) => ordinal).every(isReached);
}

function initJobs({ unsealers }: ClusterState, { namespace }: MigrationConfig): UnsealerView[] {
  return (valueOr(unsealers, undefined)?.found ?? [])
    .filter((one) => one.namespace === namespace && ["Job", "CronJob"].includes(one.kind))
    .filter((job) => job.state === "active" && job.initialises);
}

/**
 * Returns the unsealers whose egress only this program's policy restricts. That happens if an earlier release has
 * created the policy, or if the user's policies have changed since the cutover.
 */
function isolatedUnsealers(state: ClusterState, config: MigrationConfig): UnsealerView[] {
  const policies = policiesOf(state);
  const server = valueOr(state.policySubjects, undefined)?.servers[0];
  if (config.replicas === 1 || server === undefined) return [];
  return ofThisServer(state)
    .filter((one) => one.unseals && one.part === undefined && one.namespace === config.namespace)
    .filter(({ podLabels }) => {
      const pod = { ...server, serviceAccount: "", labels: podLabels };
      const isolating = policies.filter((one) => isolates(one, pod, "egress"));
      return isolating.length > 0 && isolating.every(({ name }) => name === POLICY_NAME);
    });
}

function describe(found: readonly UnsealerView[], verb: string, config: MigrationConfig): string[] {
  return [...new Set(found.map((one) => `${titleOf(one, config)} ${verb} ${targetText(one, config)}`))];
}

function titleOf(
  { kind, namespace, name, state, hookOf, part }: UnsealerView,
  config: MigrationConfig,
): string {
  const note = hookOf ? ` (a hook of ${hookOf})` : state === "finished" ? " (finished)" : "";
  return part ?? `${kind} ${namespace === config.namespace ? "" : `${namespace}/`}${name}${note}`;
}

function targetText({ target }: UnsealerView, { release }: MigrationConfig): string {
  if (target.kind === "services")
    return `through ${target.isRouted ? "a route to " : ""}the Service ${target.services.join(" and ")}`;
  if (target.kind === "pods") return `only ${target.ordinals.map((n) => `${release}-${n}`).join(" and ")}`;
  return target.kind === "unknown" ? "at an address that could not be determined" : "each pod";
}
