// Collects what the containers of a pod run: their commands, hooks, mounted scripts and variables.
import { posix } from "node:path";
import { at, listAt, textAt, textsAt } from "../../../cluster/fields.ts";
import { serverContainer } from "../../../cluster/serverContainer.ts";
import { clean } from "../../../text/text.ts";
import { isUnsealTool, type Script } from "./scriptActions.ts";
import { ANY, CLI_ADDRESSES } from "./scriptTargets.ts";

type Texts = Readonly<Record<string, string>>;

/** Returns the data of a ConfigMap or Secret in the pod's namespace, or nothing if it does not exist. */
export type ReadData = (kind: "configmaps" | "secrets", name: string) => Promise<Texts>;

export interface ContainerScript extends Script {
  /** Describes the script as a part of the server's pod, such as "the postStart hook". */
  readonly what: string;
  readonly container: unknown;
}

interface MountedFile {
  /** The file's path in the container. */
  readonly path: string;
  readonly text: string;
}

const MAX_SCRIPT = 65_536;
const SCRIPT_FILE = /\/[\w./-]{1,250}\.(?:sh|bash|py)\b/g;

/** Returns one script for each container. The main container's postStart hook is a script of its own. */
export function readScripts(pod: unknown, read: ReadData): Promise<ContainerScript[]> {
  const main = serverContainer(listAt(pod, "containers"));
  const hookOf = (one: unknown) => textsAt(one, "lifecycle", "postStart", "exec", "command");
  const commandOf = (one: unknown) => [...textsAt(one, "command"), ...textsAt(one, "args")];
  const script = async (what: string, container: unknown, words: readonly string[], image: string) => {
    const text = await withFiles({ image, text: words.map(plain).join(" ") }, pod, container, read);
    return { what, container, image, text };
  };
  const beside = (kind: string) => (one: unknown) =>
    script(
      `${kind} "${clean(textAt(one, "name") ?? "")}"`,
      one,
      [...commandOf(one), ...hookOf(one)],
      textAt(one, "image") ?? "",
    );
  return Promise.all([
    script("the postStart hook", main, hookOf(main), ""),
    script("the server's command", main, commandOf(main), textAt(main, "image") ?? ""),
    ...listAt(pod, "containers")
      .filter((one) => one !== main)
      .map(beside("sidecar")),
    ...listAt(pod, "initContainers").map(beside("init container")),
  ]);
}

/**
 * Returns what a hook or a probe of this container runs: its command, followed by the mounted files that it names. The
 * script of a shell begins on a line of its own, and so do the shell's flags. The text is empty for other handlers.
 */
export function readHandler(
  pod: unknown,
  container: unknown,
  handler: unknown,
  read: ReadData,
): Promise<string> {
  const words = textsAt(handler, "exec", "command").map(plain);
  const text = words.join(/^-[a-z]*c$/.test(words[1] ?? "") ? "\n" : " ");
  return withFiles({ image: "", text }, pod, container, read);
}

/** Returns a container's variables. Secrets are not read, because they have the keys: such a value is `ANY`. */
export async function readVariables(container: unknown, read: ReadData): Promise<Map<string, string>> {
  const variables = new Map<string, string>();
  const dataOf = async (reference: unknown): Promise<Texts> => {
    const name = textAt(reference, "name");
    return name === undefined ? {} : read("configmaps", name);
  };
  for (const source of listAt(container, "envFrom"))
    for (const [key, value] of Object.entries(await dataOf(at(source, "configMapRef"))))
      variables.set((textAt(source, "prefix") ?? "") + key, value);
  for (const one of listAt(container, "env")) {
    const reference = at(one, "valueFrom", "configMapKeyRef");
    const value = textAt(one, "value") ?? textAt(await dataOf(reference), textAt(reference, "key") ?? "");
    variables.set(textAt(one, "name") ?? "", value ?? ANY);
  }
  const hasSecret = listAt(container, "envFrom").some((source) => at(source, "secretRef") !== undefined);
  if (hasSecret && !CLI_ADDRESSES.some((name) => variables.has(name)))
    for (const name of CLI_ADDRESSES) variables.set(name, ANY);
  return variables;
}

