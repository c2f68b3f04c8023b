import { TO_OLD_STORAGE } from "../../../config/rollbackMode.ts";
import { NEXT_POD_CHECK } from "../../../run/stepInput.ts";
import { NEXT_POD_REMEDY } from "../../../server/nextPod.ts";
import { valueOr } from "../../read/observed.ts";
import type { RaftWritesView, WriteView } from "../../read/raft/readRaftWrites.ts";
import { isDataMigrated, isDown, isPastStage, migrationHasBegun } from "../../derived/progress.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  shortList,
  unclear,
  type Check,
  type Judgement,
} from "../check.ts";
import { amount, clean } from "../../../text/text.ts";
import { docsPath, pulumi } from "../../../config/commands.ts";
import { applyValues, stayWithOneNode } from "../shared/remedyParts.ts";
import { ACTIVE_LABEL, activeService, standbyService } from "../../../chart/objects.ts";
import { VALUES } from "../../../chart/values.ts";
import { waive } from "../../waivers.ts";
import { isServerExposed } from "../../derived/exposedServer.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";

const ADDED_CHECK = "added-load-balancers";

const UNDECIDED =
  "The API server could not complete the dry run. If the finding names a webhook, repair that webhook, or exempt the object from it. Then run the preview again.";

const KEEP_ROUTES = `To keep the chart's Ingress or route on the present Service, set ${VALUES.ingressToActive} to false, or the value activeService of your route and its TLS policy.`;

/**
 * Checks with dry runs, before the server is stopped, that the API server will accept the objects that the
 * Helm values for Raft and a rollback need.
 */
