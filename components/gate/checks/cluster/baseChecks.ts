import { deliveryOf } from "../../../release/deliveryOf.ts";
import { helmReleaseOf } from "../../../release/release.ts";
import {
  fail,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  unclear,
  unread,
  type Check,
  type Judgement,
} from "../check.ts";
import { amount } from "../../../text/text.ts";
import { docsPath, helm, kubectl, setConfig } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { hasLeftOldStore, isPausedBeforeStop } from "../../derived/progress.ts";
import { valueOr, type Observed } from "../../read/observed.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { SWITCH_CHART, VAULT_CHART } from "./vaultChart.ts";
import { isExact, plainVersion } from "../../../text/version.ts";

const FIND_SERVER: readonly RemedyPart[] = [
  "Find OpenBao's StatefulSet, and put its namespace and name into the config keys namespace and release. If it is not listed, check the config key context.",
  kubectl(["get", "statefulsets"], "all-namespaces"),
];

/**
 * Checks the basics that the other checks depend on: the API server, the namespace, the release, the
 * StatefulSet and the clock.
 */
export const baseChecks: readonly Check[] = [
  {
    id: "api-reachable",
    stage: "every",
    hazard: { ids: ["F11"], loss: "the program cannot read the cluster, so no other check can run" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    examines: "kubeconfig, and the API server's version",
    judge: ({ api }) =>
      api.known
        ? pass(api.value.version, "an answer from the API server")
        : unclear(api.why, "a kubeconfig that reaches the API server"),
    remedy: [
      "Check that your kubeconfig reaches the cluster. To use a context other than the current one, set the config key context.",
      kubectl(["version"], "cluster"),
    ],
  },
  {
    id: "namespace-exists",
    stage: "every",
    hazard: { ids: ["F98"], loss: "the program would work on the wrong cluster or namespace" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    examines: "the namespace",
    judge: ({ namespace, serversNear }, config) =>
      judgeObserved(namespace, "the namespace of OpenBao", (value) =>
        value === undefined
          ? {
              ...fail(`no namespace "${config.namespace}"`, "the namespace of OpenBao"),
              ...suggestServerNames(serversNear, config),
            }
          : pass(config.namespace, "the namespace of OpenBao"),
      ),
    remedy: FIND_SERVER,
  },
  {
    id: "helm-release-exists",
    stage: "every",
    hazard: {
      ids: ["F98", "I1", "I38"],
      loss: "the program cannot pause the tool that installs the release, and that tool would switch the server back to the old storage",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blocksOtherChecks: true,
    examines: "the Flux HelmRelease, or Helm's own record of the release",
    judge: (state, config) => {
      const { kind } = deliveryOf(config);
      const { namespace, name } = helmReleaseOf(config);
      const expected = `${kind} "${name}" in namespace "${namespace}"`;
      if (isNamespaceMissing(state.namespace)) return unread("the namespace does not exist", expected);
      return judgeObserved(state.release, expected, (release) =>
        release === undefined
          ? fail(`no such ${kind}`, expected)
          : pass(`chart ${release.chart} ${release.chartVersion}`.trim(), expected),
      );
    },
    remedy: ({ delivery }) =>
      ({
        flux: [
          `Find the HelmRelease, which needs Flux 2.3 or newer. If it has another name or namespace than the StatefulSet, set config key helmRelease (${docsPath("delivery.md")}).`,
          kubectl(["get", "helmreleases"], "all-namespaces"),
        ],
        helm: ["Find the release, and put its name into config key release:", helm(["list"])],
        argocd: FIND_SERVER,
        external: FIND_SERVER,
      })[delivery],
  },
  {
    id: "stateful-set-exists",
    stage: "every",
    hazard: { ids: ["F98"], loss: "there is no server to migrate" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blocksOtherChecks: true,
    explains: ["helm-release-exists", "delivery-fits", "source-unsealed", "data-claim-bound"],
    examines: "the StatefulSet that the HelmRelease renders",
    judge: (state, config) => {
      const expected = `StatefulSet "${config.release}"`;
      if (isNamespaceMissing(state.namespace)) return unread("the namespace does not exist", expected);
      return judgeObserved(state.statefulSet, expected, (set) =>
        set === undefined
          ? {
              ...fail(`no such StatefulSet${describeActualLocation(state.release)}`, expected),
              ...suggestServerNames(state.serversNear, config),
            }
          : pass(`${amount(set.replicas, "replica")}, ${set.readyReplicas} ready`, expected),
      );
    },
    remedy: [...FIND_SERVER, "Do not rename the release to fit the config: that would uninstall OpenBao."],
  },
  {
    id: "official-chart",
    stage: "every",
    hazard: {
      ids: ["F116"],
      loss: "the program expects the paths and variables of OpenBao's chart, so the server may stay down after the cutover",
    },
    severity: "block",
    waivable: true,
    explains: "all",
    examines: "the name of the server's container",
    judge: (state, { release }) => {
      if (valueOr(state.release, undefined)?.pausedByUs === true || hasLeftOldStore(state))
        return notApplicable("the cutover has begun");
      return valueOr(state.statefulSet, undefined)?.isFromVaultChart === true
        ? fail(`StatefulSet ${release} comes from ${VAULT_CHART}`, "the official OpenBao chart")
        : notApplicable("HashiCorp's chart was not found");
    },
    remedy: SWITCH_CHART,
  },
  {
    id: "release-settled",
    stage: "cutover",
    hazard: {
      ids: ["F53", "F54"],
      loss: "a Helm upgrade that is still running or has failed would interfere with the cutover",
    },
    severity: "block",
    waivable: true,
    explains: ["helm-renders-same", "pod-revision", "version-target", "immutable-fields"],
    examines:
      "the HelmRelease's Ready condition, generation and observed generation, or the status of Helm's newest revision",
    judge: (state, config) => {
      const { release } = state;
      const expected = "a release whose Ready condition is True for its newest generation";
      return judgeExisting(release, "the release", expected, (value) => {
        // The user's own tool keeps applying the release until the server stops.
        const isStillApplied = deliveryOf(config).userAppliesValues && isPausedBeforeStop(state);
        if (value.pausedByUs && !isStillApplied) return notApplicable("this program has paused the release");
        if (value.suspended && !isStillApplied) {
          // Step flip, which switches the Helm values to Raft, applies the whole release, including every
          // change that was made while the release was suspended.
          const { chartVersion, runningChart = chartVersion } = value;
          const next = isExact(chartVersion) && plainVersion(chartVersion) !== plainVersion(runningChart);
          return next
            ? fail(
                `suspended by someone, and specifies chart ${chartVersion} while ${runningChart} is running`,
                expected,
                `Set the chart's version back to ${plainVersion(runningChart)}, in the HelmRelease and in Git. Upgrade the chart after stage land.`,
              )
            : pass("suspended by someone", expected);
        }
        if (value.stuck !== undefined)
          return fail(
            value.stuck.found,
            "a Helm release whose newest revision is deployed",
            value.stuck.remedy,
          );
        const generations = `generation ${value.generation ?? "?"}, observed ${value.observedGeneration ?? "none"}`;
        return value.ready === "True" && value.generation === value.observedGeneration
          ? pass(`Ready, ${generations}`, expected)
          : fail(
              `Ready is ${value.ready ?? "absent"} (${value.readyReason || "no reason"}), ${generations}`,
              expected,
            );
      });
    },
    remedy: (config) => [
      "If an upgrade is pending or running, wait until it has ended. Otherwise find out why the last one did not succeed, and correct that:",
      deliveryOf(config).advice.showFailure(config),
    ],
  },
  {
    id: "clock-skew",
    stage: "every",
    hazard: {
      ids: ["F60"],
      loss: "the program miscalculates the age of backups, snapshots and the last passed rehearsal",
    },
    severity: "warn",
    waivable: true,
    alsoRollback: true,
    examines:
      "this machine's clock, compared with the timestamp that the API server gives an object in a dry run",
    judge: ({ serverTime, takenAt }) => {
      const expected = "clocks that are less than 60 s apart";
      return judgeObserved(serverTime, expected, (text) => {
        const seconds = Math.abs(Date.parse(text) - Date.parse(takenAt)) / 1000;
        if (Number.isNaN(seconds)) return unread("the API server returned no timestamp", expected);
        const found = `the clocks of this machine and the cluster are ${Math.round(seconds)} s apart`;
        return seconds < 60 ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: "Switch time synchronisation (NTP) on for the machine whose clock is wrong.",
  },
];

/** Returns a remedy that names the OpenBao servers found in the cluster, or no remedy if none was found. */
function suggestServerNames(
  near: ClusterState["serversNear"],
  config: MigrationConfig,
): Pick<Judgement, "remedy"> {
  const servers = valueOr(near, []);
  const [only] = servers;
  if (only === undefined) return {};
  const names = shortList(
    servers.map(({ namespace, release }) => `StatefulSet ${release} in namespace ${namespace}`),
  );
  if (servers.length > 1)
    return {
      remedy: `Set config keys namespace and release to one of these: ${names}.`,
    };
  const wrong = (["namespace", "release"] as const).filter((key) => only[key] !== config[key]);
  return {
    remedy: [
      `This cluster has OpenBao as ${names}. If that is the server to migrate:`,
      ...wrong.map((key) => setConfig({ [key]: only[key] })),
    ],
  };
}

function isNamespaceMissing(namespace: Observed<unknown>): boolean {
  return namespace.known && namespace.value === undefined;
}

/**
 * Returns the end of a message that says where the HelmRelease installs the StatefulSet instead, or "" if
 * that is not known.
 */
function describeActualLocation(release: ClusterState["release"]): string {
  const installed = release.known ? release.value?.installed : undefined;
  if (installed?.why === undefined) return "";
  const { why, statefulSet, namespace } = installed;
  return ` here: with ${why}, the HelmRelease creates StatefulSet ${statefulSet} in namespace ${namespace}`;
}
