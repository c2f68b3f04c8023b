// An applier is an object that makes a controller read this repository: a Flux Kustomization, a HelmRelease, or
// an Argo CD Application. This file finds out what each one reads, and where it installs the result.
import { at, labelsAt, nameOf, textAt } from "../../cluster/fields.ts";
import type { CommitTree } from "./commitTree.ts";
import { affixesOf, itemsAt } from "./kustomizations.ts";
import { hasPlaceholder, joinPath } from "./paths.ts";
import { sourcesOf, type Repositories } from "./repositories.ts";

const RENAME = /targetNamespace|releaseName|\/metadata\/name/;
const IN_CLUSTER = /^(in-cluster|https:\/\/kubernetes\.default(\.svc(\.cluster\.local)?)?(:443)?\/?)$/;

export interface Target {
  /** `flux` and `argo` read a folder as that controller does. `templates` is a chart without its values. */
  readonly as: "flux" | "argo" | "values" | "templates";
  readonly path: string;
  /** The options of an Argo CD source that is a plain directory. */
  readonly directory?: { readonly recurse: boolean; readonly include: string; readonly exclude: string };
}

export interface Applier {
  readonly kind: "Kustomization" | "HelmRelease" | "Application";
  readonly name: string;
  readonly objectNamespace: string;
  /** The file of its manifest. A live object has none. */
  readonly file?: string;
  /** The ApplicationSet that generates it. */
  readonly set?: string;
  /** True if it stands for any number of generated Applications. */
  readonly isMany?: boolean;
  /** The cluster that it installs into, or "" for the one that has the object. */
  readonly destination: string;
  /** The namespace that overrides those of its manifests, or "". */
  readonly namespace: string;
  /** The namespace for manifests that have none, or "". */
  readonly defaultNamespace: string;
  /** The name of its Helm release, or the prefix and suffix that it gives to names. */
  readonly instance: string;
  readonly chart: string;
  /** Those of a Flux Kustomization's patches that can give a release another name or namespace. */
  readonly renames?: string;
  /** The variables of Flux's `postBuild`, and the names of the objects with more of them. */
  readonly variables?: { readonly values: Readonly<Record<string, string>>; readonly from: string };
  readonly targets: readonly Target[];
}

export interface Context {
  readonly tree: CommitTree;
  readonly repositories: Repositories;
}

/** Fills in the parameters of an ApplicationSet's template. */
export type Render = (text: string) => string;

/** Returns undefined for any other object. A live object from a list may lack its `kind` and `apiVersion`. */
export function applierOf(context: Context, object: unknown, file?: string): Applier | undefined {
  const spec = at(object, "spec");
  const kind = textAt(object, "kind") ?? (at(spec, "sourceRef") ? "Kustomization" : "Application");
  const isOf = (group: string): boolean => (textAt(object, "apiVersion") ?? group).startsWith(group);
  if (spec === undefined) return undefined;
  if (kind === "Application" && isOf("argoproj.io/")) return applicationOf(context, object, file);
  if (kind === "HelmRelease") return helmReleaseOf(context, object, file);
  if (kind !== "Kustomization" || !isOf("kustomize.toolkit.fluxcd.io/")) return undefined;
  const locate = context.repositories.ofFluxSource(at(spec, "sourceRef"), file);
  const path = locate(textAt(spec, "path") ?? "");
  const components = itemsAt(spec, "components").map((one) => joinPath(path ?? "", textAt(one) ?? ""));
  const from = itemsAt(spec, "postBuild", "substituteFrom").map((one) => textAt(one, "name"));
  return {
    ...fluxFieldsOf(object, file),
    kind,
    instance: affixesOf(spec),
    chart: "",
    renames: itemsAt(spec, "patches")
      .map((one) => textAt(one, "patch") ?? "")
      .filter((one) => RENAME.test(one))
      .join(),
    variables: { values: labelsAt(spec, "postBuild", "substitute"), from: from.join() },
    targets: path === undefined ? [] : targetsOf("flux", [path, ...components]),
  };
}

