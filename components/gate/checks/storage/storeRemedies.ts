// Builds the instructions that move a store to where the migration needs it. They use the real names, so that
// the user can follow them as printed.
import { posix } from "node:path";
import { MOVER, type StorePlace } from "../../../server/storePlace.ts";
import type { RaftLacks } from "../../read/server/readServerConfig.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { bao, kubectl } from "../../../config/commands.ts";
import { applyValues, restartServer, unsealServer } from "../shared/remedyParts.ts";
import { serverValues, type ValuesYaml } from "../shared/valuesRemedy.ts";
import { DISABLE_STANDBY_READS_LINE } from "../../../openbao/config/standbyReads.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";

/**
 * Returns numbered instructions for moving the store from its current location to the top of the chart's data
 * volume.
 */
export function storeSteps(place: StorePlace, config: MigrationConfig, image: string): RemedyPart[] {
  return numberSteps(
    place.on === "pod" ? manualCopySteps(place, config) : initContainerSteps(place, config, image),
  );
}

/**
 * Returns instructions that move the store with an init container. That guarantees that no server runs during
 * the move, whichever tool applies the chart.
 */
function initContainerSteps(place: StorePlace, config: MigrationConfig, image: string): Steps {
  const { on, folder } = place;
  // A volume named "data" has to be renamed, because the chart's volumeClaimTemplate of that name would
  // replace it.
  const old = on === "data" ? undefined : place.mount?.name === "data" ? "old-store" : place.mount?.name;
  const moves = old !== undefined || folder !== "";
  const values = {
    ...dataStorage(place),
    ...(moves && { [VALUES.extraInitContainers]: moverContainer(place, image, old) }),
  };
  const oldVolume =
    old !== undefined && place.isOwn
      ? `, and the volume "${old}" unless the server needs other files on it`
      : "";
  return [
    ...mountConflictSteps(place, old),
    ...changePathSteps(place),
    ...addValuesSteps(config, values, moves ? [keepRest(VALUES.extraInitContainers)] : []),
    ...recreateStatefulSetSteps(place, config),
    [`${applyValues(config)} Restart the server immediately afterwards:`, restart(config)],
    ["Unseal the server, and read a secret:", unsealServer(config)],
    ...(moves
      ? [
          [
            `Remove ${MOVER} from the values${oldVolume}. ${applyValues(config)} Then restart and unseal the server once more:`,
            restart(config),
            unsealServer(config),
          ] as const,
        ]
      : []),
  ];
}

/**
 * Returns instructions to remove or rename the user's own volume mount where it conflicts with the chart's
 * mount.
 * @param old the name that the volume to copy from will have
 */
function mountConflictSteps({ mount, dataAt, isOwn }: StorePlace, old: string | undefined): string[] {
  if (mount === undefined) return [];
  const unmount = `Remove the entry for ${mount.at} from ${VALUES.volumeMounts}.`;
  if (old === undefined) return isOwn ? [removeVolumeStep(mount.name)] : mount.subPath ? [unmount] : [];
  return [
    ...(old === mount.name
      ? []
      : [`In ${VALUES.volumes} and ${VALUES.volumeMounts}, rename "${mount.name}" to "${old}".`]),
    ...(mount.at === dataAt ? [unmount] : []),
  ];
}

/**
 * Returns the YAML lines of the init container that moves the store. Its script can be killed at any point
 * and run again, and never overwrites an existing store.
 */
function moverContainer(
  { folder, securityContext, resources }: StorePlace,
  image: string,
  old: string | undefined,
): string[] {
  const from = old === undefined ? [] : [`{ name: ${JSON.stringify(old)}, mountPath: /old, readOnly: true }`];
  const collect =
    old === undefined
      ? ['mv "$FROM" .store']
      : [
          "rm -rf .part; mkdir .part",
          'for f in "$FROM"/*; do case $f in */lost+found) ;; *) cp -R "$f" .part ;; esac; done',
          "mv .part .store",
        ];
  const script = [
    "umask 077; cd /new",
    "if [ ! -d .store ]; then",
    '  if [ -e core ] || [ -e vault.db ] || [ -e CURRENT ]; then echo "the data volume holds another store"; exit 1; fi',
    ...collect.map((line) => `  ${line}`),
    "fi",
    'for f in .store/*; do [ ! -e "$f" ] || mv "$f" .; done',
  ];
  return [
    `- name: ${MOVER}`,
    `  image: ${JSON.stringify(image)}`,
    ...(securityContext === undefined ? [] : [`  securityContext: ${securityContext}`]),
    ...(resources === undefined ? [] : [`  resources: ${resources}`]),
    `  volumeMounts: [${["{ name: data, mountPath: /new }", ...from].join(", ")}]`,
    `  env: [{ name: FROM, value: ${JSON.stringify(posix.join(old === undefined ? "/new" : "/old", folder))} }]`,
    "  command: [sh, -ec]",
    "  args:",
    "    - |",
    ...script.map((line) => `      ${line}`),
  ];
}

