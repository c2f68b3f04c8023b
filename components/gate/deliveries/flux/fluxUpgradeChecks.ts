import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  unclear,
  type Check,
} from "../../checks/check.ts";
import { LIST_NEEDS } from "../../../release/flux/fluxCommands.ts";
import { missingNeeds, unknownNeed } from "../../../release/flux/fluxNeeds.ts";
import { cutoverIsUnderWay, hasLeftOldStore } from "../../derived/progress.ts";
import { kubectl } from "../../../config/commands.ts";
import { restartServer } from "../../checks/shared/remedyParts.ts";
import { withFlux } from "../../checks/shared/withDelivery.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";

/**
 * Checks that Flux will be able to upgrade the release to Raft. That upgrade happens after the server is
 * stopped, so any problem with it prolongs the outage.
 */
export const fluxUpgradeChecks: readonly Check[] = [
  // See fluxcd.io, HelmRelease, dependencies.
  {
    id: "flux-needs",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "Flux does not start the new server, and OpenBao stays down until the other release or the chart is ready",
    },
    severity: "block",
    waivable: true,
    examines:
      "the HelmReleases in spec.dependsOn of the HelmRelease, and the chart that Flux has fetched for it",
    judge: withFlux((state) => {
      const expected = "the HelmRelease's dependencies and its chart are ready";
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover has begun");
      return judgeObserved(state.fluxNeeds, expected, (needs) => {
        if (needs === undefined) return notApplicable("Flux does not apply the release");
        const missing = missingNeeds(needs);
        if (missing !== undefined) return fail(missing, expected);
        const unknown = unknownNeed(needs);
        if (unknown !== undefined)
          return unclear(
            unknown,
            expected,
            "Make sure that Flux reports that source as ready, and then waive this check.",
          );
        const named = needs.map(({ object, state: readiness }) =>
          readiness === "unseen"
            ? `${object} (you lack permission to read it, so the cutover checks it through Flux before it stops the server)`
            : object,
        );
        return pass(named.length === 0 ? "the HelmRelease has no dependencies" : shortList(named), expected);
      });
    }),
    remedy: [
      "Repair that object, or remove it from spec.dependsOn in Git. This shows why it is not ready:",
      LIST_NEEDS,
    ],
  },
  // See fluxcd.io, HelmRelease, role-based access control; kubernetes.io, privilege escalation
  // prevention.
  {
    id: "flux-account",
    stage: "cutover",
    hazard: {
      ids: ["F54", "F59"],
      loss: "Flux lacks permission to create the objects that a server on Raft needs, and OpenBao stays down until you grant it",
    },
    severity: "block",
    waivable: true,
    examines:
      "the ServiceAccount that Flux uses to apply the release, and LocalSubjectAccessReviews for the permissions that Helm needs",
    judge: withFlux(({ fluxAccount }) => {
      const expected = "a ServiceAccount with all permissions that the upgrade to Raft and a rollback need";
      return judgeObserved(fluxAccount, expected, (account) => {
        if (account === undefined)
          return notApplicable("Flux applies the release with its own ServiceAccount");
        return account.lacks.length === 0
          ? pass(`ServiceAccount ${account.name}`, expected)
          : fail(`ServiceAccount ${account.name} may not ${shortList(account.lacks)}`, expected, [
              "Bind a Role with these permissions to that ServiceAccount. This lists what it has now:",
              kubectl([
                "auth",
                "can-i",
                "--list",
                "--as",
                `system:serviceaccount:${account.name.replace("/", ":")}`,
              ]),
            ]);
      });
    }),
    remedy: "Bind a Role with the missing permissions to that ServiceAccount.",
  },
  // See fluxcd.io helmreleases, values references.
  {
    id: "values-from",
    stage: "cutover",
    hazard: {
      ids: ["I1", "I35"],
      loss: "the migration works with a part of the Helm values, and could copy a credential out of a Secret, or write values that these objects override",
    },
    severity: "block",
    waivable: true,
    examines: "whether the objects in spec.valuesFrom of the HelmRelease can be read",
    judge: withFlux((state) => {
      const expected = "readable valuesFrom objects";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has begun");
      return judgeExisting(state.release, "the release", expected, ({ valuesFrom, unread }) =>
        unread.length > 0
          ? fail(`not read: ${shortList(unread)}`, expected)
          : pass(shortList(valuesFrom) || "no valuesFrom", expected),
      );
    }),
    remedy:
      "Create or correct the object, or ask for permission to read it. If it is not needed, remove it from spec.valuesFrom.",
  },
  {
    id: "values-from-secret",
    stage: "cutover",
    hazard: {
      ids: ["F69"],
      loss: "the cutover copies the server config into spec.values, where everybody who may read the HelmRelease sees the credential",
    },
    severity: "block",
    waivable: true,
    examines: "the server config, if it comes from spec.valuesFrom and that names a Secret",
    judge: withFlux((state) => {
      const expected = "no credential in a server config that comes from a Secret";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has begun");
      return judgeExisting(state.release, "the release", expected, ({ hasSecretConfig, mode }) =>
        hasSecretConfig && !(state.method.startsEmpty && mode === "raft")
          ? fail("the server config comes from spec.valuesFrom, and contains a credential", expected)
          : pass("none", expected),
      );
    }),
    remedy: (config, _now, state) => [
      `Put the credential into a Secret of its own, and pass it to the pod with ${VALUES.extraSecretEnvironmentVars}. In the same change, refer to it in the server config as "env://NAME". Wait until Flux has applied both.`,
      keepRest(VALUES.extraSecretEnvironmentVars),
      ...restartServer(config, state),
      'An audit device of the type "http" always counts as a credential. Waive this check only if its address, its headers and the rest of the config contain none.',
    ],
  },
  // See fluxcd/pkg chartutil, ChartValuesFromReferences.
  {
    id: "values-written-win",
    stage: "cutover",
    hazard: {
      ids: ["I4", "I35"],
      loss: "the chart does not get the values for Raft, and OpenBao stays down after the cutover stops it",
    },
    severity: "block",
    waivable: true,
    examines: "the entries of spec.valuesFrom that have a targetPath, because they can override spec.values",
    judge: withFlux((state) => {
      const expected = "no targetPath that overrides a value which the migration changes";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has begun");
      return judgeExisting(state.release, "the release", expected, ({ overridden }) =>
        failIfAny(overridden, "none", expected),
      );
    }),
    remedy: "Write that value into spec.values in Git, and remove the object from spec.valuesFrom.",
  },
  // See helm.sh, charts, dependencies.
  {
    id: "chart-other-parts",
    stage: "cutover",
    hazard: {
      ids: ["F102"],
      loss: "each upgrade also renders these objects again, so generated values such as a random password change",
    },
    severity: "warn",
    waivable: true,
    examines:
      "the objects of the Helm release that do not come from OpenBao's chart, if that chart is a dependency of a parent chart",
    judge: ({ otherParts }) => {
      const expected =
        "no other objects in the Helm release, because each step that changes OpenBao's values upgrades them all";
      return judgeObserved(otherParts, expected, (parts) =>
        parts === undefined
          ? notApplicable("OpenBao's chart has no parent chart")
          : failIfAny(parts, "none", expected),
      );
    },
    remedy:
      "There is nothing to do if the chart renders the same objects at each upgrade. If it generates values, such as a random password, give it fixed ones before stage cutover.",
  },
];