function helmReleaseOf({ repositories }: Context, object: unknown, file?: string): Applier | undefined {
  const spec = at(object, "spec", "chart", "spec");
  if (at(spec, "sourceRef", "kind") !== "GitRepository") return undefined;
  const locate = repositories.ofFluxSource(at(spec, "sourceRef"), file);
  const chart = textAt(spec, "chart") ?? "";
  const listed = [...itemsAt(spec, "valuesFiles"), at(spec, "valuesFile")].flatMap(
    (one) => textAt(one) ?? [],
  );
  const values = listed.length > 0 ? listed : [`${chart}/values.yaml`];
  return {
    ...fluxFieldsOf(object, file),
    kind: "HelmRelease",
    instance: textAt(object, "spec", "releaseName") ?? nameOf(object),
    chart: chartName(chart),
    targets: [...targetsOf("templates", [locate(chart)]), ...targetsOf("values", values.map(locate))],
  };
}

function fluxFieldsOf(
  object: unknown,
  file?: string,
): Omit<Applier, "kind" | "instance" | "chart" | "targets"> {
  const objectNamespace = textAt(object, "metadata", "namespace") ?? "";
  const kubeConfig = at(object, "spec", "kubeConfig");
  const remote = textAt(kubeConfig, "secretRef", "name") ?? textAt(kubeConfig, "configMapRef", "name");
  return {
    name: nameOf(object),
    objectNamespace,
    file,
    destination: remote === undefined ? "" : `${objectNamespace}/${remote}`,
    namespace: textAt(object, "spec", "targetNamespace") ?? "",
    defaultNamespace: "",
  };
}

export function applicationOf(context: Context, object: unknown, file?: string, render?: Render): Applier {
  const text = (value: unknown, ...path: string[]): string =>
    (render ?? String)(textAt(value, ...path) ?? "");
  const { tree, repositories } = context;
  const sources = sourcesOf(object);
  const name = text(object, "metadata", "name");
  const targets: Target[] = [];
  let [chart, instance, namespace] = ["", "", ""];
  for (const source of sources) {
    const locate = repositories.ofUrl(text(source, "repoURL"));
    const written = text(source, "path");
    const found = written === "" ? undefined : locate(written);
    const path = found === undefined ? undefined : tree.resolve("", found);
    const hasChart = path !== undefined && tree.isFile(joinPath(path, "Chart.yaml")!);
    if (hasChart || at(source, "chart") || at(source, "helm")) {
      chart ||= chartName(text(source, "chart") || written);
      instance ||= text(source, "helm", "releaseName") || name;
      const locateValues = (value: string): string | undefined => {
        const [, ref, rest = ""] = /^\$([\w-]+)\/(.*)$/.exec(value) ?? [];
        const from = ref === undefined ? undefined : sources.find((one) => text(one, "ref") === ref);
        if (from !== undefined) return repositories.ofUrl(text(from, "repoURL"))(rest);
        if (written === "" || hasPlaceholder(value)) return undefined;
        return locate(value.startsWith("/") ? value : `${written}/${value}`);
      };
      const listed = itemsAt(source, "helm", "valueFiles").map((one) => text(one));
      const values = ["values.yaml", ...listed].flatMap((one) => locateValues(one) ?? []);
      const files = values.flatMap((one) => tree.glob(one));
      targets.push(...targetsOf("templates", [path]), ...targetsOf("values", files));
    } else if (path !== undefined) {
      const options = at(source, "directory");
      const directory = {
        recurse: at(options, "recurse") === true,
        include: text(options, "include"),
        exclude: text(options, "exclude"),
      };
      const components = itemsAt(source, "kustomize", "components").map((one) => joinPath(path, text(one)));
      targets.push({ as: "argo", path, directory }, ...targetsOf("argo", components));
      instance ||= text(affixesOf(at(source, "kustomize")));
      namespace ||= text(source, "kustomize", "namespace");
    }
  }
  const destination =
    text(object, "spec", "destination", "server") || text(object, "spec", "destination", "name");
  const set = itemsAt(object, "metadata", "ownerReferences").find(
    (one) => at(one, "kind") === "ApplicationSet",
  );
  return {
    kind: "Application",
    name,
    objectNamespace: text(object, "metadata", "namespace"),
    file,
    set: textAt(set, "name"),
    destination: IN_CLUSTER.test(destination) ? "" : destination,
    namespace,
    defaultNamespace: text(object, "spec", "destination", "namespace"),
    instance,
    chart,
    targets,
  };
}

function targetsOf(as: Target["as"], paths: readonly (string | undefined)[]): Target[] {
  return paths.flatMap((path) => (path === undefined ? [] : { as, path }));
}

function chartName(chart: string): string {
  return joinPath("", chart) ?? chart;
}
