// Finds the mounts of Kubernetes auth whose token_reviewer_jwt may be the token of the server's own pod. Kubernetes rejects
// that token once the pod is deleted, so every login fails after the cutover, and a rollback cannot repair that.
//
// OpenBao never returns the token, and this program does not read it. But on file storage, the size of the encrypted config
// limits the token's length. A token that is bound to a pod also names that pod, which makes it more than 100 characters longer
// than a long-lived one.
import { posix } from "node:path";
import { at, booleanAt, textsAt } from "../cluster/fields.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import { runInContainer, type ContainerName } from "../cluster/podCommand.ts";
import { bao as baoCommand, docsPath, kubectl, pipe, sed } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { ownVolumes } from "../openbao/config/volumePaths.ts";
import { DIFFERENCES_PAGE } from "../openbao/differences/differences.ts";
import type { Credential } from "../openbao/keys/concealed.ts";
import { encodePath, type OpenBao } from "../openbao/openBaoClient.ts";
import { unexpected } from "../openbao/openBaoStatus.ts";
import { listMounts } from "../openbao/passiveEngines.ts";
import { clean } from "../text/text.ts";

const POD_TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount/token";
/** Prints the sizes of two files, and nothing of their content. */
const PRINT_SIZES = 'wc -c < "$1" && wc -c < "$2"';
/** File storage writes an entry as {"Value":"BASE64"} and a line break. */
const FILE_FRAME = 13;
/** The barrier adds a key term, a version, a nonce and a tag. */
const BARRIER_FRAME = 33;
/** The names and punctuation of the stored config take about 135 bytes. A lower number errs towards a refusal. */
const CONFIG_FRAME = 100;
const MAX_COMMANDS = 5;

/** Returns the output of PRINT_SIZES for two files in a container. */
export type FileSizes = (
  container: ContainerName,
  files: readonly [string, string],
  timeoutMs: number,
) => Promise<string>;

export function fileSizes({ config }: Pick<KubeReader, "config">): FileSizes {
  return (container, files, timeoutMs) =>
    runInContainer(config, container, ["sh", "-c", PRINT_SIZES, "sh", ...files], timeoutMs);
}

/** A running server on file storage. */
export interface MeasuredStore {
  readonly sizes: FileSizes;
  readonly container: ContainerName;
  readonly statefulSet: unknown;
  readonly timeoutMs: number;
}

/**
 * Returns the paths of the mounts whose token may be that of the server's pod.
 * @param store undefined for another storage. Every stored token may then be the pod's, as it may without pods/exec
 */
export async function mountsWithPodToken(
  bao: OpenBao,
  token: Credential,
  store: MeasuredStore | undefined,
): Promise<string[]> {
  const found: string[] = [];
  for (const { path, namespace, storage, type } of await listMounts(bao, token)) {
    const local = path.slice(namespace.length);
    if (type !== "kubernetes" || !local.startsWith("auth/")) continue;
    const reply = await bao.request("GET", `/v1/${encodePath(`${local}config`)}`, { token, namespace });
    if (reply.status === 404) continue;
    if (reply.status !== 200) throw unexpected(bao, "the config of Kubernetes auth", reply);
    const config = at(reply.body, "data");
    if (booleanAt(config, "token_reviewer_jwt_set") !== true) continue;
    if (store === undefined || !(await isShorterThanPodToken(store, storage, config))) found.push(path);
  }
  return found.sort();
}

async function isShorterThanPodToken(
  store: MeasuredStore,
  storage: string,
  config: unknown,
): Promise<boolean> {
  const root = ownVolumes(store.statefulSet).find(({ name }) => name === "data")?.at;
  if (root === undefined) return false;
  const entry = posix.join(root, storage, "_config");
  const output = await store.sizes(store.container, [POD_TOKEN, entry], store.timeoutMs).catch(() => "");
  const [, ofPod, ofEntry] = /^\s*(\d+)\s+(\d+)\s*$/.exec(output) ?? [];
  if (ofPod === undefined) return false;
  const settings = [
    ...["kubernetes_host", "kubernetes_ca_cert", "issuer"].map((name) => at(config, name) ?? ""),
    ...textsAt(config, "pem_keys"),
  ];
  const ofSettings = settings.reduce<number>((sum, text) => sum + JSON.stringify(text).length - 2, 0);
  const longest = ((Number(ofEntry) - FILE_FRAME) * 3) / 4 - BARRIER_FRAME - CONFIG_FRAME - ofSettings;
  return longest > 0 && longest < Number(ofPod);
}

export function describePodTokens(mounts: readonly string[]): string {
  const more = mounts.length > MAX_COMMANDS ? ` and ${mounts.length - MAX_COMMANDS} more` : "";
  const names = mounts.slice(0, MAX_COMMANDS).map((path) => clean(path));
  return `the token_reviewer_jwt of ${names.join(", ")}${more} may be the token of the server's own pod`;
}

/** @param account the ServiceAccount of the server's pod, as NAMESPACE:NAME */
export function removePodTokens(mounts: readonly string[], account: string): RemedyPart[] {
  return [
    `If the mount serves this cluster, remove the setting, so that each server uses its own current token (${docsPath(`${DIFFERENCES_PAGE}#kubernetes-auth`)}). This must print yes first:`,
    kubectl(
      ["auth", "can-i", "create", "tokenreviews", "--as", `system:serviceaccount:${account}`],
      "all-namespaces",
    ),
    "Then write the config again without the token, which cannot be undone, and test a login:",
    ...mounts
      .slice(0, MAX_COMMANDS)
      .map((path) =>
        pipe(
          baoCommand("read", "-format=json", "-field=data", `${clean(path)}config`),
          sed("/disable_local_ca_jwt/d"),
          baoCommand("write", `${clean(path)}config`, "-"),
        ),
      ),
  ];
}
