import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  type Check,
} from "../../checks/check.ts";
import { kubectl, removeConfig, docsPath } from "../../../config/commands.ts";
import { helmReleaseOf } from "../../../release/release.ts";
import { valueOr } from "../../read/observed.ts";
import { withFlux } from "../../checks/shared/withDelivery.ts";
import { APPLIER_LABELS } from "../../../release/flux/fluxOwner.ts";
import { OPERATOR_GROUP } from "../../../release/flux/resourceSet.ts";
import type { OwnerInChain } from "./readFlux.ts";

/** Checks for Flux objects and settings that could undo or disturb the cutover. */
export const fluxChecks: readonly Check[] = [
  // Suspending a Kustomization does not stop its HelmRelease (fluxcd/flux2#5341), and a Kustomization that
  // reconciles can remove spec.suspend from the objects that it applies.
  {
    id: "owners-known",
    stage: "cutover",
    hazard: {
      ids: ["I1", "I38", "F53"],
      loss: "a Kustomization that the program does not know resumes the HelmRelease during the cutover",
    },
    severity: "block",
    waivable: true,
    examines: "the chain of Flux Kustomizations and ResourceSets that own the HelmRelease",
    judge: withFlux(({ owners }) => {
      const expected =
        "every Kustomization or ResourceSet that owns the HelmRelease, according to its labels, exists";
      return judgeObserved(owners, expected, (list) => {
        const missing = list.filter((one) => one.isMissing);
        const names = (some: readonly OwnerInChain[]) =>
          some
            .map(
              (one) =>
                `${one.kind === "ResourceSet" ? "ResourceSet " : ""}${one.namespace}/${one.name}${one.suspended ? " (suspended)" : ""}`,
            )
            .join(", ");
        const above = list.filter((one) => !one.willPause);
        const parentsNote = above.length === 0 ? "" : `; will be told not to reconcile it: ${names(above)}`;
        return missing.length > 0
          ? fail(
              missing.map((one) => `${one.kind} ${one.namespace}/${one.name} does not exist`).join(", "),
              expected,
            )
          : pass(
              list.length === 0
                ? "no Kustomization applies the HelmRelease"
                : `will be suspended: ${names(list.filter((one) => one.willPause))}${parentsNote}`,
              expected,
            );
      });
    }),
    remedy: (config, _now, state) => {
      const chain = state === undefined ? [] : valueOr(state.owners, []);
      const kind = chain.at(-1)?.kind === "ResourceSet" ? "ResourceSet" : "Kustomization";
      const resource =
        kind === "ResourceSet"
          ? `resourcesets.${OPERATOR_GROUP}`
          : "kustomizations.kustomize.toolkit.fluxcd.io";
      // The labels that name the missing owner are on the object below it.
      const {
        kind: below,
        name,
        namespace,
      } = chain.at(-2) ?? { kind: "HelmRelease", ...helmReleaseOf(config) };
      const labels = ["name", "namespace"].map((label) => `${APPLIER_LABELS[kind]}/${label}-`);
      return [
        `This lists the ${kind}s:`,
        kubectl(["get", resource], "all-namespaces"),
        "If the missing one was removed on purpose, remove the labels that name it:",
        kubectl(["label", below.toLowerCase(), name, ...labels], { namespace }),
      ];
    },
  },
  // See fluxoperator.dev, ResourceSet, reconciliation configuration.
  {
    id: "resource-set-template",
    stage: "cutover",
    hazard: {
      ids: ["F110"],
      loss: "stage land cannot commit the values or check them, so Flux stays paused after the migration",
    },
    severity: "block",
    waivable: true,
    explains: ["git-landing"],
    examines: "whether a ResourceSet applies the HelmRelease, whether it is disabled, and the config key git",
    judge: withFlux(({ owners }, { git }) => {
      const expected =
        "a ResourceSet that is enabled, and no config key git, if the HelmRelease is in its template";
      return judgeObserved(owners, expected, (list) => {
        const [nearest] = list;
        if (nearest?.kind !== "ResourceSet") return notApplicable("no ResourceSet applies the HelmRelease");
        const found = `the HelmRelease is in the template of ResourceSet ${nearest.namespace}/${nearest.name}`;
        if (git !== undefined)
          return fail(`${found}, which this program cannot edit`, expected, [
            "Remove the config key git. Stage land then gives you the values to commit, and checks the template:",
            removeConfig("git"),
          ]);
        const disabled = list.find((one) => one.willPause && one.suspended && !one.pausedByUs);
        return disabled === undefined
          ? pass(found, expected)
          : fail(`${found}, and ResourceSet ${disabled.namespace}/${disabled.name} is disabled`, expected);
      });
    }),
    remedy: `Enable the ResourceSet before the migration, because only the Flux Operator can render its template (${docsPath("delivery.md#flux")}).`,
  },
  // See fluxcd.io, Kustomization, dependencies.
  {
    id: "waiting-kustomizations",
    stage: "cutover",
    hazard: {
      ids: ["I38"],
      loss: "from stage cutover until the end of stage land, these Kustomizations do not apply new commits",
    },
    severity: "warn",
    waivable: true,
    examines: "Kustomizations that depend on the one that will be suspended, and have the same source",
    judge: withFlux(({ dependents }) => {
      const expected = "no Kustomization depends on the one that will be suspended";
      return judgeObserved(dependents, expected, (names) => failIfAny(names, "none", expected));
    }),
    remedy:
      "Merge urgent changes before stage cutover, and continue to stage land soon after it. Or remove the HelmRelease's Kustomization from their spec.dependsOn.",
  },
  // See fluxcd/flux2#5916.
  {
    id: "flux-remediation",
    stage: "cutover",
    hazard: {
      ids: ["I8", "F54"],
      loss: "after the migration, Flux uninstalls the server if an upgrade fails",
    },
    severity: "warn",
    waivable: true,
    examines: "upgrade and install remediation of the HelmRelease",
    judge: withFlux(({ release }) => {
      const expected =
        "a remediation strategy that rolls a failed upgrade back and does not uninstall it (the program turns remediation off during the migration)";
      return judgeExisting(release, "the release", expected, (value) => {
        if (value.pausedByUs) return notApplicable("this program has paused the release");
        const found = `upgrade retries ${value.upgradeRetries ?? 0}, strategy ${value.upgradeStrategy ?? "rollback"}, install retries ${value.installRetries ?? 0}`;
        return value.upgradeStrategy === "uninstall" ? fail(found, expected) : pass(found, expected);
      });
    }),
    remedy: "Set spec.upgrade.remediation.strategy of the HelmRelease to rollback in Git.",
  },
  // See fluxcd.io helmreleases, upgrade configuration.
  {
    id: "values-preserved",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "after a rollback, Helm keeps the values for Raft, and the old server does not start",
    },
    severity: "block",
    waivable: true,
    examines: "spec.upgrade.preserveValues of the HelmRelease",
    judge: withFlux(({ release }) => {
      const expected = "preserveValues is not set, so that Helm drops values that are removed";
      return judgeExisting(release, "the release", expected, ({ preservesValues }) =>
        preservesValues ? fail("preserveValues: true", expected) : pass("not set", expected),
      );
    }),
    remedy:
      "Write the values that Helm preserves into spec.values of the HelmRelease, and remove spec.upgrade.preserveValues.",
  },
];
