import { usesDelivery } from "../../../config/deliveryConfig.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { failIfAny, notApplicable, judgeObserved, type Check } from "../../checks/check.ts";
import { isPastStage } from "../../derived/progress.ts";
import { docsPath, kubectl } from "../../../config/commands.ts";
import { valueOr } from "../../read/observed.ts";
import { partsOf } from "../../../config/remedy.ts";

/**
 * Checks for Argo CD Applications that could undo the cutover, whether Argo CD applies the chart itself or
 * runs next to Flux or Helm.
 */
export const argoChecks: readonly Check[] = [
  // See argo-cd.readthedocs.io, automated sync.
  {
    id: "argo-applications",
    stage: "cutover",
    hazard: {
      ids: ["I1", "I38", "F53"],
      loss: "an Application with automated sync restores the old Helm values during the cutover",
    },
    severity: "block",
    waivable: true,
    examines: "Argo CD Applications with objects in OpenBao's namespace, and spec.syncPolicy.automated",
    judge: (state, config) => {
      if (deliveryOf(config).userAppliesValues)
        return notApplicable("check argo-sync covers the Application that applies the server");
      if (usesDelivery("argocd", config))
        return notApplicable("this program pauses the Application that applies the server");
      const expected = "no Application with automated sync until stage land has ended";
      if (isPastStage(state, "land")) return notApplicable("the change is in Git");
      return judgeObserved(state.argo, expected, (applications) => {
        if (applications === undefined) return notApplicable("Argo CD is not installed");
        const automatedApplications = applications.filter((one) => one.automated);
        return failIfAny(
          automatedApplications.map(({ name, madeBy }) =>
            madeBy === undefined
              ? name
              : `${name} (ApplicationSet ${madeBy} would turn the sync on again, so change the ApplicationSet)`,
          ),
          applications.length === 0 ? "none" : `paused: ${applications.map(({ name }) => name).join(", ")}`,
          expected,
        );
      });
    },
    remedy: (_config, _now, state) => [
      "Turn off the automatic sync of each such Application until stage land has ended. If an ApplicationSet or another Application creates it, make the change there.",
      ...((state && valueOr(state.argo, undefined)) ?? [])
        .filter(({ automated, madeBy }) => automated && madeBy === undefined)
        .map(({ name }) => {
          const [namespace = "", application = ""] = name.split("/");
          const patch = JSON.stringify({ spec: { syncPolicy: { automated: null } } });
          return kubectl(["patch", "applications.argoproj.io", application, "--type", "merge", "-p", patch], {
            namespace,
          });
        }),
    ],
  },
  // See argo-cd.readthedocs.io, ApplicationSet, ignore certain changes; sync options.
  {
    id: "argo-sync",
    stage: "cutover",
    hazard: {
      ids: ["I38", "F53"],
      loss: "Argo CD restarts the server while its data is being copied, and the run stops while OpenBao is not available",
    },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    examines:
      "the Argo CD Application that applies the server, and the ApplicationSet or Application that creates it",
    judge: (state, config) => {
      const expected =
        "an Application whose automated sync this program can turn off while the server is stopped";
      if (!deliveryOf(config).userAppliesValues) return notApplicable("delivery is not external");
      return judgeObserved(state.argo, expected, (applications = []) => {
        const serverApplications = applications.filter(({ appliesServer }) => appliesServer);
        return failIfAny(
          serverApplications.flatMap(({ name, putBackBy }) =>
            putBackBy === undefined
              ? []
              : [`${putBackBy.name} would turn the automated sync of ${name} on again`],
          ),
          serverApplications.length === 0
            ? "no Application in this cluster applies the server"
            : serverApplications.map(({ name }) => name).join(", "),
          expected,
        );
      });
    },
    remedy: (_config, _now, state) => [
      `Make the ApplicationSet or Application that creates it ignore the sync policy (${docsPath("delivery.md#other-tools-that-apply-the-chart")}).`,
      ...((state && valueOr(state.argo, undefined)) ?? []).flatMap(({ putBackBy }) =>
        putBackBy === undefined ? [] : partsOf(putBackBy.remedy),
      ),
    ],
  },
];
