import { kubectl, own, pulumi, removeConfig, setConfig } from "../../../config/commands.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { REHEARSAL_LABEL } from "../../../run/evidence/rehearsalLabel.ts";
import { needsRaftValues } from "../../diagnosis/oldValues.ts";
import { diagnose, remedyWithWarning } from "../../diagnosis/diagnosis.ts";
import { contradictions } from "./contradictions.ts";
import { isPastOldServer, hasLanded } from "../../derived/progress.ts";
import { valueOr } from "../../read/observed.ts";
import { fail, notApplicable, pass, judgeObserved, type Check } from "../check.ts";
import { describeOtherNamespace, otherNamespaceRemedy } from "../../../access/provenTarget.ts";
import { migratedRelease } from "../../../run/state/releaseJournal.ts";
import { clean } from "../../../text/text.ts";

const CHOOSE_CONTEXT: readonly RemedyPart[] = [
  "If this is the wrong cluster, list your contexts, and put the right one into the config key context:",
  kubectl(["config", "get-contexts"], "cluster"),
];

/**
 * Checks that the run targets the right server, and that the server uses the right store. If either is wrong,
 * the results of the other checks are meaningless.
 */
export const targetChecks: readonly Check[] = [
  {
    id: "stack-target",
    stage: "every",
    hazard: {
      ids: ["F5", "F66"],
      loss: "Pulumi skips steps that it ran on another server, and reports a migration that has not happened",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    examines: `the namespace's uid, compared with the config key namespaceUid and the stack output "target", and the label ${REHEARSAL_LABEL}`,
    judge: ({ namespace, stackTarget, rehearsal }, config) => {
      const expected = "the namespace that this stack has worked on before, unless the stack is new";
      const currentNamespace = valueOr(namespace, undefined);
      if (currentNamespace === undefined) return notApplicable("there is no namespace");
      const { uid } = currentNamespace;
      if (config.namespaceUid !== undefined && config.namespaceUid !== uid)
        return fail(
          describeOtherNamespace(config.namespace, uid, config.namespaceUid),
          expected,
          otherNamespaceRemedy(uid),
        );
      const previousTarget = valueOr(stackTarget, undefined);
      if (previousTarget !== undefined && previousTarget.namespaceUid !== currentNamespace.uid) {
        return fail(
          `this stack has worked on namespace "${previousTarget.namespace}" in context "${previousTarget.context}" (uid ${previousTarget.namespaceUid}); this namespace "${config.namespace}" is another one (uid ${currentNamespace.uid})`,
          expected,
          [
            "To continue with the server that this stack began with:",
            setConfig({ context: previousTarget.context, namespace: previousTarget.namespace }),
            "To use the stack for this namespace instead, remove its steps from Pulumi's state. That leaves OpenBao as it is:",
            pulumi("destroy"),
          ],
        );
      }
      const isRehearsal = rehearsal.known && rehearsal.value === undefined;
      // The label that marks a rehearsal's namespace never blocks a rollback, because the migration has
      // already begun in this namespace.
      if (currentNamespace.labels[REHEARSAL_LABEL] !== "true" || isRehearsal || config.rollback)
        return pass(
          previousTarget === undefined ? "the stack is new" : `uid ${currentNamespace.uid}`,
          expected,
        );
      return fail(
        `namespace "${config.namespace}" is labelled as a rehearsal, but this stack is not a rehearsal (rehearsal.throwAway is not true)`,
        expected,
        [
          ...CHOOSE_CONTEXT,
          "If this is the real server, remove the label:",
          kubectl(["label", "namespace", config.namespace, `${REHEARSAL_LABEL}-`], "cluster"),
        ],
      );
    },
    remedy: CHOOSE_CONTEXT,
  },
  {
    id: "settings-unchanged",
    stage: "every",
    hazard: {
      ids: ["F5"],
      loss: "the steps misjudge what the cutover has done, and the server may not start",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    examines:
      "the config key release, compared with the journal and the stored settings, and from the stop of the old server until stage land also carry, delivery and performanceMultiplier",
    judge: (state, config) => {
      const release = migratedRelease(valueOr(state.journal, []), valueOr(state.settings, undefined));
      if (release !== undefined && release !== config.release)
        return fail(
          `the config key release is ${config.release}`,
          `release ${clean(release)}, whose migration the journal of this namespace records`,
          ["To continue with that release:", setConfig({ release })],
        );
      if (!isPastOldServer(state) || hasLanded(state))
        return notApplicable("the settings are only fixed from the stop of the old server until stage land");
      const wrong = contradictions(state, config);
      if (wrong.length === 0)
        return pass("no setting has changed", "the settings with which the cutover ran");
      // The config is only valid without the keys of the other migration method.
      const isBackToMigrate = wrong.some(({ key, recorded }) => key === "carry" && recorded === "migrate");
      const unused = (["snapshot", "reseed"] as const).filter((key) => isBackToMigrate && config[key]);
      return fail(
        wrong.map(({ key }) => `the config key ${key} is ${config[key]}`).join(", and "),
        `${wrong.map(({ key, recorded }) => `${key} ${recorded}`).join(" and ")}, with which the cutover ran`,
        [
          "Set the config back. It can change again after a rollback to the old storage, or after stage land:",
          setConfig(Object.fromEntries(wrong.map(({ key, recorded }) => [key, recorded]))),
          ...unused.map(removeConfig),
        ],
      );
    },
    remedy: "Set the config keys back to the values that the finding names.",
  },
  {
    id: "old-values-again",
    stage: "every",
    hazard: {
      ids: ["I1", "F68"],
      loss: "Raft has lost its followers, and the first server starts on the old store, which is out of date, or blocked by the fence file that this program put there",
    },
    severity: "block",
    waivable: false,
    explains: "all",
    examines: "the storage type in the server's ConfigMap, once the data is on Raft",
    judge: (state, config) => {
      const expected = "the Helm values for Raft, because the data is on Raft";
      if (!needsRaftValues(state)) return notApplicable("the migration has not put the data on Raft");
      return judgeObserved(state.renderedStorage, expected, (storage) => {
        const diagnosis = diagnose(state, config);
        return diagnosis.state === "old-values"
          ? fail(diagnosis.cause, expected, remedyWithWarning(diagnosis))
          : pass(`storage ${storage ?? "in another file"}`, expected);
      });
    },
    remedy: [
      "Revert that change of the Helm values. The status command then shows how to continue:",
      own("status"),
    ],
  },
];