/**
 * Returns instructions that copy the store through the user's machine. They are for a store that is deleted
 * with the pod, which no init container of a new pod can read.
 */
function manualCopySteps(place: StorePlace, config: MigrationConfig): Steps {
  const { path, dataAt, mount } = place;
  const pod = `${config.release}-0`;
  return [
    [
      "Stop whatever unseals or initialises the server by itself. Then seal it, so that nothing is written:",
      bao("operator", "seal"),
    ],
    ["Copy the store to this machine:", kubectl(["cp", "-c", "openbao", `${pod}:${path}`, "store-copy"])],
    "Make sure that the folder store-copy has the files. After the restart it is the only copy.",
    ...(mount?.at === dataAt || mount?.name === "data" ? [removeVolumeStep(mount.name)] : []),
    ...changePathSteps(place),
    ...addValuesSteps(config, dataStorage(place)),
    ...recreateStatefulSetSteps(place, config),
    [
      `${applyValues(config)} Then restart the server. It starts empty: do not initialise it.`,
      restart(config),
    ],
    [
      "Copy the store to the new volume:",
      kubectl(["cp", "-c", "openbao", "--no-preserve", "store-copy/.", `${pod}:${dataAt}`]),
    ],
    ["Restart the server once more, unseal it, and read a secret:", restart(config), unsealServer(config)],
  ];
}

function removeVolumeStep(name: string): string {
  return `Remove "${name}" from ${VALUES.volumes} and ${VALUES.volumeMounts}.`;
}

/** Returns the instruction to add Helm values, if there are any. */
function addValuesSteps(
  config: MigrationConfig,
  values: ValuesYaml,
  cautions: readonly string[] = [],
): Steps {
  return Object.keys(values).length === 0
    ? []
    : [["Add these values:", ...serverValues(config, values), ...cautions]];
}

function changePathSteps({ path, dataAt }: StorePlace): string[] {
  return path === dataAt
    ? []
    : [`In the storage block of the server config, set path = ${JSON.stringify(dataAt)}.`];
}

/** Returns the values that give the StatefulSet its claim template "data", unless it has that already. */
function dataStorage({ dataAt, hasDataTemplate }: StorePlace): ValuesYaml {
  const yaml = `{ enabled: true, mountPath: ${JSON.stringify(dataAt)} } # and size and storageClass, as you need them`;
  return hasDataTemplate ? {} : { [VALUES.dataStorage]: yaml };
}

/**
 * Returns the instruction to delete the StatefulSet if it lacks the volumeClaimTemplate "data", because
 * Kubernetes cannot add one to an existing StatefulSet.
 */
function recreateStatefulSetSteps({ hasDataTemplate }: StorePlace, { release }: MigrationConfig): Steps {
  const orphan = kubectl(["delete", "statefulset", release, "--cascade=orphan"]);
  return hasDataTemplate
    ? []
    : [["Delete the StatefulSet without its pod. The server keeps running:", orphan]];
}

/**
 * Returns numbered instructions for switching a single Raft server from the chart's standalone mode to HA
 * mode.
 */
export function haSteps(
  { joins, registration }: RaftLacks,
  config: MigrationConfig,
  state: ClusterState,
): RemedyPart[] {
  const blocks = joins.flatMap((fields) => [
    "retry_join {",
    ...Object.entries(fields).map(([key, value]) => `  ${key} = ${JSON.stringify(value)}`),
    "}",
  ]);
  return numberSteps([
    [
      `Add these values. Leave ${VALUES.setNodeId} off, so that the node keeps its id:`,
      ...serverValues(config, {
        [VALUES.haEnabled]: "true",
        [VALUES.replicas]: "1",
        [VALUES.raftEnabled]: "true",
      }),
      "In HA mode, the chart also adds two Services, a PodDisruptionBudget and a Role, and points its Ingress at the active server.",
    ],
    `Move the text of ${VALUES.standaloneConfig} to ${VALUES.raftConfig}.`,
    ...(blocks.length === 0 ? [] : [["Add this to its storage block:", { snippet: blocks }] as const]),
    [
      "Add this at its end, as far as the config lacks it:",
      {
        snippet: [
          ...(registration ? ['service_registration "kubernetes" {}'] : []),
          DISABLE_STANDBY_READS_LINE,
        ],
      },
    ],
    [applyValues(config), ...restartServer(config, state)],
  ]);
}

function restart({ release }: MigrationConfig): RemedyPart {
  return kubectl(["delete", "pod", `${release}-0`]);
}

/** Each instruction is a sentence, optionally followed by commands or snippets to copy. */
type Steps = readonly (string | readonly [string, ...RemedyPart[]])[];

function numberSteps(steps: Steps): RemedyPart[] {
  return steps.flatMap((step, n) => {
    const [first, ...rest] = typeof step === "string" ? ([step] as const) : step;
    return [`${n + 1}. ${first}`, ...rest];
  });
}
