import { networkRule, RULE_NAME } from "./talosRule.ts";
import { refusal } from "../run/landRefusal.ts";
import { putDocument } from "./putDocument.ts";
import { plain, start, valueAt, yamlFile } from "./yamlFile.ts";

/** The options for adding a firewall rule to a Talos patch file. */
export interface TalosEditOptions {
  /** Path of the file, for messages. */
  readonly file: string;
  /** Subnets of the nodes. */
  readonly nodeSubnets: readonly string[];
}

/**
 * Returns the content of the Talos patch file with the firewall rule for Raft. The rule is a YAML document of
 * its own, which is appended or corrected in place. All other documents are preserved byte for byte.
 * @throws LandRefusal if the file cannot be parsed, if Talos would not read a rule in it, or if its firewall
 * blocks nothing by default.
 */
export function talosEdit(source: string, { file, nodeSubnets }: TalosEditOptions): string {
  const parsed = yamlFile(source, file);
  for (const document of parsed.documents) {
    const fault = findProblem(plain(document));
    if (fault !== undefined) throw refusal(parsed.at(start(document.contents)), ...fault);
  }
  const rule = networkRule(nodeSubnets);
  return putDocument(source, file, {
    object: rule,
    what: `NetworkRuleConfig ${RULE_NAME}`,
    isSameObject: (found) =>
      valueAt(found, ["kind"]) === "NetworkRuleConfig" && valueAt(found, ["name"]) === RULE_NAME,
    isUpToDate: (found) => JSON.stringify(found) === JSON.stringify(rule),
  });
}

/**
 * The top-level keys that identify a document as Talos configuration. `kind` is not enough, because a machine
 * config has none.
 */
const TALOS_KEYS = ["kind", "machine", "cluster", "version", "debug", "persist"];
/**
 * talosctl takes an empty file for a JSON patch, and rejects any JSON patch once the machine config has a second document,
 * such as the firewall rule.
 */
const NEW_FILE =
  'Commit a new file with the one line "machine: {}", name it in "openbao-migration:git.talosPatch", and give it to Talos after all other patches';

/**
 * Returns the problem and its remedy if this document shows that a firewall rule must not be added to the
 * file. Returns undefined otherwise.
 */
function findProblem(object: unknown): readonly [wrong: string, fix: string] | undefined {
  if (object === null) return undefined;
  if (Array.isArray(object)) {
    const wrong =
      "the file is a list of JSON patches, and Talos reads nothing else in such a file. A firewall rule in it would be lost, " +
      "and a new node would keep ports 8200 and 8201 closed";
    return [wrong, NEW_FILE];
  }
  if (!TALOS_KEYS.some((key) => valueAt(object, [key]) !== undefined)) {
    return ["this is not a Talos patch, so a firewall rule in this file would never reach a node", NEW_FILE];
  }
  const isOpen =
    valueAt(object, ["kind"]) === "NetworkDefaultActionConfig" && valueAt(object, ["ingress"]) !== "block";
  if (!isOpen) return undefined;
  return [
    "Talos' firewall blocks nothing by default here (NetworkDefaultActionConfig without ingress: block). A rule would close " +
      "its ports to all but the nodes",
    'Nothing has to be opened, so remove "openbao-migration:git.talosPatch" from the config',
  ];
}
