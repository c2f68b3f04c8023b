// Describes where an Application takes the server's Helm values from: its inline values, and its values files.
import { posix } from "node:path";
import { at, nameOf, textAt, textsAt } from "../../cluster/fields";
import type { ValuesSource } from "../landing";
import { chartName } from "../values/wrapperChart";
import type { ServerApplication } from "./serverApplication";
import { inlineValues, pinSources } from "./syncOperation";

export function valuesSource(found: ServerApplication): ValuesSource {
  const { sources, isList, chartSource, valuePaths } = pinSources(found);
  const sourcePath = isList ? ["spec", "sources", chartSource] : ["spec", "source"];
  const inGit = valuesFiles(sources[chartSource], sources);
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
      return [...inGit];
    },
  };
}

function isUrl(valuesFile: string): boolean {
  return valuesFile.includes("://");
}

function valuesFiles(chart: unknown, sources: readonly unknown[]): ReturnType<ValuesSource["files"]> {
  const mayBeMissing = at(chart, "helm", "ignoreMissingValueFiles") === true;
  return ["values.yaml", ...textsAt(chart, "helm", "valueFiles")].flatMap((name, index) => {
    if (isUrl(name)) return [];
    const [, ref, path = name] = /^\$([^/]+)(\/.*)$/.exec(name) ?? [];
    const source = ref === undefined ? chart : sources.find((one) => textAt(one, "ref") === ref);
    if (chartName(source) !== undefined) return [];
    return {
      repoUrl: textAt(source, "repoURL") ?? "",
      path: posix.resolve("/", textAt(source, "path") ?? "", path).slice(1),
      isOptional: index === 0 || mayBeMissing,
    };
  });
}