export const raftWriteChecks: readonly Check[] = [
  {
    id: NEXT_POD_CHECK,
    // The cutover, the restarts in stages verify and harden, and a rollback all create a new server pod.
    stage: "every",
    hazard: {
      ids: ["F59", "I42"],
      loss: "the server is stopped and cannot be started again, not even by a rollback",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    rollbackModes: TO_OLD_STORAGE,
    explains: ["followers-admitted"],
    examines: "dry runs of the first server's pod, both for Raft and for a rollback",
    judge: (state, { rollback, stage }) => {
      const expected = "a new pod of the server is admitted";
      const stops = rollback ? isDataMigrated(state) : stage === "harden" || !isPastStage(state, "verify");
      if (!stops || isDown(state) || valueOr(state.pods, []).length === 0)
        return notApplicable("this run does not stop a server");
      return judgeObserved(state.raftWrites, expected, ({ pods }) => judgeDryRuns(pods, expected));
    },
    remedy: NEXT_POD_REMEDY,
  },
  {
    id: "raft-objects-admitted",
    stage: "cutover",
    hazard: {
      ids: ["F54", "F59", "I36"],
      loss: "the upgrade to Raft fails halfway, and the server must not restart until that is fixed",
    },
    severity: "block",
    waivable: true,
    explains: ["replica-objects-admitted"],
    examines: "dry runs of each object that the values for one Raft node add or change",
    judge: ({ raftWrites, helm }) => {
      const expected = "every object that the values for Raft add or change is admitted";
      return judgeObserved(raftWrites, expected, ({ cutover, unrendered }) => {
        const judgement = judgeDryRuns(cutover, expected);
        // If Helm cannot render the current values either, check helm-renders-same reports that.
        const rendersToday = valueOr(helm, undefined)?.changed !== undefined;
        if (judgement.verdict !== "pass" || unrendered === undefined || !rendersToday) return judgement;
        const remedy = `Correct the value that Helm names. To reproduce the error, do a dry run of your usual Helm upgrade with ${VALUES.haEnabled} and ${VALUES.raftEnabled} set to true.`;
        return fail(`Helm cannot render the values for Raft: ${unrendered}`, expected, remedy);
      });
    },
    remedy: `Exempt that object from the rule in the finding, or change it in the Helm values. With one server, the chart's PodDisruptionBudget always has maxUnavailable 0. To avoid that, set ${VALUES.budgetEnabled} to false, and create your own with maxUnavailable 1.`,
  },
  {
    id: "replica-objects-admitted",
    stage: "replicas",
    hazard: { ids: ["F54", "F59"], loss: "the server is on Raft, and its followers cannot be added" },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines: "dry runs of the StatefulSet and the PodDisruptionBudget for all replicas",
    judge: ({ raftWrites }) => {
      const expected = "the StatefulSet and its budget are admitted with all replicas";
      return judgeObserved(raftWrites, expected, ({ replicas }) => judgeDryRuns(replicas, expected));
    },
    remedy: [
      "Exempt that object from the rule in the finding, or set the config key replicas to a number that the rule allows.",
      ...stayWithOneNode(),
    ],
  },
  {
    id: "raft-objects-tried",
    stage: "cutover",
    hazard: {
      ids: ["F54", "F59"],
      loss: "a rule that rejects one of these objects is only noticed when the values for Raft are applied",
    },
    severity: "warn",
    waivable: true,
    examines: "which dry runs of the objects for Raft you lack the permission for",
    judge: ({ raftWrites }) => {
      const expected = "the permissions for a dry run of every object";
      if (!raftWrites.known) return notApplicable("no dry run was made");
      const { cutover, replicas } = raftWrites.value;
      const lacking = [...new Set([...cutover, ...replicas].flatMap(({ lacks }) => lacks ?? []))];
      return failIfAny(
        lacking.map((permission) => `you may not ${permission}`),
        "every dry run was made",
        expected,
      );
    },
    remedy: [
      `Ask an administrator to bind the Role openbao-raft-migration-dry-runs to you (${docsPath("security.md#kubernetes-permissions")}), or to run the preview once:`,
      pulumi("preview"),
    ],
  },
  {
    id: "clients-served",
    stage: "cutover",
    hazard: {
      ids: ["F105", "I9"],
      loss: "clients lose access to the server as soon as the values for Raft are applied, which is before the planned outage",
    },
    severity: "block",
    waivable: true,
    examines: `routes and Services that the values for Raft change, a dry run of the label ${ACTIVE_LABEL}, and host names of external-dns`,
    judge: (state, config) => {
      const { raftWrites, method } = state;
      const { namespace, release } = config;
      const expected = "every route and Service keeps reaching the server until the cutover stops it";
      return judgeObserved(raftWrites, expected, ({ routes, services }) => {
        const host = services.find(({ name }) => name === standbyService(release))?.hostName;
        if (host !== undefined) {
          const found = `external-dns would send ${host} to Service ${standbyService(release)}, too, which has no endpoint before stage replicas`;
          return fail(found, expected, [
            `Set ${VALUES.standbyServiceEnabled} to false.`,
            applyValues(config),
          ]);
        }
        const active = activeService(release);
        const hasActive = [...services, ...valueOr(state.services, [])].some(({ name }) => name === active);
        const stranded = (routes?.names ?? []).filter((name) => !name.startsWith("Service"));
        if (!hasActive && stranded.length > 0 && isServerExposed(state, config)) {
          const found = `${shortList(stranded)} would use Service ${active}, which is disabled`;
          return fail(found, expected, [KEEP_ROUTES, applyValues(config)]);
        }
        // On the other migration methods the values are applied after the stop.
        if (routes === undefined || method.startsEmpty)
          return pass("no route changes before the server is stopped", expected);
        return judgeLabel(routes, namespace, expected);
      });
    },
    remedy: `Allow this user to set the label ${ACTIVE_LABEL} on the server's pod.`,
  },
  {
    id: ADDED_CHECK,
    stage: "cutover",
    hazard: {
      ids: ["F105"],
      loss: "OpenBao becomes reachable from outside the cluster at new addresses or node ports, which your firewall rules and source ranges may not cover",
    },
    severity: "block",
    waivable: true,
    examines:
      "whether the Services that the values for Raft add are load balancers, have node ports or external IPs, or are annotated to be exposed",
    judge: (state, config) => {
      const expected = "no new Service that is reachable from outside the cluster";
      return judgeObserved(state.raftWrites, expected, ({ services, routes }) => {
        const exposed = services.filter(({ exposure }) => exposure !== undefined);
        // Once the cutover has created the Services, the verdict "pass" would turn their waiver into an error.
        const isSpent = migrationHasBegun(state) && config.waivers.some(({ check }) => check === ADDED_CHECK);
        if (exposed[0] === undefined)
          return isSpent ? notApplicable("the Services exist") : pass("none", expected);
        const isScraped = valueOr(state.monitoring, undefined)?.monitors.some(({ isOfChart }) => isOfChart);
        return fail(
          `the chart would add ${exposed.map(({ name }) => `Service ${name}`).join(" and ")} with ${clean(exposed[0].exposure ?? "")}`,
          expected,
          closedServicesRemedy(config, state.takenAt, [
            ...(routes === undefined ? [] : [KEEP_ROUTES]),
            ...(isScraped === true ? [KEEP_METRICS] : []),
          ]),
        );
      });
    },
    remedy: (config, now) => closedServicesRemedy(config, now, [KEEP_ROUTES]),
  },
];

const KEEP_METRICS =
  "On Raft, the chart's ServiceMonitor scrapes only through the active Service. So add the monitor that check servers-scraped prints before the cutover, or you get no metrics.";

/** @param also what else has to change without those Services */
function closedServicesRemedy(config: MigrationConfig, now: string, also: readonly string[]): RemedyPart[] {
  return [
    `Set ${VALUES.activeServiceEnabled} and ${VALUES.standbyServiceEnabled} to false in the Helm values. That changes nothing for the present server, and clients keep its address.`,
    ...also,
    applyValues(config),
    "If you want these Services, and have restricted who can reach them, waive this check instead:",
    waive(ADDED_CHECK, "The new Services may be reachable from outside", config, now),
  ];
}

function judgeLabel(
  { names, label }: NonNullable<RaftWritesView["routes"]>,
  namespace: string,
  expected: string,
): Judgement {
  const routeChange = `${shortList(names)} will lead to the pod with the label ${ACTIVE_LABEL}`;
  if (label.answer === "admitted") return pass(`${routeChange}, which the program sets`, expected);
  if (label.lacks !== undefined) {
    const remedy = `Add "${label.lacks}" in namespace ${namespace} to this user's Role (${docsPath("security.md#kubernetes-permissions")}).`;
    return fail(`${routeChange}, and this user may not ${label.lacks} to set it`, expected, remedy);
  }
  return (label.answer === "refused" ? fail : unclear)(
    `${routeChange}, which is refused: ${label.words}`,
    expected,
    label.answer === "refused" ? undefined : UNDECIDED,
  );
}

/**
 * Fails if a dry run was rejected. The finding quotes only the message for the first object, because one rule
 * usually rejects several objects with the same message.
 */
function judgeDryRuns(views: readonly WriteView[], expected: string): Judgement {
  if (views.length === 0) return notApplicable("no object has to be created or changed");
  const tried = views.filter(({ lacks }) => lacks === undefined);
  for (const [answer, judge, remedy] of [
    ["refused", fail, undefined],
    ["unknown", unclear, UNDECIDED],
  ] as const) {
    const [first, ...others] = tried.filter((one) => one.answer === answer);
    if (first === undefined) continue;
    const names = [...new Set(others.map(({ what }) => what))].filter((what) => what !== first.what);
    return judge(
      `${first.what}: ${first.words}${names.length === 0 ? "" : `; the same applies to ${shortList(names)}`}`,
      expected,
      remedy,
    );
  }
  return pass(amount(tried.length, "dry run"), expected);
}
