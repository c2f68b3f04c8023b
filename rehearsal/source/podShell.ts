// Runs shell scripts in a server's pod. This works on any cluster, because it does not need the node's file system.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { V1Pod } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { firstPod, type SourceNames } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { toolPath } from "../tools/tools.ts";
import { PODS } from "./sourceServer.ts";

const COMMAND_SECONDS = 120;
const CONTAINER = "openbao";

/** A command that starts a shell whose `bao` reaches the server. */
export type Shell = readonly [program: string, ...args: string[]];

/**
 * Returns a command that starts a shell in the source server's pod. The pod's `bao` is used because this
 * machine may have none when the rehearsal runs on the user's own cluster.
 */
export function shellInPod(kube: KubeClient, names: SourceNames, pod: string = firstPod(names)): Shell {
  const where = ["--context", kube.config.getCurrentContext(), "--namespace", SOURCE_NAMESPACE];
  return [toolPath("kubectl"), ...where, "exec", "--stdin", pod, "--container", CONTAINER, "--", "sh"];
}

/**
 * Runs a script, and returns its standard output.
 * @param values the script's positional parameters, which must not contain a secret
 * @throws Error if a command of the script fails
 */
export async function runScript(
  [program, ...args]: Shell,
  script: string,
  values: readonly string[] = [],
  input: string | Buffer = "",
): Promise<string> {
  const run = promisify(execFile)(program, [...args, "-ec", script, "sh", ...values], {
    timeout: COMMAND_SECONDS * 1000,
  });
  // Ignore write errors on standard input. They occur if the shell has already exited, and its exit code
  // reports the cause.
  run.child.stdin?.on("error", () => undefined).end(input);
  return (await run).stdout;
}

/** Returns the folders at which the first server has mounted the chart's volumes, or undefined for a missing volume. */
export async function mountedFolders(
  kube: KubeClient,
  names: SourceNames,
): Promise<Record<"data" | "audit", string | undefined>> {
  const { spec } = await kube.get<V1Pod & KubeObject>(`${PODS}/${firstPod(names)}`);
  const mounts = spec?.containers.find(({ name }) => name === CONTAINER)?.volumeMounts ?? [];
  const folderOf = (volume: string): string | undefined =>
    mounts.find(({ name }) => name === volume)?.mountPath;
  return { data: folderOf("data"), audit: folderOf("audit") };
}
