import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { textAt } from "../../components/cluster/fields";
import type { KubeObject } from "../../components/cluster/kubeObject";
import type { RehearsalOptions } from "../options/options";
import { OPENBAO_VERSION } from "../objects/names";
import { SOURCE_NAMESPACE } from "../objects/namespaces";
import { findOpenBao, type OpenBaoBuild } from "../cluster/openBaoBuild";
import { chartAround, chartFor, type SourceChart } from "./sourceChart";
import { compareVersions } from "../tools/versionFit";

/** What a rehearsal's source is made of, the user's own or what this project brings. */
export interface SourceParts {
  readonly openbao: OpenBaoBuild;
  /** What makes the store, where `openbao` takes it over later. */
  readonly madeBy?: OpenBaoBuild;
  readonly chart: SourceChart;
  /** Folder of charts by name in which Flux finds the one of the HelmRelease. */
  readonly released: string;
  /** Of the user's own, laid over the source's. */
  readonly values?: Readonly<Record<string, unknown>>;
  readonly objects?: readonly KubeObject[];
}

/**
 * @param like Helm values that make the source like another server
 * @throws Error for a part that is not there, or that cannot be a source
 */
export function sourceParts(
  options: Pick<
    RehearsalOptions,
    "openbao" | "history" | "madeBy" | "chart" | "context" | "storage" | "values" | "objects"
  > &
    Partial<Pick<RehearsalOptions, "around">>,
  runDir: string,
  like?: object,
): SourceParts {
  const { context, storage } = options;
  const values = options.values === undefined ? undefined : (mapsIn("--values", options.values)[0] ?? {});
  const ubi = [values, like].some((one) =>
    textAt(one, "server", "image", "repository")?.endsWith("/openbao-ubi"),
  );
  const find = (flag: string, wanted = OPENBAO_VERSION) => ({
    ...findOpenBao(flag, wanted, context !== undefined),
    ...(ubi && { ubi }),
  });
  const openbao = find("--openbao", options.openbao);
  if (storage === "file" && compareVersions(openbao.version, "2.7") >= 0) {
    throw new Error(
      `--openbao ${options.openbao}: OpenBao ${openbao.version} has no file storage any more; expected 2.4 to 2.6, or a source on Raft (--carry restore or none)`,
    );
  }
  const madeBy = options.history === "upgraded" ? find("--made-by", options.madeBy) : undefined;
  if (madeBy !== undefined && compareVersions(madeBy.version, openbao.version) >= 0) {
    throw new Error(
      `--history upgraded: found OpenBao ${madeBy.version} to make the store and ${openbao.version} to take it over; expected a newer one to take it over: name it by --openbao, and the older one by --made-by`,
    );
  }
  const chart = chartFor(options.chart, runDir);
  return {
    openbao,
    ...(madeBy !== undefined && { madeBy }),
    chart,
    released: options.around === true ? chartAround(chart, runDir) : chart.charts,
    ...(values !== undefined && { values }),
    ...(options.objects !== undefined && {
      objects: mapsIn("--objects", options.objects).map((object) => inNamespace(object as KubeObject)),
    }),
  };
}

/** The documents of a YAML file, without empty ones. @throws Error for one that is no map */
export function mapsIn(flag: string, file: string): Record<string, unknown>[] {
  const documents = parseAllDocuments(readFileSync(file, "utf8"));
  return documents.flatMap((document) => {
    const [problem] = document.errors;
    if (problem !== undefined) throw new Error(`${flag} ${file}: ${problem.message}`);
    const read = document.toJS() as unknown;
    if (read === null) return [];
    if (typeof read !== "object" || Array.isArray(read))
      throw new Error(
        `${flag} ${file}: found ${JSON.stringify(read).slice(0, 80)}, expected keys with values`,
      );
    return [read as Record<string, unknown>];
  });
}

function inNamespace(object: KubeObject): KubeObject {
  return { ...object, metadata: { ...object.metadata, namespace: SOURCE_NAMESPACE } };
}
