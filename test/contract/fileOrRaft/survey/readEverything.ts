// Reads every path that OpenBao's own OpenAPI document lists with GET or LIST.
import { at, booleanAt, isMap, listAt, textAt, textsAt } from "../../../../components/cluster/fields.ts";
import { canonicalJson } from "../../../../components/openbao/inventory/digester.ts";
import { without } from "../../../../components/openbao/inventory/settledFields.ts";
import type { ApiClient } from "../apiClient.ts";
import { isIn, NOT_READ, PARAMETERS, unstableFields } from "./pathTables.ts";

export interface Operation {
  readonly method: "GET" | "LIST";
  /** The path in the OpenAPI document, such as "pki/roles/{name}". */
  readonly template: string;
  readonly isWritable: boolean;
}

export interface Answer extends Operation {
  /** The template with its parameters filled in, below the namespace. */
  readonly path: string;
  readonly namespace: string;
  readonly status: number;
  readonly content: unknown;
}

export interface Survey {
  /** Every readable operation, also those that are not read. */
  readonly operations: readonly Operation[];
  /** The method and template of each operation that has answered with status 200 at least once. */
  readonly answered: ReadonlySet<string>;
  /** The answers by method, namespace and path, such as "GET team/pki/roles/web". */
  readonly answers: ReadonlyMap<string, Answer>;
}

export async function readEverything(
  clientOf: (namespace: string) => ApiClient,
  namespaces: readonly string[],
): Promise<Survey> {
  const operations = readableOperations(await clientOf("").read("sys/internal/specs/openapi"));
  const answers = new Map<string, Answer>();
  const answered = new Set<string>();
  const readNamespace = async (namespace: string): Promise<void> => {
    const api = clientOf(namespace);
    for (const operation of operations.filter(({ template }) => !isIn(NOT_READ, template)))
      for (const path of await fillParameters(api, operation.template, operation.method)) {
        const { status, body } = await api.send(
          "GET",
          operation.method === "LIST" ? `${path}?list=true` : path,
        );
        // A JSON answer has its content in `data`, unless it follows another standard, such as OIDC discovery.
        const data = at(body, "request_id") === undefined ? body : at(body, "data");
        const content = normalise(isMap(data) ? without(data, unstableFields(operation.template)) : data);
        if (status === 200) answered.add(`${operation.method} ${operation.template}`);
        answers.set(`${operation.method} ${namespace}${path}`, {
          ...operation,
          path,
          namespace,
          status,
          content,
        });
      }
  };
  await Promise.all(namespaces.map(readNamespace));
  return { operations, answered, answers };
}

/** The document describes a LIST as a GET with the parameter `list`, which is optional if the path has both. */
function readableOperations(document: unknown): Operation[] {
  return Object.entries(at(document, "paths") as object).flatMap(([path, item]) => {
    if (at(item, "get") === undefined) return [];
    const list = listAt(item, "get", "parameters").find((one) => textAt(one, "name") === "list");
    const methods = [
      ...(booleanAt(list, "required") === true ? [] : ["GET" as const]),
      ...(list === undefined ? [] : ["LIST" as const]),
    ];
    const isWritable = at(item, "post") !== undefined;
    return methods.map((method) => ({ method, template: path.slice(1), isWritable }));
  });
}

/** Returns the template with every combination of values for its parameters. */
async function fillParameters(api: ApiClient, template: string, method: string): Promise<string[]> {
  const [, prefix, rest = ""] = /^(.*?)\{\w+\}(.*)$/.exec(template) ?? [];
  if (prefix === undefined) return [template];
  const source = PARAMETERS.find(([pattern]) => pattern.test(prefix))?.[1] ?? prefix;
  const values = typeof source === "string" ? await namesAt(api, source) : source;
  // A LIST whose path ends in a parameter takes a folder.
  const takesFolder = method === "LIST" && rest === "" && typeof source === "string";
  const paths: string[] = [];
  for (const value of takesFolder ? foldersOf(values) : values)
    paths.push(...(await fillParameters(api, prefix + value + rest, method)));
  return paths;
}

/** Returns the names below a folder and its subfolders. Without a final slash, the path is read as a map of names. */
async function namesAt(api: ApiClient, source: string): Promise<string[]> {
  if (!source.endsWith("/")) {
    const map = at((await api.send("GET", source)).body, "data");
    return Object.keys(at(map, "headers") ?? map ?? {}).map((name) => name.replace(/\/$/, ""));
  }
  const names: string[] = [];
  for (const key of textsAt((await api.send("GET", `${source}?list=true`)).body, "data", "keys")) {
    const below = key.endsWith("/") ? await namesAt(api, source + key) : [];
    names.push(...(below.length > 0 ? below.map((name) => key + name) : [key]));
  }
  return names;
}

function foldersOf(names: readonly string[]): Set<string> {
  const ancestors = (name: string) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1));
  return new Set(["", ...names.flatMap(ancestors)]);
}

/** Sorts lists, and turns empty lists and objects into null, because a restart alone changes these. */
function normalise(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Object.keys(value).length === 0) return null;
  if (Array.isArray(value))
    return value.map(normalise).sort((a, b) => (canonicalJson(a) < canonicalJson(b) ? -1 : 1));
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, normalise(field)]));
}
