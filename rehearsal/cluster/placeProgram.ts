import { readFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import { nameOf } from "../../components/cluster/fields.ts";
import { KubeError, type KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { LOAD_NAMESPACE, programParts, scriptObject } from "../objects/clientObjects.ts";
import { cacheDir } from "../tools/cache.ts";
import { COMPILER_FLAGS } from "../tools/goBuild.ts";
import { scriptText, type OwnScript } from "../tools/ownPrograms.ts";

const CONFIG_MAPS = `/api/v1/namespaces/${LOAD_NAMESPACE}/configmaps`;
const BUILD_SECONDS = 300;

/** Stores a program in a ConfigMap in the client namespace, where a pod made with `scriptSpec` can run it. */
export async function placeScript(kube: KubeClient, program: OwnScript, name: string): Promise<void> {
  await createOrReplace(kube, scriptObject(name, scriptText(program)));
}

/**
 * Builds the Go program in `folder` and stores the binary in ConfigMaps in the client namespace.
 * @returns the names of the ConfigMaps
 */
export async function placeProgram(kube: KubeClient, folder: string, name: string): Promise<string[]> {
  const parts = programParts(readFileSync(await podBinary(folder, name, await nodeArch(kube))), name);
  for (const part of parts) await createOrReplace(kube, part);
  return parts.map(nameOf);
}

/**
 * Returns the CPU architecture of the first node.
 * @throws Error if there is no node, or it does not report its architecture
 */
async function nodeArch(kube: KubeClient): Promise<string> {
  const nodes = await kube.list<KubeObject & { status?: { nodeInfo?: { architecture?: string } } }>(
    "/api/v1/nodes",
  );
  const arch = nodes[0]?.status?.nodeInfo?.architecture;
  if (arch === undefined)
    throw new Error(
      "no node of the cluster reports its CPU architecture; expected at least one node that does",
    );
  return arch;
}

async function createOrReplace(kube: KubeClient, object: KubeObject): Promise<void> {
  try {
    await kube.create(CONFIG_MAPS, object);
  } catch (error) {
    if (!(error instanceof KubeError && error.status === 409)) throw error;
    await kube.replace(`${CONFIG_MAPS}/${object.metadata?.name}`, object);
  }
}

/**
 * Builds a static Linux binary of a Go program and returns its path. The binary is cached until the source
 * changes, and nothing is downloaded.
 * @param source the folder of the program, which may use only the standard library
 * @param arch the architecture as in a node's `status.nodeInfo.architecture`, such as "amd64"
 * @throws Error with the compiler's output if the build fails, or if Go is not installed
 */
async function podBinary(source: string, name: string, arch: string): Promise<string> {
  const digest = createHash("sha256");
  const files = readdirSync(source).filter((file) => file === "go.mod" || file.endsWith(".go"));
  for (const file of files.sort()) digest.update(file).update(readFileSync(join(source, file)));
  const folder = cacheDir("tools", `${name}-${digest.digest("hex").slice(0, 12)}-${arch}`);
  const path = join(folder, name);
  if (existsSync(path)) return path;
  mkdirSync(folder, { recursive: true });
  const next = join(folder, `next-${process.pid}`);
  const flags = ["build", ...COMPILER_FLAGS, "-ldflags=-s -w", "-o", next, "."];
  const env = { ...process.env, CGO_ENABLED: "0", GOOS: "linux", GOARCH: arch, GOTOOLCHAIN: "local" };
  try {
    await promisify(execFile)("go", flags, { cwd: source, env, timeout: BUILD_SECONDS * 1000 });
    // A killed build must not leave half a binary under the final name.
    renameSync(next, path);
  } catch (cause) {
    rmSync(next, { force: true });
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new Error(`go build of ${name} failed (it needs Go 1.27 or later on PATH): ${reason}`, {
      cause,
    });
  }
  return path;
}
