// The steps that bring a store to where the move needs it. Each has the real names, so that it can be followed as printed.
import { shellWord } from "../../cluster/text";
import { posix } from "node:path";
import { MOVER, type StorePlace } from "../read/readDataVolume";
import type { RaftLacks } from "../read/readServerConfig";

export interface Server {
  readonly namespace: string;
  readonly release: string;
  readonly image: string;
}

/** From a store that lies elsewhere to the top of the chart's data volume. */
export function storeSteps(place: StorePlace, server: Server): string[] {
  return numbered(place.on === "pod" ? byHand(place, server) : byInitContainer(place, server));
}

/** An init container does it, so that no server runs meanwhile, whoever applies the chart. */
function byInitContainer(place: StorePlace, server: Server): Steps {
  const { on, folder, hasDataTemplate } = place;
  // The claim template would take the place of a volume of its name.
  const old = on === "data" ? undefined : place.mount?.name === "data" ? "old-store" : place.mount?.name;
  const moves = old !== undefined || folder !== "";
  const values = [
    ...(hasDataTemplate ? [] : [dataStorage(place)]),
    ...(moves ? mover(place, server, old) : []),
  ];
  const oldVolume =
    old !== undefined && place.isOwn
      ? `, and the volume "${old}" unless the server needs other files on it`
      : "";
  return [
    ...ownMount(place, old),
    ...newPath(place),
    ...added(values),
    ...newTemplate(place, server),
    `Apply the values, and at once type ${restart(server)}. Unseal the server, and read a secret.`,
    ...(moves
      ? [`Take ${MOVER} out of the values${oldVolume}. Apply them, delete the pod and unseal it once more.`]
      : []),
  ];
}

/** What of the user's own mount is in the way of the chart's. @param old the volume to copy from, by its name from now on */
function ownMount({ mount, dataAt, isOwn }: StorePlace, old: string | undefined): string[] {
  if (mount === undefined) return [];
  const unmount = `Take the entry for ${mount.at} out of server.volumeMounts.`;
  if (old === undefined) return isOwn ? [withoutVolume(mount.name)] : mount.subPath ? [unmount] : [];
  return [
    ...(old === mount.name
      ? []
      : [`In server.volumes and server.volumeMounts, rename "${mount.name}" to "${old}".`]),
    ...(mount.at === dataAt ? [unmount] : []),
  ];
}

/** It may be ended at any point and run again, and never writes over a store. */
function mover(
  { folder, securityContext }: StorePlace,
  { image }: Server,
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
    '  if [ -e core ] || [ -e vault.db ]; then echo "the data volume holds another store"; exit 1; fi',
    ...collect.map((line) => `  ${line}`),
    "fi",
    'for f in .store/*; do [ ! -e "$f" ] || mv "$f" .; done',
  ];
  return [
    "extraInitContainers:",
    `  - name: ${MOVER}`,
    `    image: ${JSON.stringify(image)}`,
    ...(securityContext === undefined ? [] : [`    securityContext: ${securityContext}`]),
    `    volumeMounts: [${["{ name: data, mountPath: /new }", ...from].join(", ")}]`,
    `    env: [{ name: FROM, value: ${JSON.stringify(posix.join(old === undefined ? "/new" : "/old", folder))} }]`,
    "    command: [sh, -ec]",
    "    args:",
    "      - |",
    ...script.map((line) => `        ${line}`),
  ];
}

/** No init container can read what ends with the pod. */
function byHand(place: StorePlace, server: Server): Steps {
  const { path, dataAt, mount, hasDataTemplate } = place;
  const copy = `kubectl -n ${server.namespace} cp -c openbao`;
  const pod = `${server.release}-0`;
  return [
    "Stop whatever unseals or initialises the server by itself. Seal it, so that nothing is written: bao operator seal",
    `${copy} ${shellWord(`${pod}:${path}`)} store-copy`,
    "Make sure that the folder store-copy has the files. From the next step on it is the only copy.",
    ...(mount?.at === dataAt || mount?.name === "data" ? [withoutVolume(mount.name)] : []),
    ...newPath(place),
    ...added(hasDataTemplate ? [] : [dataStorage(place)]),
    ...newTemplate(place, server),
    `Apply the values, and type ${restart(server)}. The new server is empty: do not initialise it.`,
    `${copy} --no-preserve store-copy/. ${shellWord(`${pod}:${dataAt}`)}`,
    "Delete the pod once more, unseal it, and read a secret.",
  ];
}

function withoutVolume(name: string): string {
  return `Take "${name}" out of server.volumes and server.volumeMounts.`;
}

/** @param lines of YAML below `server` */
function added(lines: readonly string[]): Steps {
  return lines.length === 0 ? [] : [["Add these values:", "server:", ...lines.map((line) => `  ${line}`)]];
}

function newPath({ path, dataAt }: StorePlace): string[] {
  return path === dataAt
    ? []
    : [`In the storage block of the server config, set path = ${JSON.stringify(dataAt)}`];
}

function dataStorage({ dataAt }: StorePlace): string {
  return `dataStorage: { enabled: true, mountPath: ${JSON.stringify(dataAt)} } # and size and storageClass, as you need them`;
}

/** Kubernetes adds no claim template to a StatefulSet that exists. */
function newTemplate({ hasDataTemplate }: StorePlace, { namespace, release }: Server): string[] {
  return hasDataTemplate
    ? []
    : [`kubectl -n ${namespace} delete statefulset ${release} --cascade=orphan   # the server keeps running`];
}

/** From mode standalone on Raft to mode ha with the same one node. @param needsCarry the config still asks to move file storage */
export function haSteps(
  { joins, registration }: RaftLacks,
  server: Omit<Server, "image">,
  needsCarry: boolean,
): string[] {
  const blocks = joins.flatMap((fields) => [
    "retry_join {",
    ...Object.entries(fields).map(([key, value]) => `  ${key} = ${JSON.stringify(value)}`),
    "}",
  ]);
  return numbered([
    [
      "Add these values. Leave server.ha.raft.setNodeId off, so that the node keeps its id:",
      ...["server:", "  ha:", "    enabled: true", "    replicas: 1", "    raft:", "      enabled: true"],
    ],
    "Move the text of server.standalone.config to server.ha.raft.config.",
    ...(blocks.length === 0 ? [] : [["Add to its storage block:", ...blocks]]),
    ...(registration ? [["Add at its end:", 'service_registration "kubernetes" {}']] : []),
    `Apply the values, type ${restart(server)}, and unseal the server.`,
    ...(needsCarry
      ? [
          "pulumi config set openbao-migration:carry none",
          "pulumi config set --path openbao-migration:snapshot.file raft.snap",
        ]
      : []),
  ]);
}

function restart({ namespace, release }: Omit<Server, "image">): string {
  return `kubectl -n ${namespace} delete pod ${release}-0`;
}

/** Each a sentence, or a sentence with lines to copy. */
type Steps = readonly (string | readonly string[])[];

function numbered(steps: Steps): string[] {
  return steps.flatMap((step, n) => {
    const [first, ...lines] = [step].flat();
    return [`${n + 1}. ${first}`, ...lines.map((line) => `     ${line}`)];
  });
}
