import { fail, problems, notApplicable, pass, seen, seenObject, shortList, type Check } from "./check";
import { valueOr } from "../read/observed";
import { missingNeeds } from "../../release/flux/fluxNeeds";
import { cutoverIsUnderWay, hasMoved } from "../progress";

/** Whether Flux can make the upgrade to Raft. It comes after the stop: what is missing then keeps the server down. */
export const fluxUpgradeChecks: readonly Check[] = [
  {
    id: "flux-needs",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "Flux does not start the new server, and OpenBao stays down until the other release or the chart is ready",
    },
    severity: "block",
    waivable: true,
    observe:
      "the HelmReleases in spec.dependsOn of the HelmRelease, and the chart that Flux has fetched for it",
    judge: (snapshot) => {
      const expected = "each is ready";
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover has begun");
      return seen(snapshot.fluxNeeds, expected, (needs) => {
        if (needs === undefined) return notApplicable("Flux does not apply the release");
        const missing = missingNeeds(needs);
        if (missing !== undefined) return fail(missing, expected);
        const named = needs.map(({ object, state }) =>
          state === "unseen" ? `${object} (you may not read it; the step pause asks Flux)` : object,
        );
        return pass(named.length === 0 ? "it waits for nothing" : shortList(named), expected);
      });
    },
    remedy:
      "flux get helmreleases -A and flux get sources all -A say why it is not ready; repair it, or remove it from spec.dependsOn in Git",
    source: "fluxcd.io, HelmRelease, dependencies",
  },
  {
    id: "flux-account",
    stage: "cutover",
    hazard: {
      ids: ["F54", "F59"],
      loss: "Flux may not create the objects that only a server on Raft has, and OpenBao stays down until it may",
    },
    severity: "block",
    waivable: true,
    observe:
      "the ServiceAccount by which Flux applies the release, and LocalSubjectAccessReviews for what Helm does with it",
    judge: ({ fluxAccount }) => {
      const expected = "it may do all that the upgrade to Raft takes, and the way back";
      return seen(fluxAccount, expected, (account) => {
        if (account === undefined) return notApplicable("Flux applies the release by its own account");
        return account.lacks.length === 0
          ? pass(`ServiceAccount ${account.name}`, expected)
          : fail(`ServiceAccount ${account.name} may not ${shortList(account.lacks)}`, expected);
      });
    },
    remedy:
      "bind a Role with these rights to that ServiceAccount; kubectl auth can-i --list -n NAMESPACE --as system:serviceaccount:NAMESPACE:NAME shows what it has",
    source:
      "fluxcd.io, HelmRelease, role-based access control; kubernetes.io, privilege escalation prevention",
  },
  {
    id: "values-from",
    stage: "cutover",
    hazard: {
      ids: ["I35", "I40"],
      loss: "these objects go on saying what the server was before the move, and would count again if somebody removed the values from the HelmRelease",
    },
    severity: "warn",
    waivable: true,
    observe: "the objects in spec.valuesFrom of the HelmRelease, merged as Flux merges them",
    judge: ({ release }, config) => {
      const expected = "each can be read, and none has server.standalone or server.ha";
      return seenObject(release, "the HelmRelease", expected, ({ valuesFrom, unread, referred }) => {
        if (unread.length > 0) return fail(`not read: ${shortList(unread)}`, expected);
        if (referred.length === 0) return pass(shortList(valuesFrom) || "no valuesFrom", expected);
        const file = config.git?.helmRelease ?? "the HelmRelease's file";
        return fail(
          `${shortList(valuesFrom)} has ${referred.join(" and ")}. Stage land writes the change into spec.values of ${file}, which wins`,
          expected,
        );
      });
    },
    remedy:
      "for objects that were not read: kubectl get configmaps,secrets -n NAMESPACE, or ask for the right. For the others nothing before the move; after stage land, remove server.standalone and server.ha from the file that these objects are made of",
    source: "fluxcd.io helmreleases, values references",
  },
  {
    id: "values-written-win",
    stage: "cutover",
    hazard: {
      ids: ["I4", "I35"],
      loss: "the chart does not get the values for Raft, and OpenBao stays down after the stop",
    },
    severity: "block",
    waivable: true,
    observe: "the objects in spec.valuesFrom that have a targetPath, which Flux may put over spec.values",
    judge: (snapshot) => {
      const expected = "no targetPath at a value that the move changes";
      if (cutoverIsUnderWay(snapshot) || hasMoved(snapshot)) return notApplicable("the cutover has begun");
      return seenObject(snapshot.release, "the HelmRelease", expected, ({ overridden }) =>
        problems(overridden, "none", expected),
      );
    },
    remedy: "write that value into spec.values in Git, and remove the object from spec.valuesFrom",
    source: "fluxcd/pkg chartutil, ChartValuesFromReferences",
  },
  {
    id: "chart-around-openbao",
    stage: "every",
    hazard: {
      ids: ["I4", "F54"],
      loss: "the program writes values that the chart does not read, and OpenBao stays down after the stop",
    },
    severity: "block",
    waivable: true,
    observe:
      "the values of the HelmRelease, and whether the StatefulSet's label helm.sh/chart names the chart that Flux installed",
    judge: (snapshot, { helmRelease }) => {
      const expected =
        "the official chart itself, or a chart of which it is known under which key it has that one";
      if (cutoverIsUnderWay(snapshot) || hasMoved(snapshot)) return notApplicable("the cutover has begun");
      if (helmRelease?.dependency !== undefined)
        return pass(`its values stand below spec.values.${helmRelease.dependency}`, expected);
      const rendered = valueOr(snapshot.statefulSet, undefined)?.podLabels["helm.sh/chart"];
      return seenObject(snapshot.release, "the HelmRelease", expected, (release) => {
        const { valuesBelow, runningName, runningChart, ready } = release;
        if (valuesBelow !== undefined)
          return fail(`the values of the server at spec.values.${valuesBelow}.server`, expected);
        if (rendered === undefined || runningName === undefined || runningChart === undefined)
          return pass("no other chart around it", expected);
        // As Helm's charts write it.
        const installed = `${runningName}-${runningChart}`
          .replaceAll("+", "_")
          .slice(0, 63)
          .replace(/-$/, "");
        return rendered === installed || ready !== "True"
          ? pass(rendered, expected)
          : fail(`chart ${installed}, and in it ${rendered}`, expected);
      });
    },
    remedy:
      "pulumi config set --path 'openbao-migration:helmRelease.dependency' NAME, with the name or alias that OpenBao's chart has in Chart.yaml of the chart around it. A chart around that one is not supported. Do not change the chart of the HelmRelease while Flux reconciles it: Flux uninstalls a server whose chart gets another name",
    source: "helm.sh, values of dependencies; fluxcd.io, HelmRelease, chart",
  },
  {
    id: "chart-other-parts",
    stage: "cutover",
    hazard: {
      ids: ["I40"],
      loss: "what the chart generates at each upgrade, such as a random password, changes for these objects, too",
    },
    severity: "warn",
    waivable: true,
    observe:
      "the objects in Helm's record that do not come from OpenBao's chart, where that is a dependency of another chart",
    judge: ({ otherParts }) => {
      const expected =
        "no other objects in the Helm release: each step that changes OpenBao's values upgrades them all";
      return seen(otherParts, expected, (parts) =>
        parts === undefined
          ? notApplicable("OpenBao's chart is installed by itself")
          : problems(parts, "none", expected),
      );
    },
    remedy:
      "nothing, if the chart renders the same each time: compare helm template with helm get manifest. Else give it fixed values before stage cutover",
    source: "helm.sh, charts, dependencies",
  },
];
