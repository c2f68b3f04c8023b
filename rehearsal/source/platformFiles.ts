import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isMap, parse, parseAllDocuments, parseDocument, stringify, type Document } from "yaml";
import type { HelmReleaseRef, ReleaseName } from "../../components/release/release.ts";
import { helmReleaseEdit } from "../../components/checkout/helmReleaseEdit.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { SMALL_STORAGE_CLASS } from "../cluster/layout.ts";
import { PLATFORM_NAMES, type PROBES, type SourceNames, PEBBLEDB_FOLDER } from "../objects/names.ts";
import { CHART_AROUND } from "./sourceChart.ts";
import type { ChartMode } from "../options/options.ts";
import { isAutoUnseal, ONE_KEY, type UnsealSetup } from "../options/seal.ts";
import { onOneRaftNode } from "./oneRaftNode.ts";
import { withSeal } from "./sealValues.ts";
import { TLS_CA_FILE } from "../cluster/servers.ts";
import { withTls } from "./sourceTls.ts";
import type { SourceStorageKind } from "../options/rehearsedMethod.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";

/**
 * The folder with the files of the sample GitOps repository as they are before the migration, including
 * comments. The rehearsal applies these files to the cluster, and the migration (in stage land) edits a copy
 * of them.
 */
export const PLATFORM_TREE = join(import.meta.dirname, "platform");

/** The folder that both clusters read, each through its overlay. */
export const BASE_FOLDER = "k8s/bases";
const RELEASE_FOLDER = `${BASE_FOLDER}/infrastructure/controllers/openbao`;
/** Paths inside the sample GitOps repository, for the config keys `git.helmRelease` and `git.variables`. */
export const HELM_RELEASE_FILE = `${RELEASE_FOLDER}/helm-release.yaml`;
export const VARIABLES_FILE = "k8s/clusters/prod/bootstrap/variables-cluster-config-map.yaml";
/**
 * The path for the config key `git.networkPolicy`. The migration (in stage land) creates this file and adds
 * it to the folder's kustomization.
 */
export const RAFT_POLICY_FILE = `${RELEASE_FOLDER}/networkpolicy-raft.yaml`;
/**
 * The path of the admission policy that requires a minimum number of replicas, for the config key
 * `git.replicaFloor`.
 */
export const REPLICA_FLOOR_FILE =
  "k8s/bases/infrastructure/cluster-policies/best-practices/validate-replica-floor.yaml";

const PROD_OVERLAY = "k8s/providers/hetzner/infrastructure";
/**
 * The config keys below `git` that name files in the overlay of the cluster prod. The files above are in the base,
 * which the cluster local reads too. Only `VARIABLES_FILE` belongs to prod.
 */
export const OVERLAY_FILES = {
  patch: `${PROD_OVERLAY}/controllers/openbao/patches/helm-release-patch.yaml`,
  networkPolicy: `${PROD_OVERLAY}/controllers/networkpolicy-raft.yaml`,
  replicaFloor: `${PROD_OVERLAY}/cluster-policies/validate-replica-floor.yaml`,
} as const;
/** The folders that only the cluster local reads. No rehearsal installs that cluster. */
export const LOCAL_FOLDERS: readonly string[] = ["k8s/clusters/local", "k8s/providers/docker"];

/**
 * The path of the Helm values file inside the checkout, for the config key `git.values`. It is used when
 * there is no HelmRelease.
 */
export const VALUES_FILE = "helm/openbao/values.yaml";

/**
 * Describes how the OpenBao server to be migrated differs from the default in the sample GitOps repository.
 */
