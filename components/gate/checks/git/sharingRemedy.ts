// Shows how to give each shared file a counterpart that only this cluster reads.
import { posix } from "node:path";
import type { FileKey, SharedFile } from "../../../checkout/sharedFiles.ts";
import { docsPath, kubectl, removeConfig, setConfig } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { askToSet, snippetOf, type RemedyPart } from "../../../config/remedy.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { clean } from "../../../text/text.ts";
import type { SharingView } from "../../read/readSharing.ts";
import { waive } from "../../waivers.ts";
import { toYaml } from "../../../text/toYaml.ts";

export const SHARED_FILES_CHECK = "shared-files";

interface Situation {
  readonly view: SharingView;
  readonly config: MigrationConfig;
  /** True if the cutover has paused the delivery, so that no commit reaches it. */
  readonly isPaused: boolean;
}

type OwnPlace = (file: SharedFile, situation: Situation) => readonly RemedyPart[];

/** Returns the remedy for each config key that leads to a shared file, and then the way to consent. */
export function sharingRemedy(
  view: SharingView,
  config: MigrationConfig,
  { now, isPaused }: { readonly now: string; readonly isPaused: boolean },
): RemedyPart[] {
  const perKey = view.shared.filter(
    ({ key }, index, all) => all.findIndex((one) => one.key === key) === index,
  );
  return [
    ...perKey.flatMap((file) => OWN_PLACES[file.key](file, { view, config, isPaused })),
    `Only if the other readers are disposable or already migrated, you can consent instead (${docsPath("delivery.md#a-file-that-several-clusters-read")}):`,
    waive(SHARED_FILES_CHECK, "The other readers are disposable or already migrated", config, now),
  ];
}

const ownPatch: OwnPlace = ({ file }, { view, config, isPaused }) => {
  if (view.overlay !== undefined)
    return [
      "Have the values committed to a Kustomize patch that only this cluster reads:",
      setConfig({ "git.patch": view.overlay.patch }),
    ];
  const { owner } = view;
  const newPath = JSON.stringify({ spec: { path: "OVERLAY" } });
  return [
    `Have the values committed to a Kustomize patch in an overlay that only this cluster reads. If it has none for ${clean(config.git?.helmRelease ?? file)}, create a folder with this kustomization.yaml. In place of BASE, write the relative path of the folder that the cluster reads now, which needs a kustomization.yaml too:`,
    snippetOf("resources:\n  - BASE"),
    `Put the new folder into spec.path of ${owner === undefined ? "the Kustomization" : clean(`Kustomization ${owner.namespace}/${owner.name}`)}, for this cluster only. Merge that, and pull it into your checkout.`,
    ...(isPaused && owner !== undefined
      ? [
          "That Kustomization is paused, so also change it in the cluster. In place of OVERLAY, type the same path:",
          kubectl(
            [
              "patch",
              "kustomizations.kustomize.toolkit.fluxcd.io",
              owner.name,
              "--type",
              "merge",
              "-p",
              newPath,
            ],
            {
              namespace: owner.namespace,
            },
          ),
        ]
      : []),
    ...askToSet("git.patch", "a new file in the folder of this cluster's overlay"),
  ];
};

const ownValuesFile: OwnPlace = (_, { view, config }) => {
  const create = 'Commit a values file for this server alone, with the one line "{}".';
  const path = "the path of the new file in your checkout";
  if (deliveryOf(config).override === undefined)
    return [
      `${create} From now on, pass it to every Helm upgrade of this cluster, after ${clean(config.git?.values ?? "")} and all other values.`,
      ...askToSet("git.patch", path),
    ];
  return [`${create} ${listInApplication(view)}`, ...askToSet("git.values", path)];
};

/** Says how to make this server's Application, and no other, read a values file. */
export function listInApplication({ application }: SharingView): string {
  const own = application === undefined ? "this server's Application" : `Application ${clean(application)}`;
  return `Add it as the last entry of helm.valueFiles, only in ${own}. Such an entry is relative to the chart's folder, unless it begins with the $ref of another source. If an ApplicationSet generates the Application, put a parameter such as the cluster's name into the entry, and set helm.ignoreMissingValueFiles. Merge that, pull it into your checkout, and let Argo CD apply it.`;
}

/** Kustomize takes a whole copy of an object as a patch, whose lists replace those of the original. */
const COPY_OVERRIDES =
  "The copy overrides the original in this cluster, so make any later change in both files.";

const copyAsPatch: OwnPlace = ({ key, file, ownOverlay }) => {
  if (ownOverlay === undefined)
    return [
      `Copy ${clean(file)} into an overlay that only this cluster reads, list the copy under patches there, and merge that. ${COPY_OVERRIDES}`,
      ...askToSet(`git.${key}`, "the path of the copy"),
    ];
  const name = `openbao-raft-${posix.basename(file)}`;
  const copy = posix.join(posix.dirname(ownOverlay), name);
  return [
    `Copy ${clean(file)} to ${clean(copy)}, and add this entry to the list patches in ${clean(ownOverlay)}:`,
    snippetOf(toYaml([{ path: clean(name) }])),
    `${COPY_OVERRIDES} Merge the copy, pull it into your checkout, and name it:`,
    setConfig({ [`git.${key}`]: copy }),
  ];
};

const ownPolicyFile: OwnPlace = ({ ownOverlay }, { view }) => {
  const kustomization = ownOverlay ?? view.overlay?.kustomization;
  if (kustomization === undefined)
    return askToSet("git.networkPolicy", "a new file in the folder of this cluster's overlay");
  const file = posix.join(posix.dirname(kustomization), "openbao-raft-network-policy.yaml");
  return [
    "Have the network policy committed to a new file in this cluster's overlay:",
    setConfig({ "git.networkPolicy": file }),
  ];
};

const OWN_PLACES: Readonly<Record<FileKey, OwnPlace>> = {
  helmRelease: ownPatch,
  patch: (file, situation) =>
    (situation.config.git?.values === undefined ? ownPatch : ownValuesFile)(file, situation),
  values: ownValuesFile,
  application: copyAsPatch,
  replicaFloor: copyAsPatch,
  networkPolicy: ownPolicyFile,
  variables: () => [
    "Have the number of replicas committed with the other Helm values, and not as a variable:",
    removeConfig("git.variables"),
  ],
  talosPatch: () => [
    'Commit a new file with the one line "machine: {}", and give it only to the Talos nodes of this cluster, after all other patches.',
    ...askToSet("git.talosPatch", "the path of the new file"),
  ],
  keySecret: ({ file }) => [
    `Give this cluster its own copy of ${clean(file)}, because the migration writes new keys to it.`,
    ...askToSet("git.keySecret", "the path of the copy"),
  ],
};
