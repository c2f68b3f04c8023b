// This check makes sure that the committed Helm values reach this cluster's server.
import { OWNED_VALUES } from "../../../chart/modes.ts";
import { valuesFileOf } from "../../../checkout/landPlan.ts";
import { overlap } from "../../../checkout/laterPatches.ts";
import { setConfig } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { askToSet } from "../../../config/remedy.ts";
import { clean } from "../../../text/text.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import type { SharingView } from "../../read/readSharing.ts";
import { fail, notApplicable, pass, shortList, type Check, type Judgement } from "../check.ts";
import {
  blockOnlyCutover,
  dueCommits,
  hasValues,
  warnUntilDue,
  withSharing,
  type CommittingStage,
} from "./dueCommits.ts";
import { listInApplication } from "./sharingRemedy.ts";

type GitConfig = NonNullable<MigrationConfig["git"]>;

export const patchChecks: readonly Check[] = [
  {
    id: "patch-applied",
    stage: "every",
    hazard: {
      ids: ["F69"],
      loss: "the committed values would not reach this server, so Flux or Argo CD would keep asking for the old ones",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines:
      "the kustomization that lists git.patch or is going to, the patches that come after the committed file, or the values files of the Argo CD Application",
    judge(state, config) {
      const { git } = config;
      const due = dueCommits(state, config);
      if (due !== undefined && git?.values !== undefined)
        return blockOnlyCutover(judgeValuesFile(state), state, config);
      if (git?.helmRelease === undefined || due === undefined)
        return notApplicable("no HelmRelease is committed");
      const expected = "a patch in the overlay through which this cluster reads the HelmRelease";
      // The check shared-files reports a search that has failed.
      if (git.patch === undefined && !state.sharing.known)
        return notApplicable("no Kustomize patch is committed");
      const judgement = withSharing(state, expected, (view) => {
        const { strayListing, overlay } = view;
        if (strayListing === undefined) return judgeLaterPatches(view, git, due);
        return fail(
          `git.patch belongs to ${strayListing}, which is not this cluster's overlay for the HelmRelease`,
          expected,
          overlay && [
            `This cluster reads ${overlay.kustomization}. Name a patch there:`,
            setConfig({ "git.patch": overlay.patch }),
          ],
        );
      });
      return warnUntilDue(judgement, state, config, due);
    },
    remedy: [
      "If you have just made the overlay, merge it, and let Flux apply the new spec.path of the Kustomization.",
      ...askToSet("git.patch", "a file in the folder of this cluster's overlay"),
    ],
  },
];

function judgeLaterPatches(view: SharingView, git: GitConfig, due: CommittingStage): Judgement {
  const expected = "no later patch that sets a value which the migration commits";
  const written = due === "land" ? OWNED_VALUES : view.hardenedPaths;
  const overriding = view.laterPatches.flatMap(({ name, paths }) => {
    const values = written.filter((one) => paths.some((path) => overlap(path, one)));
    return values.length === 0 ? [] : [{ name, values: shortList(values.map((path) => path.join("."))) }];
  });
  if (overriding.length === 0)
    return git.patch === undefined
      ? notApplicable("no Kustomize patch is committed")
      : pass("nothing shows that this cluster would miss the patch", expected);
  const file = valuesFileOf(git);
  const found = `${overriding.map(({ name, values }) => `${name} sets ${values}`).join("; ")}, which overrides ${file}`;
  const last = view.overlay?.patch;
  // Stage harden has to find the values that stage land has committed.
  if (due === "land" && last !== undefined && overriding.some(({ name }) => name === last))
    return fail(found, expected, [
      "Have the values committed to that patch:",
      setConfig({ "git.patch": last }),
    ]);
  const create =
    git.patch === undefined
      ? ""
      : " If that file does not exist yet, create it as a patch of the HelmRelease, and list it last under patches.";
  return fail(
    found,
    expected,
    `Move those values into ${clean(file)}, so that the overlay renders the same as now.${create} Merge that, and pull it into your checkout.`,
  );
}

function judgeValuesFile(state: ClusterState): Judgement {
  const view = valueOr(state.sharing, undefined);
  if (view?.application === undefined)
    return notApplicable("no Argo CD Application is known to read the file");
  // The check shared-files reports another server's file, which this Application must not be told to read.
  if (view.shared.some(hasValues)) return notApplicable("the file has other readers");
  const expected = "a values file that the server's Application reads";
  if (view.unreadValues === undefined)
    return pass("nothing shows that Argo CD would miss the file", expected);
  const found = `Application ${view.application} does not read ${view.unreadValues}, which git.values names`;
  const remedy = `If that file is not meant for this server, correct git.values. Otherwise the Application has to read it. ${listInApplication(view)}`;
  return fail(found, expected, remedy);
}