export interface SourceVariant extends UnsealSetup {
  /**
   * The names of the release and its objects. Names other than the default require a plain Helm release.
   * @default PLATFORM_NAMES
   */
  readonly names?: SourceNames;
  /** @default "http" */
  readonly probe?: (typeof PROBES)[number];
  /** @default "file" */
  readonly storage?: SourceStorageKind;
  /**
   * The chart's mode of a source server on Raft that has only the values of a single node. Without it, such a server
   * has the values that a migration from file storage leaves.
   */
  readonly mode?: ChartMode | undefined;
  /** The tool that applies the chart. @default "flux" */
  readonly delivery?: ReleaseName["delivery"];
  /** Whether the HelmRelease is in Flux's own namespace instead of OpenBao's. @default false */
  readonly elsewhere?: boolean;
  /** Whether the OpenBao chart is installed as a dependency of an umbrella chart. @default false */
  readonly around?: boolean;
  /** Whether the server's listener uses TLS. @default false */
  readonly tls?: boolean;
  /**
   * Whether the server's volumes are small separate file systems that a fault test can fill. @default false
   */
  readonly smallVolumes?: boolean;
  /** Whether a source server on Raft has a generated node id, as by the chart's default. @default false */
  readonly randomIds?: boolean;
  /**
   * The OpenBao version. The default is OPENBAO_VERSION, which the rehearsal's sample GitOps repository
   * specifies.
   */
  readonly openbao?: string;
  /**
   * The version of OpenBao's Helm chart. The default is the version in the HelmRelease of the rehearsal's
   * sample GitOps repository.
   */
  readonly chart?: string;
  /**
   * Helm values that make the source server resemble the user's production server. The settings for seal, TLS
   * and storage are applied on top of them.
   */
  readonly like?: Readonly<Record<string, unknown>>;
  /**
   * The user's own Helm values. They are merged over the values of the sample GitOps repository in the same
   * way as Helm merges values files.
   */
  readonly values?: Readonly<Record<string, unknown>>;
}

/** Returns the namespace and name of the source server's HelmRelease. */
export function sourceRelease({
  elsewhere,
  around,
}: Pick<SourceVariant, "elsewhere" | "around">): HelmReleaseRef {
  const place =
    elsewhere === true
      ? { namespace: "flux-system", name: "secrets-store" }
      : { namespace: "openbao", name: "openbao" };
  return { ...place, ...(around === true && { dependency: "openbao" }) };
}

/**
 * Adapts the text of the HelmRelease file to a variant of the source server. On Raft, the number of replicas
 * comes from the Flux variable `openbao_replicas`.
 */
export function releaseText(text: string, variant: SourceVariant): string {
  const { storage = "file", tls, smallVolumes, openbao, chart, values, names = PLATFORM_NAMES } = variant;
  const opened = withSeal(withPods(text, variant), variant);
  const placed = tls === true ? withTls(opened, names, "openbao") : opened;
  const document = parseDocument(ON_STORAGE[storage](placed, variant));
  const server = ["spec", "values", "server"];
  for (const volume of smallVolumes === true ? ["dataStorage", "auditStorage"] : [])
    document.setIn([...server, volume, "storageClass"], SMALL_STORAGE_CLASS);
  if (variant.elsewhere === true) moveToFluxNamespace(document, variant);
  if (openbao !== undefined) document.setIn([...server, "image", "tag"], openbao);
  if (chart !== undefined) document.setIn(["spec", "chart", "spec", "version"], chart);
  if (values !== undefined) mergeValuesAt(document, ["spec", "values"], values);
  if (variant.around === true) useUmbrellaChart(document);
  return document.toString({ lineWidth: 0 });
}

const ON_STORAGE: Readonly<Record<SourceStorageKind, (text: string, variant: SourceVariant) => string>> = {
  file: (text) => text,
  pebbledb: onPebbleDb,
  raft: onRaft,
};

function onPebbleDb(text: string): string {
  const document = parseDocument(text.replace("one node on file storage", "one node on PebbleDB"));
  const path = ["spec", "values", "server", "standalone", "config"];
  const onFiles = String(document.getIn(path));
  const config = onFiles.replace(
    /storage "file"( \{\s+path = "[^"]+)/,
    `storage "pebbledb"$1/${PEBBLEDB_FOLDER}`,
  );
  if (config === onFiles) throw new Error("the platform's config has no file storage: this is a bug");
  document.setIn(path, config);
  return document.toString({ lineWidth: 0 });
}

function onRaft(text: string, variant: SourceVariant): string {
  const { mode, tls = false, like, randomIds = false, seal = ONE_KEY, names = PLATFORM_NAMES } = variant;
  const needsOwnConfig = tls || like !== undefined || isAutoUnseal(seal);
  if (mode !== undefined) return onOneRaftNode(text, { mode, randomIds, needsOwnConfig });
  const document = parseDocument(
    helmReleaseEdit(text, {
      file: HELM_RELEASE_FILE,
      release: names.statefulSet,
      namespace: "openbao",
      ref: sourceRelease({}),
      replicas: 3,
      replicasVariable: "openbao_replicas",
      ...(tls && { leaderCaCertFile: TLS_CA_FILE }),
    }),
  );
  for (const path of randomIds ? [["standalone"], ["ha", "raft", "setNodeId"]] : [])
    document.deleteIn(["spec", "values", "server", ...path]);
  return document.toString({ lineWidth: 0 });
}

