// Describes where an Application takes the server's Helm values from: its inline values, and its values files.
import { posix } from "node:path";
import { at, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import type { ValuesFile, ValuesSource } from "../landing.ts";
import { chartName } from "../values/wrapperChart.ts";
import type { ServerApplication } from "./serverApplication.ts";
import { inlineValues, pinSources } from "./syncOperation.ts";

export function valuesSource(found: ServerApplication): ValuesSource {
  const { sources, isList, chartSource, valuePaths } = pinSources(found);
  const sourcePath = isList ? ["spec", "sources", chartSource] : ["spec", "source"];
  const inGit = valuesFiles(found.application, sources[chartSource], sources);
  const place = {
    valuePaths,
    ...(valuePaths.length > 1 && { valuesFiles: inGit.map(({ path }) => path) }),
    application: nameOf(found.application),
    sourcePath,
  };
  return {
    application: found.application,
    overrideFor: (values) => ({ values, ...place }),
    inlineValues: () => inlineValues(sources[chartSource]),
    files() {
      if (textsAt(sources[chartSource], "helm", "valueFiles").some(isUrl))
        throw new Error(
          "the Application reads a values file from a URL, which could override the committed values",
        );
      const unresolved = inGit.find(({ path }) => path.includes("$"));
      if (unresolved !== undefined)
        throw new Error(
          `the Application reads the values file ${clean(unresolved.path)}, and this program does not know the variable in that path`,
        );
      return [...inGit];
    },
  };
}

function isUrl(valuesFile: string): boolean {
  return valuesFile.includes("://");
}

function valuesFiles(application: KubeObject, chart: unknown, sources: readonly unknown[]): ValuesFile[] {
  const mayBeMissing = at(chart, "helm", "ignoreMissingValueFiles") === true;
  return ["values.yaml", ...textsAt(chart, "helm", "valueFiles")].flatMap((name, index) => {
    if (isUrl(name)) return [];
    const [, ref, inReferenced = ""] = /^\$([^/]+)(\/.*)$/.exec(name) ?? [];
    const referenced = ref === undefined ? undefined : sources.find((one) => textAt(one, "ref") === ref);
    const source = referenced ?? chart;
    if (chartName(source) !== undefined) return [];
    const path = withVariables(referenced === undefined ? name : inReferenced, application);
    return {
      repoUrl: textAt(source, "repoURL") ?? "",
      path: posix.resolve("/", textAt(source, "path") ?? "", path).slice(1),
      isOptional: index === 0 || mayBeMissing,
      isDefault: index === 0,
    };
  });
}

/** Substitutes those variables of Argo CD's build environment that name the Application. Any other one stays. */
function withVariables(path: string, application: KubeObject): string {
  const { namespace } = application.metadata ?? {};
  const isBesideArgoCd = (textAt(application, "status", "controllerNamespace") ?? namespace) === namespace;
  const variables = new Map([
    ["ARGOCD_APP_NAME", isBesideArgoCd ? nameOf(application) : `${namespace}_${nameOf(application)}`],
    ["ARGOCD_APP_NAMESPACE", textAt(application, "spec", "destination", "namespace")],
    ["ARGOCD_APP_PROJECT_NAME", textAt(application, "spec", "project")],
  ]);
  return path.replace(
    /\$(?:(\w+)|\{(\w+)\})/g,
    (written, plain?: string, inBraces?: string) => variables.get(plain ?? inBraces ?? "") ?? written,
  );
}
