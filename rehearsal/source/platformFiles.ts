import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isMap, parse, parseAllDocuments, parseDocument, type Document } from "yaml";
import { deliveryInfo } from "../../components/release/deliveryInfo";
import type { HelmReleaseRef, ReleaseName } from "../../components/release/helmRelease";
import { helmReleaseEdit } from "../../components/checkout/helmReleaseEdit";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { SMALL_STORAGE_CLASS } from "../cluster/layout";
import { PLATFORM_NAMES, type PROBES, type SourceNames } from "../objects/names";
import { CHART_AROUND } from "./sourceChart";
import type { Opening } from "../options/seal";
import { withSeal } from "./sealValues";
import { TLS_CA_FILE } from "../cluster/servers";
import { withTls } from "./sourceTls";
import type { SourceStorageKind } from "../options/rehearsedPath";

/** The platform's Git tree before the move, as files with comments: what stage `land` edits, and what is applied. */
export const PLATFORM_TREE = join(__dirname, "platform");

const RELEASE_FOLDER = "k8s/bases/infrastructure/controllers/openbao";
/** Paths inside the checkout, as the config keys `git.helmRelease` and `git.variables` want them. */
export const HELM_RELEASE_FILE = `${RELEASE_FOLDER}/helm-release.yaml`;
export const VARIABLES_FILE = "k8s/clusters/prod/bootstrap/variables-cluster-config-map.yaml";
/** For the config key `git.networkPolicy`: a file that stage `land` makes, and lists in the folder's kustomization. */
export const RAFT_POLICY_FILE = `${RELEASE_FOLDER}/networkpolicy-raft.yaml`;
/** For the config key `git.replicaFloor`. */
export const REPLICA_FLOOR_FILE =
  "k8s/bases/infrastructure/cluster-policies/best-practices/validate-replica-floor.yaml";

/** Path of the Helm values inside the checkout, for config key `git.values`, where Helm itself delivers. */
export const VALUES_FILE = "helm/openbao/values.yaml";

/** How the source differs from the platform's tree. */
export interface SourceVariant extends Opening {
  /** Other names than the default need a plain Helm release. @default PLATFORM_NAMES */
  readonly names?: SourceNames;
  /** @default "http" */
  readonly probe?: (typeof PROBES)[number];
  /** @default "file" */
  readonly storage?: SourceStorageKind;
  /** Who applies the chart. @default "flux" */
  readonly delivery?: ReleaseName["delivery"];
  /** Whether its HelmRelease is in Flux's own namespace. @default false */
  readonly elsewhere?: boolean;
  /** Whether its chart is a dependency of another one. @default false */
  readonly around?: boolean;
  /** Whether its listener has TLS. @default false */
  readonly tls?: boolean;
  /** Whether its volumes are small file systems of their own, which a fault can fill. @default false */
  readonly smallVolumes?: boolean;
  /** Whether a source on Raft leaves its nodes the random ids of the chart's default, and names no standalone. @default false */
  readonly randomIds?: boolean;
  /** Version of its OpenBao. @default OPENBAO_VERSION, which the tree names */
  readonly openbao?: string;
  /** Version of its chart. @default the one that the tree names */
  readonly chart?: string;
  /** Helm values that make it like another server. Its seal, TLS and storage are added to them. */
  readonly like?: Readonly<Record<string, unknown>>;
  /** Helm values of the user's own, laid over the platform's as Helm lays one file over another. */
  readonly values?: Readonly<Record<string, unknown>>;
}

/** The HelmRelease of a source. */
export function sourceRelease({ elsewhere, around }: SourceVariant): HelmReleaseRef {
  const place =
    elsewhere === true
      ? { namespace: "flux-system", name: "secrets-store" }
      : { namespace: "openbao", name: "openbao" };
  return { ...place, ...(around === true && { dependency: "openbao" }) };
}

