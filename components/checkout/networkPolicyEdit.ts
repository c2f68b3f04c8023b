import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { isSeq } from "yaml";
import type { RaftPolicyObject } from "../cluster/raftPolicyObjects.ts";
import { refusal } from "../run/landRefusal.ts";
import { putDocument } from "./putDocument.ts";
import { documentIndex, plain, valueAt, yamlFile } from "./yamlFile.ts";
import { yamlEdit } from "./yamlEdit.ts";

/** The network policies that stage network has created, and the file in Git that they are written to. */
export interface PolicyFile {
  /** The path inside the checkout. The file is created if it does not exist. */
  readonly file: string;
  /** The policies that exist in the cluster. */
  readonly objects: readonly RaftPolicyObject[];
}

const FILE_HEADER = "# OpenBao's nodes reach each other: 8200 to join, 8201 to replicate.\n";

/** Returns the path of the kustomization.yaml in the same folder as `file`. */
export function kustomizationOf(file: string): string {
  return posix.join(posix.dirname(posix.normalize(file)), "kustomization.yaml");
}

/**
 * Returns the new content of the policy file and of the kustomization in its folder. If the file also
 * contains the user's own objects, it is taken to be applied already, and the policies are only added to it.
 * A file that contains only these policies is also added to the kustomization's `resources`.
 * @throws LandRefusal, with file and line, if a file's structure is not supported.
 */
export function networkPolicyEdit(
  { file, objects }: PolicyFile,
  text: string | undefined,
  kustomization: string | undefined,
): { readonly text: string; readonly kustomization?: string } {
  const written = objects.reduce((before, object) => putPolicy(before, file, object), text ?? FILE_HEADER);
  if (!containsOnlyPolicies(written, file, objects)) return { text: written };
  if (kustomization === undefined) {
    throw refusal(
      file,
      `there is no ${kustomizationOf(file)} to list this file in, so Flux would not apply it`,
      'Add that kustomization, or name a file that Flux applies already in "openbao-migration:git.networkPolicy"',
    );
  }
  return { text: written, kustomization: addToResources(kustomization, file) };
}

function putPolicy(source: string, file: string, object: RaftPolicyObject): string {
  return putDocument(source, file, {
    object,
    what: `${object.kind} ${object.metadata.name}`,
    isSameObject: (found) => isPolicy(found, object),
    isUpToDate: (found) => isDeepStrictEqual(valueAt(found, ["spec"]), object.spec),
  });
}

/**
 * Returns true if the YAML document is the given policy. Its namespace may be absent or a Flux variable,
 * because a kustomization or Flux can supply it.
 */
function isPolicy(found: unknown, { kind, metadata }: RaftPolicyObject): boolean {
  const namespace = valueAt(found, ["metadata", "namespace"]);
  return (
    valueAt(found, ["kind"]) === kind &&
    valueAt(found, ["metadata", "name"]) === metadata.name &&
    (namespace === undefined || namespace === metadata.namespace || String(namespace).includes("${"))
  );
}

function containsOnlyPolicies(text: string, file: string, objects: readonly RaftPolicyObject[]): boolean {
  const found = yamlFile(text, file).documents.map(plain);
  return found.every((one) => one === null || objects.some((object) => isPolicy(one, object)));
}

function addToResources(text: string, file: string): string {
  const name = kustomizationOf(file);
  const parsed = yamlFile(text, name);
  const index = documentIndex(parsed, "Kustomization", (object) =>
    ["Kustomization", undefined].includes(valueAt(object, ["kind"]) as string | undefined),
  );
  const document = parsed.documents[index]!;
  const list: unknown = document.get("resources", true);
  if (!isSeq(list)) {
    throw refusal(
      parsed.at(document.contents?.range[0] ?? 0),
      `the kustomization has no list "resources", to which ${posix.basename(file)} could be added`,
      "Add the line resources: [], and commit it",
    );
  }
  const wanted = posix.basename(file);
  const resources = valueAt(plain(document), ["resources"]) as readonly unknown[];
  if (resources.some((one) => posix.normalize(String(one)) === wanted)) return text;
  return yamlEdit(text, name, index, [{ path: ["resources", resources.length], value: wanted }]);
}
