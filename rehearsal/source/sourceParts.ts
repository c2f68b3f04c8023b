import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { textAt } from "../../components/cluster/fields.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { OPENBAO_VERSION } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { findOpenBao, type OpenBaoBuild } from "../cluster/openBaoBuild.ts";
import { chartAround, chartFor, type SourceChart } from "./sourceChart.ts";
import { compareVersions } from "../../components/text/version.ts";

/**
 * The components from which the source server is installed. Each is supplied by the user or by this project.
 */
export interface SourceParts {
  readonly openbao: OpenBaoBuild;
  /** The older OpenBao build that creates the storage, if the server is upgraded to `openbao` afterwards. */
  readonly madeBy?: OpenBaoBuild;
  readonly chart: SourceChart;
  /** The folder of charts in which Flux finds the chart that the HelmRelease names. */
  readonly released: string;
  /** The user's own Helm values, which are merged over the source server's values. */
  readonly values?: Readonly<Record<string, unknown>>;
  readonly objects?: readonly KubeObject[];
}

/**
 * Resolves the rehearsal's options to the OpenBao builds, chart, values and objects of the source server.
 * @param like Helm values that make the source resemble the user's production server
 * @throws Error if a component is missing or cannot be used for a source server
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
  const values =
    options.values === undefined ? undefined : (readYamlMaps("--values", options.values)[0] ?? {});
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
      `--openbao ${options.openbao}: OpenBao has no file storage since 2.7; expected 2.4 to 2.6, or a source on PebbleDB (--storage pebbledb) or on Raft (--carry none or restore)`,
    );
  }
  const madeBy = options.history === "upgraded" ? find("--made-by", options.madeBy) : undefined;
  const oldest = (madeBy ?? openbao).version;
  if (storage === "pebbledb" && compareVersions(oldest, "2.7") < 0)
    throw new Error(`--storage pebbledb: OpenBao ${oldest} has no PebbleDB; expected 2.7 or later`);
  if (madeBy !== undefined && compareVersions(madeBy.version, openbao.version) >= 0) {
    throw new Error(
      `--history upgraded: the storage would be created by OpenBao ${madeBy.version} and then upgraded to ${openbao.version}, which is not newer. Give the older version with --made-by, and the newer one with --openbao`,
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
      objects: readYamlMaps("--objects", options.objects).map((object) => inNamespace(object as KubeObject)),
    }),
  };
}

/**
 * Returns the non-empty documents of a YAML file.
 * @throws Error if a document is invalid or is not a map
 */
export function readYamlMaps(flag: string, file: string): Record<string, unknown>[] {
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