/** The text of the HelmRelease's file for a variant of the source; on Raft its replicas are by the variable. */
export function releaseText(text: string, variant: SourceVariant): string {
  const { storage, tls, smallVolumes, randomIds, openbao, chart, values, names = PLATFORM_NAMES } = variant;
  const opened = withSeal(withPods(text, variant), variant);
  const placed = tls === true ? withTls(opened) : opened;
  const raft =
    storage === "raft"
      ? helmReleaseEdit(placed, {
          file: HELM_RELEASE_FILE,
          release: names.statefulSet,
          namespace: "openbao",
          ref: sourceRelease({}),
          replicas: 3,
          replicasVariable: "openbao_replicas",
          ...(tls === true && { leaderCaCertFile: TLS_CA_FILE }),
        })
      : placed;
  const document = parseDocument(raft);
  const server = ["spec", "values", "server"];
  for (const volume of smallVolumes === true ? ["dataStorage", "auditStorage"] : [])
    document.setIn([...server, volume, "storageClass"], SMALL_STORAGE_CLASS);
  if (randomIds === true)
    for (const path of [["standalone"], ["ha", "raft", "setNodeId"]]) document.deleteIn([...server, ...path]);
  if (variant.elsewhere === true) moveRelease(document, variant);
  if (openbao !== undefined) document.setIn([...server, "image", "tag"], openbao);
  if (chart !== undefined) document.setIn(["spec", "chart", "spec", "version"], chart);
  if (values !== undefined) layOver(document, ["spec", "values"], values);
  if (variant.around === true) putAround(document);
  return document.toString({ lineWidth: 0 });
}

function withPods(text: string, { probe, like = {} }: SourceVariant): string {
  const document = parseDocument(text);
  if (probe === "exec") document.deleteIn(["spec", "values", "server", "readinessProbe"]);
  layOver(document, ["spec", "values"], like);
  return document.toString({ lineWidth: 0 });
}

function layOver(document: Document, path: readonly string[], values: object): void {
  for (const [key, value] of Object.entries(values)) {
    const at = [...path, key];
    if (isObject(value) && isMap(document.getIn(at))) layOver(document, at, value);
    else document.setIn(at, document.createNode(value));
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Into Flux's namespace; what it installs stays where it is. */
function moveRelease(document: Document, variant: SourceVariant): void {
  const { namespace, name } = sourceRelease(variant);
  document.setIn(["metadata", "namespace"], namespace);
  document.setIn(["metadata", "name"], name);
  document.setIn(["spec", "targetNamespace"], "openbao");
  document.setIn(["spec", "releaseName"], "openbao");
  document.setIn(["spec", "chart", "spec", "sourceRef", "namespace"], "openbao");
}

/** The chart around OpenBao's in its place, with the values below the dependency's name. */
function putAround(document: Document): void {
  for (const [key, value] of Object.entries(CHART_AROUND))
    document.setIn(["spec", "chart", "spec", key], value);
  const values: unknown = document.getIn(["spec", "values"], true);
  document.setIn(["spec", "values"], document.createNode({}));
  document.setIn(["spec", "values", "openbao"], values);
}

/** The values of the HelmRelease as a file of Helm's own, comments kept, with the variables put in. */
export function helmValuesText(variant: SourceVariant = {}, tree = PLATFORM_TREE): string {
  const file = readFileSync(join(tree, HELM_RELEASE_FILE), "utf8");
  const text = substitute(releaseText(file, variant), variablesOf(tree));
  const lines = text.slice(text.indexOf("\n  values:\n") + "\n  values:\n".length).split("\n");
  return lines.map((line) => line.replace(/^ {4}/, "")).join("\n");
}

function variablesOf(tree: string): Record<string, string> {
  return (parse(readFileSync(join(tree, VARIABLES_FILE), "utf8")) as { data: Record<string, string> }).data;
}

/** The objects of the platform's tree for OpenBao, in the order to apply them, with the variables put in as Flux does. */
export function platformObjects(tree = PLATFORM_TREE, variant: SourceVariant = {}): KubeObject[] {
  const variables = variablesOf(tree);
  const names = ["namespace.yaml", "networkpolicy.yaml", "helm-repository.yaml", "helm-release.yaml"];
  return names
    .filter((name) => deliveryInfo(variant).hasHelmRelease || !name.startsWith("helm-"))
    .flatMap((name) => {
      const file = readFileSync(join(tree, RELEASE_FOLDER, name), "utf8");
      const text = name === "helm-release.yaml" ? releaseText(file, variant) : file;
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
