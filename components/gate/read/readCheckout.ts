import { execFile } from "node:child_process";
import { lstat, readFile, realpath } from "node:fs/promises";
import { isAbsolute, join, normalize, relative, resolve, sep } from "node:path";
import { promisify } from "node:util";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { foreignChanges } from "../../checkout/landing.ts";
import { refuseHidden } from "../../checkout/leftovers.ts";
import { filesToChange } from "../../checkout/changeSet.ts";
import { landPlan, type LandPlan } from "../../checkout/landPlan.ts";
import { withLikeliestPlace } from "../../checkout/valuesPlace.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { kustomizationOf } from "../../checkout/networkPolicyEdit.ts";
import type { RaftPolicyObject } from "../../cluster/raftPolicyObjects.ts";
import { temporaryPathFor } from "../../local/privateFile.ts";
import { ServerConfigError } from "../../openbao/config/hclTokens.ts";
import { clean } from "../../text/text.ts";
import type { Remedy } from "../../config/remedy.ts";
import type { ValuesOverride } from "../../release/landing.ts";
import { merged } from "../../release/values/mergeValues.ts";
import { raftLayer } from "../../release/values/raftLayer.ts";
import { serviceValuesIn } from "../../release/values/serviceValues.ts";
import { valueIn } from "../../chart/values.ts";
import { plain, valueAt, yamlFile } from "../../checkout/yamlFile.ts";

const run = promisify(execFile);

/** The Helm values and the config of the running server, as far as they could be read. */
export interface LiveServer {
  /** The Helm values of the release, or undefined if it could not be read. */
  readonly values: unknown;
  /** The Helm values that come from the objects in the HelmRelease's spec.valuesFrom. */
  readonly referred?: unknown;
  /** The server's config as the chart has rendered it. */
  readonly config: string | undefined;
  readonly override?: ValuesOverride | undefined;
  /** True if Flux may have substituted a Secret's variables into the values. */
  readonly readsSecrets?: boolean;
}

/** The state of the Git checkout to which the migration's changes are committed (in stage land). */
export interface CheckoutView {
  readonly folder: "missing" | "not-a-folder" | "not-a-repository" | "repository";
  /** The files that the stack's config names, and whether each is a regular file inside the checkout. */
  readonly files: readonly {
    readonly path: string;
    readonly state: "file" | "missing" | "outside" | "other";
  }[];
  /**
   * Up to 20 paths with uncommitted changes. Changes that a killed run of this program left behind are not
   * included.
   */
  readonly changed: readonly string[];
  readonly branch: string;
  /**
   * Present if the network policies in the cluster differ from those that this program would commit to Git.
   * Gives the reason and the remedy.
   */
  readonly refused?: { readonly why: string; readonly remedy: Remedy };
  /**
   * The reason why this program would refuse to edit the committed files for Raft (in stage land), if it
   * would.
   */
  readonly unfit?: string;
  /** The Helm values for the Services that the file `git.values` turns on, if the cluster does not show that file. */
  readonly serviceValues?: readonly string[];
}

/**
 * Inspects the Git checkout. It never prompts and changes nothing.
 * @param policies the network policies that stage network created, in the form in which they would be
 * committed
 * @throws Error if git cannot run
 */
