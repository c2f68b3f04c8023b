import { deliveryOf } from "../../release/deliveryOf";
import { helmReleaseOf } from "../../release/helmRelease";
import { isExact, plainVersion } from "./versionChecks";
import {
  fail,
  notApplicable,
  pass,
  seen,
  seenObject,
  shortList,
  unclear,
  type Check,
  type Judgement,
} from "./check";
import { amount, shellWord } from "../../cluster/text";
import { configKey, type MigrationConfig } from "../../config/configSchema";
import { valueOr, type Observed } from "../read/observed";
import type { ClusterState } from "../read/clusterState";

/** What every other check needs. */
export const baseChecks: readonly Check[] = [
  {
    id: "api-reachable",
    stage: "every",
    hazard: { ids: ["F11"], loss: "nothing can be observed, so nothing can be judged" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    observe: "kubeconfig, and the API server's version",
    judge: ({ api }) =>
      seen(api, "a kubeconfig that reaches the API server", ({ version }) => pass(version, "an answer")),
    remedy: "kubectl --context CONTEXT version; then pulumi config set openbao-migration:context CONTEXT",
  },
  {
    id: "namespace-exists",
    stage: "every",
    hazard: { ids: ["I3"], loss: "the program would look at the wrong cluster or namespace" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    observe: "the namespace",
    judge: ({ namespace, serversNear }, config) =>
      seen(namespace, "the namespace of OpenBao", (value) =>
        value === undefined
          ? {
              ...fail(`no namespace "${config.namespace}"`, "the namespace of OpenBao"),
              ...rightNames(serversNear, config),
            }
          : pass(config.namespace, "the namespace of OpenBao"),
      ),
    remedy: "pulumi config set openbao-migration:namespace NAMESPACE (and check openbao-migration:context)",
  },
  {
    id: "helm-release-exists",
    stage: "every",
    hazard: {
      ids: ["I1", "I38"],
      loss: "the program cannot pause what installs the release, and that would put the old storage back",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blinds: true,
    observe: "the Flux HelmRelease, or the release that Helm itself knows",
    judge: (snapshot, config) => {
      const { kind } = deliveryOf(config);
      const { namespace, name } = helmReleaseOf(config);
      const expected = `${kind} "${name}" in namespace "${namespace}"`;
      if (spaceIsMissing(snapshot.namespace)) return unclear("the namespace does not exist", expected);
      return seen(snapshot.release, expected, (release) =>
        release === undefined
          ? fail(`no such ${kind}`, expected)
          : pass(`chart ${release.chart} ${release.chartVersion}`.trim(), expected),
      );
    },
    remedy:
      "pulumi config set openbao-migration:release NAME; kubectl get helmreleases -A or helm list -n NAMESPACE -a shows it. Where the HelmRelease has another name or namespace than the StatefulSet, set openbao-migration:helmRelease (docs/delivery.md). Flux has to be 2.3 or newer",
  },
  {
    id: "stateful-set-exists",
    stage: "every",
    hazard: { ids: ["F41"], loss: "there is no server to move" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blinds: true,
    explains: ["helm-release-exists", "delivery-fits", "source-unsealed", "data-claim-bound"],
    observe: "the StatefulSet that the HelmRelease renders",
    judge: (snapshot, config) => {
      const expected = `StatefulSet "${config.release}"`;
      if (spaceIsMissing(snapshot.namespace)) return unclear("the namespace does not exist", expected);
      return seen(snapshot.statefulSet, expected, (set) =>
        set === undefined
          ? {
              ...fail(`no such StatefulSet${elsewhere(snapshot.release)}`, expected),
              ...rightNames(snapshot.serversNear, config),
            }
          : pass(`${amount(set.replicas, "replica")}, ${set.readyReplicas} ready`, expected),
      );
    },
    remedy:
      "set openbao-migration:release and openbao-migration:namespace to those of the StatefulSet: kubectl get statefulsets -A shows it. Do not rename the release, since Flux would uninstall OpenBao first",
  },
  {
    id: "release-settled",
    stage: "cutover",
    hazard: {
      ids: ["F53", "F54"],
      loss: "an upgrade that still runs, or has failed, disturbs the cutover",
    },
    severity: "block",
    waivable: true,
    observe: "condition Ready and the generations of the HelmRelease",
    judge: ({ release }) => {
      const expected = "Ready is True for the newest generation";
      return seenObject(release, "the HelmRelease", expected, (value) => {
        if (value.pausedByUs) return notApplicable("the program has paused it");
        if (value.suspended) {
          // Step flip applies the whole release, and so every change that somebody has asked for since.
          const { chartVersion, runningChart = chartVersion } = value;
          const next = isExact(chartVersion) && plainVersion(chartVersion) !== plainVersion(runningChart);
          return next
            ? fail(`suspended by someone, asks for chart ${chartVersion}, running ${runningChart}`, expected)
            : pass("suspended by someone", expected);
        }
        const generations = `generation ${value.generation ?? "?"}, observed ${value.observedGeneration ?? "none"}`;
        return value.ready === "True" && value.generation === value.observedGeneration
          ? pass(`Ready, ${generations}`, expected)
          : fail(
              `Ready is ${value.ready ?? "absent"} (${value.readyReason || "no reason"}), ${generations}`,
              expected,
            );
      });
    },
    remedy:
      "flux get helmrelease RELEASE -n NAMESPACE or helm history RELEASE -n NAMESPACE says why; correct it, then preview again",
    source: "helm-controller#1559",
  },
  {
    id: "clock-skew",
    stage: "every",
    hazard: { ids: ["F60"], loss: "the age of a backup, a snapshot or the rehearsal's evidence is misread" },
    severity: "warn",
    waivable: true,
    alsoRollback: true,
    observe: "this machine's time against the time that the API server puts on an object in a dry run",
    judge: ({ serverTime, takenAt }) => {
      const expected = "less than 60 s apart";
      return seen(serverTime, expected, (text) => {
        const seconds = Math.abs(Date.parse(text) - Date.parse(takenAt)) / 1000;
        if (Number.isNaN(seconds)) return unclear("the API server gave no time", expected);
        const found = `${Math.round(seconds)} s apart`;
        return seconds < 60 ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: "timedatectl set-ntp true on the machine that is wrong",
    source: "docs/codes.md F60",
  },
];

/** A remedy with the servers that the cluster has instead; nothing where it has none. */
function rightNames(
  near: ClusterState["serversNear"],
  config: MigrationConfig,
): Pick<Judgement, "remedy" | "steps"> {
  const servers = valueOr(near, []);
  const [only] = servers;
  if (only === undefined) return {};
  const names = shortList(
    servers.map(({ namespace, release }) => `StatefulSet ${release} in namespace ${namespace}`),
  );
  if (servers.length > 1)
    return {
      remedy: `set openbao-migration:namespace and openbao-migration:release to one of these: ${names}`,
    };
  const wrong = (["namespace", "release"] as const).filter((key) => only[key] !== config[key]);
  return {
    remedy: `this cluster has OpenBao as ${names}. If that is the one to move:`,
    steps: wrong.map((key) => `pulumi config set ${configKey(key)} ${shellWord(only[key])}`),
  };
}

function spaceIsMissing(namespace: Observed<unknown>): boolean {
  return namespace.known && namespace.value === undefined;
}

/** Where the StatefulSet is instead, if the HelmRelease says so. */
function elsewhere(release: ClusterState["release"]): string {
  const installed = release.known ? release.value?.installed : undefined;
  if (installed?.why === undefined) return "";
  const { why, statefulSet, namespace } = installed;
  return ` here: with ${why}, the HelmRelease makes StatefulSet ${statefulSet} in namespace ${namespace}`;
}