/** Adapts the text of prod's patch to the namespace and name of the source server's HelmRelease. */
export function patchText(text: string, variant: SourceVariant): string {
  const document = parseDocument(text);
  const { namespace, name } = sourceRelease(variant);
  document.setIn(["metadata", "namespace"], namespace);
  document.setIn(["metadata", "name"], name);
  return document.toString({ lineWidth: 0 });
}

/** Applies a patch to the text of the HelmRelease. Kustomize merges the maps of a custom resource, and replaces its lists. */
export function patchedRelease(release: string, patch: string): string {
  return stringify(merged(parse(release), parse(patch)), { lineWidth: 0 });
}

function withPods(text: string, { probe, like = {} }: SourceVariant): string {
  const document = parseDocument(text);
  if (probe === "exec") document.deleteIn(["spec", "values", "server", "readinessProbe"]);
  mergeValuesAt(document, ["spec", "values"], like);
  return document.toString({ lineWidth: 0 });
}

function mergeValuesAt(document: Document, path: readonly string[], values: object): void {
  for (const [key, value] of Object.entries(values)) {
    const at = [...path, key];
    if (isObject(value) && isMap(document.getIn(at))) mergeValuesAt(document, at, value);
    else document.setIn(at, document.createNode(value));
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Moves the HelmRelease into Flux's namespace. The Helm release that it installs keeps its name and
 * namespace.
 */
function moveToFluxNamespace(document: Document, variant: SourceVariant): void {
  const { namespace, name } = sourceRelease(variant);
  document.setIn(["metadata", "namespace"], namespace);
  document.setIn(["metadata", "name"], name);
  document.setIn(["spec", "targetNamespace"], "openbao");
  document.setIn(["spec", "releaseName"], "openbao");
  document.setIn(["spec", "chart", "spec", "sourceRef", "namespace"], "openbao");
}

/**
 * Replaces the OpenBao chart with the umbrella chart, and nests the values under the name of the dependency.
 */
function useUmbrellaChart(document: Document): void {
  for (const [key, value] of Object.entries(CHART_AROUND))
    document.setIn(["spec", "chart", "spec", key], value);
  const values: unknown = document.getIn(["spec", "values"], true);
  document.setIn(["spec", "values"], document.createNode({}));
  document.setIn(["spec", "values", "openbao"], values);
}

/**
 * Returns the HelmRelease's values as a plain Helm values file, with the comments kept and the Flux variables
 * substituted.
 */
export function helmValuesText(variant: SourceVariant = {}, tree = PLATFORM_TREE): string {
  const file = readFileSync(join(tree, HELM_RELEASE_FILE), "utf8");
  const text = substitute(releaseText(file, variant), variablesOf(tree));
  const lines = text.slice(text.indexOf("\n  values:\n") + "\n  values:\n".length).split("\n");
  return lines.map((line) => line.replace(/^ {4}/, "")).join("\n");
}

function variablesOf(tree: string): Record<string, string> {
  return (parse(readFileSync(join(tree, VARIABLES_FILE), "utf8")) as { data: Record<string, string> }).data;
}

/**
 * Returns the Kubernetes objects of the sample GitOps repository's cluster prod in the order in which to apply them, with
 * the variables substituted as Flux would.
 */
export function platformObjects(tree = PLATFORM_TREE, variant: SourceVariant = {}): KubeObject[] {
  const variables = variablesOf(tree);
  const patch = patchText(readFileSync(join(tree, OVERLAY_FILES.patch), "utf8"), variant);
  const names = ["namespace.yaml", "networkpolicy.yaml", "helm-repository.yaml", "helm-release.yaml"];
  return names
    .filter((name) => usesDelivery("flux", variant) || !name.startsWith("helm-"))
    .flatMap((name) => {
      const file = readFileSync(join(tree, RELEASE_FOLDER, name), "utf8");
      const text = name === "helm-release.yaml" ? patchedRelease(releaseText(file, variant), patch) : file;
      const documents = parseAllDocuments(substitute(text, variables));
      return documents.map((document) => {
        if (document.errors.length > 0)
          throw new Error(`${name} is not YAML: ${document.errors[0]!.message}`);
        return document.toJS() as KubeObject;
      });
    });
}

/**
 * Replaces `${name}` and `${name:=default}`, as Flux's postBuild does for these two forms.
 * @throws Error for a variable without value and default.
 */
export function substitute(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replace(/\$\{(\w+)(?::=([^}]*))?\}/g, (_, name: string, fallback: string | undefined) => {
    const value = variables[name] || fallback;
    if (value === undefined)
      throw new Error(`variable "${name}" has no value and no default in the platform's files`);
    return value;
  });
}