export async function readCheckout(
  git: NonNullable<MigrationConfig["git"]>,
  about: Pick<
    MigrationConfig,
    "release" | "namespace" | "helmRelease" | "replicas" | "talos" | "tls" | "performanceMultiplier"
  > & { readonly keepsStore?: boolean },
  policies: readonly RaftPolicyObject[],
  live: LiveServer,
  timeoutMs: number,
): Promise<CheckoutView> {
  const folder = resolve(git.checkout);
  const none = { files: [], changed: [], branch: "" };
  const stat = await lstat(folder).catch(() => undefined);
  if (stat === undefined) return { folder: "missing", ...none };
  const real = await realpath(folder).catch(() => folder);
  const target = await lstat(real).catch(() => undefined);
  if (target?.isDirectory() !== true) return { folder: "not-a-folder", ...none };
  const paths = await pathsOf(git, real);
  const files = await Promise.all(paths.map(async (path) => ({ path, state: await fileState(real, path) })));
  const status = await readGitState(real, ["status", "--porcelain=v1", "--branch", "-z"], timeoutMs);
  if (status === undefined) return { folder: "not-a-repository", ...none, files };
  const [head = "", ...lines] = status.split("\0").filter((line) => line !== "");
  const all = lines.map((line) => line.slice(3));
  const override = await withLikeliestPlace(real, live.override);
  const plan = landPlan(
    { ...git, checkout: real },
    { ...about, liveValues: live.values, referred: live.referred, override },
    policies,
  );
  // If the uncommitted changes cannot be analysed, all of them count as the user's, and none as left behind
  // by this program.
  const foreign = all.length === 0 ? all : await foreignChanges(plan).catch(() => all);
  const ours = git.keySecret === undefined ? [] : await leftCopies(real, git.keySecret);
  const changed = foreign.filter((path) => !ours.includes(path));
  const branch = head.replace(/^## (?:No commits yet on )?/, "").replace(/\.\.\..*$/, "");
  const unfit = files.every(({ state }) => state === "file")
    ? await whyLandWouldRefuse(plan, live)
    : undefined;
  const seen = { folder: "repository", files, changed: changed.slice(0, 20), branch } as const;
  const isReadable = unfit === undefined && files.every(({ state }) => state === "file");
  const serviceValues = isReadable ? await committedServiceValues(plan, timeoutMs) : [];
  return {
    ...seen,
    ...(unfit !== undefined && { unfit }),
    ...(serviceValues.length > 0 && { serviceValues }),
  };
}

async function committedServiceValues(plan: LandPlan, timeoutMs: number): Promise<string[]> {
  if (plan.override === undefined || plan.plainValues !== true) return [];
  const text = await readGitState(plan.checkout, ["show", `HEAD:./${plan.helmRelease}`], timeoutMs);
  const documents = yamlFile(text ?? "", plan.helmRelease).documents.map((document) => plain(document));
  const all = plan.override.valuePaths.flatMap((path) => documents.map((one) => valueAt(one, path)));
  // The clone may still be on the branch of a migration that was rolled back, which has set them to false.
  return all.flatMap((values) => serviceValuesIn(values).filter((name) => valueIn(values, name) !== false));
}

/**
 * Computes the migration's edits of the Git files against the newest commit, without writing them. Returns
 * the reason why the stage that commits them (land) would refuse, or undefined.
 */
async function whyLandWouldRefuse(plan: LandPlan, live: LiveServer): Promise<string | undefined> {
  // Before the cutover there is no Raft config yet, so the current config is used. The Raft config that is
  // later committed to Git is derived from it and contains everything that it contains.
  const { runningConfig = live.config ?? "" } = plan;
  const override = plan.override && {
    ...plan.override,
    values: merged(raftLayer(runningConfig), plan.override.values),
  };
  try {
    // `secretVariables` is true because the cluster may define Flux variables that are not visible in the
    // checkout.
    await filesToChange(
      plan.checkout,
      { ...plan, runningConfig, override, secretVariables: true, readsSecrets: live.readsSecrets },
      "HEAD",
    );
    await refuseHidden(plan.checkout, plan);
    return undefined;
  } catch (error) {
    if (error instanceof LandRefusal) return clean(error.message, 500);
    // Quoted text is removed from the message, because it may be a config line that contains a credential.
    if (error instanceof ServerConfigError) return clean(error.message.replace(/"[^"]*"/g, '"..."'), 500);
    throw error;
  }
}

/**
 * Returns the files that must exist in the checkout. If the network policy file is missing, this program
 * later creates it and adds it to the kustomization in the same folder, so that kustomization must exist.
 */
async function pathsOf(git: NonNullable<MigrationConfig["git"]>, root: string): Promise<string[]> {
  const { networkPolicy: policy } = git;
  const made = policy !== undefined && (await fileState(root, policy)) === "missing";
  const needed = made ? kustomizationOf(policy) : policy;
  return [
    git.helmRelease,
    git.values,
    git.application,
    // A Kustomize patch is created if it is missing, and a second values file is not.
    git.values === undefined ? undefined : git.patch,
    git.variables,
    git.talosPatch,
    needed,
    git.replicaFloor,
  ].filter((path) => path !== undefined);
}

/**
 * Returns the paths that a killed run of step git-keys may have left in the checkout: the step's temporary
 * file, and the key file if that is SOPS-encrypted. The step itself checks by a digest whether it wrote the
 * file.
 */
async function leftCopies(folder: string, file: string): Promise<string[]> {
  const path = normalize(file);
  const text = await readFile(join(folder, path), "utf8").catch(() => "");
  return [
    temporaryPathFor(path),
    ...(text.includes("sops") && text.includes("ENC[AES256_GCM,") ? [path] : []),
  ];
}

async function readGitState(
  folder: string,
  words: readonly string[],
  timeoutMs: number,
): Promise<string | undefined> {
  try {
    const env = { ...process.env, GIT_TERMINAL_PROMPT: "0", GIT_OPTIONAL_LOCKS: "0" };
    const { stdout } = await run("git", ["-C", folder, ...words], {
      env,
      timeout: timeoutMs,
      maxBuffer: 8 << 20,
    });
    return stdout;
  } catch (error) {
    if (typeof (error as { code?: unknown }).code === "number") return undefined;
    throw error;
  }
}

async function fileState(root: string, path: string): Promise<"file" | "missing" | "outside" | "other"> {
  const full = join(root, path);
  const stat = await lstat(full).catch(() => undefined);
  if (stat === undefined) return "missing";
  // A symbolic link could point outside the checkout.
  const inside = relative(root, await realpath(full).catch(() => full));
  if (inside === ".." || inside.startsWith(`..${sep}`) || isAbsolute(inside)) return "outside";
  return stat.isFile() ? "file" : "other";
}
