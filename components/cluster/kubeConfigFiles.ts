import { existsSync, readFileSync } from "node:fs";
import { delimiter, dirname, join, resolve, sep } from "node:path";
import { parse, YAMLParseError } from "yaml";
import type { KubeConfig, WrittenCluster } from "./kubernetesLibrary.ts";
import { readTextFile } from "../local/textFile.ts";

type Fields = Record<string, unknown>;

interface Entry {
  readonly name?: unknown;
  readonly cluster?: WrittenCluster | null;
  readonly user?: Fields | null;
}

interface KubeConfigFile {
  readonly clusters?: readonly Entry[] | null;
  readonly users?: readonly Entry[] | null;
  readonly contexts?: readonly Entry[] | null;
  readonly "current-context"?: string | null;
}

const LISTS = ["clusters", "users", "contexts"] as const;
const POD_TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount/token";

/**
 * Loads the files that KUBECONFIG lists, or ~/.kube/config, the way kubectl, Helm and the Pulumi provider do:
 * the first file that defines a name or the current context wins, and missing files are skipped. The
 * Kubernetes client library would use the last file's current context instead, so the preflight gate could
 * check a different cluster than the one that Pulumi changes (I3).
 * @throws Error whose message never quotes a file, because a kubeconfig may contain a token
 */
export function readKubeConfigFiles(config: KubeConfig): void {
  try {
    readFiles(config);
  } catch (error) {
    throw new Error(`the kubeconfig cannot be used: ${safeErrorMessage(error)}`);
  }
}

export function kubeConfigFiles(): string[] {
  const named = process.env["KUBECONFIG"];
  return named ? named.split(delimiter) : [join(process.env["HOME"] ?? "", ".kube", "config")];
}

function readFiles(config: KubeConfig): void {
  const [named, files] = [process.env["KUBECONFIG"], kubeConfigFiles()];
  const found = [...new Set(files)].flatMap((file) => (file === "" ? [] : readOne(file)));
  if (found.length > 0) return load(config, mergeFiles(found));
  if (named) throw new Error(`KUBECONFIG is "${named}", and no such file exists; correct it, or unset it`);
  if (!process.env["KUBERNETES_SERVICE_HOST"] || !existsSync(POD_TOKEN))
    throw new Error(
      `there is no file at "${files[0]}"; put the kubeconfig there, or set KUBECONFIG to its path`,
    );
  config.loadFromCluster();
}

function load(config: KubeConfig, written: KubeConfigFile): void {
  config.loadFromString(JSON.stringify(written));
  config.writtenClusters = new Map(
    written.clusters?.map(({ name, cluster }) => [String(name), cluster ?? {}]),
  );
  config.writtenUsers = new Map(written.users?.map(({ name, user }) => [String(name), user]));
  for (const user of config.users) {
    const file = written.users?.find(({ name }) => name === user.name)?.user?.["tokenFile"];
    if (typeof file !== "string" || file === "") continue;
    // The Kubernetes client library does not support `tokenFile`. Read the file for every request, because
    // the token in it is rotated. As in kubectl, `tokenFile` takes precedence over `token`.
    const get = () => readFileSync(file, "utf8").trim();
    Object.defineProperty(user, "token", { get, enumerable: true });
  }
}

function mergeFiles(files: readonly KubeConfigFile[]): KubeConfigFile {
  const lists = LISTS.map((list) => {
    const entries = files.flatMap((file) => file[list] ?? []);
    return [list, entries.filter((one, at) => entries.findIndex(({ name }) => name === one.name) === at)];
  });
  const current = files.map((file) => file["current-context"]).find(Boolean);
  return { ...(Object.fromEntries(lists) as KubeConfigFile), ...(current && { "current-context": current }) };
}

/**
 * Reads one kubeconfig file and makes its paths absolute. Returns an empty array if the file does not exist.
 */
function readOne(file: string): KubeConfigFile[] {
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
  const written = parseFile(file, text);
  const folder = resolve(dirname(file));
  for (const { cluster } of written.clusters ?? []) {
    makeAbsolute(folder, cluster, "certificate-authority");
    // kubectl treats an address without a scheme, such as "localhost:8001", as http.
    const server = cluster?.["server"];
    if (cluster && typeof server === "string" && /^(?!.*:\/\/)./.test(server))
      cluster["server"] = `http://${server}`;
  }
  for (const { user } of written.users ?? []) {
    for (const key of ["client-certificate", "client-key", "tokenFile"]) makeAbsolute(folder, user, key);
    const plugin = user?.["exec"] as Fields | null | undefined;
    // A command without a directory is looked up on the PATH, so it stays unchanged.
    if (String(plugin?.["command"]).includes(sep)) makeAbsolute(folder, plugin, "command");
  }
  return [written];
}

function parseFile(file: string, text: string): KubeConfigFile {
  let line = "";
  try {
    // An empty file is an empty config. The YAML parser's warnings are turned off, because they would quote
    // the file.
    const content: unknown = parse(text, { merge: true, logLevel: "error" }) ?? {};
    const lists = LISTS.map((list) => (content as KubeConfigFile)[list] ?? []);
    const good = lists.every((list) => Array.isArray(list) && list.every((one) => one instanceof Object));
    if (good && content instanceof Object) return content as KubeConfigFile;
  } catch (error) {
    if (error instanceof YAMLParseError) line = ` (line ${error.linePos?.[0].line})`;
  }
  throw new Error(
    `"${file}" is not a kubeconfig${line}. Run any kubectl command to see what is wrong with it`,
  );
}

/**
 * Resolves the path in `fields[key]` against the kubeconfig's folder. If the matching `-data` field has the
 * content inline, the path is removed instead, because the inline content takes precedence.
 */
function makeAbsolute(folder: string, fields: Fields | null | undefined, key: string): void {
  const path = fields?.[key];
  if (fields?.[`${key}-data`]) delete fields[key];
  else if (fields && typeof path === "string" && path !== "") fields[key] = resolve(folder, path);
}

/**
 * Returns an error message that is safe to show. Plain errors come from this file, or from the library when a
 * field is missing. A parser's error is replaced, because it quotes the text that it failed on.
 */
function safeErrorMessage(error: unknown): string {
  const { name, message } = error as Error;
  return name === "Error" ? (message.split("\n")[0] ?? "") : "it is not a kubeconfig";
}