/** Returns the decoded data of a ConfigMap or Secret. */
export function dataIn(kind: "configmaps" | "secrets", object: unknown): Texts {
  const decode = (value: string) => (kind === "secrets" ? Buffer.from(value, "base64").toString() : value);
  return Object.fromEntries(
    Object.entries(at(object, "data") ?? {}).map(([key, value]) => [key, decode(String(value))]),
  );
}

/**
 * Appends the mounted files that the script names, and those that they name in turn. Other files do not count,
 * because workloads often share one ConfigMap of scripts. A ready-made unsealer finds its config by itself.
 */
async function withFiles(script: Script, pod: unknown, container: unknown, read: ReadData): Promise<string> {
  const takesAll = isUnsealTool(script);
  let { text } = script;
  if (text === "" && !takesAll) return text;
  let left = await mountedFiles(pod, container, text.match(SCRIPT_FILE) ?? [], read);
  for (;;) {
    const words = new Set(text.split(/[^\w.-]+/));
    const named = left.filter(({ path }) => takesAll || words.has(posix.basename(path)));
    if (named.length === 0) return text;
    text = [text, ...named.map((file) => plain(file.text))].join("\n");
    left = left.filter((file) => !named.includes(file));
  }
}

/**
 * Returns the files that the container mounts from ConfigMaps, and the scripts that it mounts from Secrets. A Secret
 * is read only if its mount path leads to one of `scriptPaths`, and its other files are left out.
 */
async function mountedFiles(
  pod: unknown,
  container: unknown,
  scriptPaths: readonly string[],
  read: ReadData,
): Promise<MountedFile[]> {
  const filesOfSource = async (mount: unknown, source: unknown): Promise<MountedFile[]> => {
    const mayHoldScript = scriptPaths.some((path) => path.startsWith(textAt(mount, "mountPath") ?? ""));
    const secret = mayHoldScript ? at(source, "secret") : undefined;
    const reference = secret ?? at(source, "configMap");
    // A Secret volume has the field secretName. A ConfigMap volume and a projected source have the field name.
    const name = textAt(reference, "secretName") ?? textAt(reference, "name");
    if (name === undefined) return [];
    const data = await read(secret === undefined ? "configmaps" : "secrets", name);
    const files = filesInMount(mount, listAt(reference, "items"), data);
    return secret === undefined ? files : files.filter(({ path }) => scriptPaths.includes(path));
  };
  const files = listAt(container, "volumeMounts").flatMap((mount) =>
    volumeSources(pod, mount).map((source) => filesOfSource(mount, source)),
  );
  return (await Promise.all(files)).flat();
}

/** Returns the volume that the mount names, followed by its sources if it is a projected volume. */
function volumeSources(pod: unknown, mount: unknown): unknown[] {
  const volume = listAt(pod, "volumes").find((one) => textAt(one, "name") === textAt(mount, "name"));
  return [volume, ...listAt(volume, "projected", "sources")];
}

/**
 * Returns the files that a mount makes from the data of a ConfigMap or Secret. If the volume has `items`, it contains
 * only their keys, at their paths. If the mount has a subPath, the container sees only that part of the volume.
 */
function filesInMount(mount: unknown, items: readonly unknown[], data: Texts): MountedFile[] {
  return Object.entries(data).flatMap(([key, text]) => {
    const item = items.find((one) => textAt(one, "key") === key);
    if (items.length > 0 && item === undefined) return [];
    const pathInMount = posix.relative(textAt(mount, "subPath") ?? "", textAt(item, "path") ?? key);
    if (pathInMount.startsWith("..")) return [];
    return [{ path: posix.join(textAt(mount, "mountPath") ?? "", pathInMount), text }];
  });
}

/** Removes comments, and joins continued lines. */
function plain(text: string): string {
  return text
    .slice(0, MAX_SCRIPT)
    .replace(/^[ \t]*#.*$/gm, "")
    .replace(/\\\r?\n/g, " ");
}
