// Finds the admission policies that stand in the way of the pause, and tells the user how to exempt the HelmRelease. A dry
// run shows only the first of them: a policy that resets a field hides another one that requires it.
import { at, listAt, nameOf, textAt, textsAt } from "../../../cluster/fields.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { matchesWildcard } from "../../../cluster/kyvernoWildcard.ts";
import { snippetOf, type RemedyPart } from "../../../config/remedy.ts";
import { EXEMPT_RELEASE } from "../../../release/flux/fluxPause.ts";
import type { HelmReleaseRef } from "../../../release/release.ts";
import { clean } from "../../../text/text.ts";
import { toYaml } from "../../../text/toYaml.ts";

/** A policy, or one rule of it, that sets or checks a field that the pause changes. */
export interface PausePolicy {
  /** The policy's kind and name. */
  readonly policy: string;
  /** The name of the rule. Absent for a policy in CEL, which is exempted as a whole. */
  readonly rule?: string;
  /** True if the rule has an `exclude` in another form than the list `any`. */
  readonly hasOtherExclude?: boolean;
}

const KYVERNO_CEL = ["v1", "v1beta1", "v1alpha1"].map((version) => `policies.kyverno.io/${version}`);
const BUILT_IN = ["v1", "v1beta1"].map((version) => `admissionregistration.k8s.io/${version}`);
const CEL_KINDS = [
  ["MutatingPolicy", "mutatingpolicies", KYVERNO_CEL],
  ["ValidatingPolicy", "validatingpolicies", KYVERNO_CEL],
  ["MutatingAdmissionPolicy", "mutatingadmissionpolicies", BUILT_IN],
  ["ValidatingAdmissionPolicy", "validatingadmissionpolicies", BUILT_IN],
] as const;

/** Reads the policies of Kyverno and of Kubernetes. It leaves out those that the user may not list, and never throws. */
export async function readPausePolicies(kube: KubeReader, release: HelmReleaseRef): Promise<PausePolicy[]> {
  const list = async (resource: string, apis: readonly string[]): Promise<readonly unknown[]> => {
    const lists = await Promise.all(apis.map((api) => kube.list(`/apis/${api}/${resource}`).catch(() => [])));
    return lists.find((one) => one.length > 0) ?? [];
  };
  const ofRules = async (kind: string, resource: string): Promise<PausePolicy[]> =>
    (await list(resource, ["kyverno.io/v1"])).flatMap((policy) => rulesInTheWay(kind, policy, release));
  const found = await Promise.all([
    ofRules("ClusterPolicy", "clusterpolicies"),
    ofRules("Policy", `namespaces/${release.namespace}/policies`),
    ...CEL_KINDS.map(async ([kind, resource, apis]) =>
      (await list(resource, apis))
        .filter((policy) => isCelInTheWay(policy, release))
        .map((policy) => ({ policy: clean(`${kind} ${nameOf(policy)}`) })),
    ),
  ]);
  return found.flat();
}

function rulesInTheWay(kind: string, policy: unknown, release: HelmReleaseRef): PausePolicy[] {
  const conditions = (block: unknown): unknown[] =>
    [block, ...listAt(block, "any"), ...listAt(block, "all")]
      .map((one) => at(one, "resources"))
      .filter((one) => keysInUse(one).length > 0);
  // A rule's label selector is assumed to match the HelmRelease, because another policy may add that label.
  const isMatched = (rule: unknown): boolean =>
    conditions(at(rule, "match")).some((one) => covers(one, release));
  const isExempt = (rule: unknown): boolean =>
    [at(rule, "exclude"), ...listAt(rule, "exclude", "any")].some((one) => exempts(one, release));
  return listAt(policy, "spec", "rules")
    .filter((rule) => isMatched(rule) && !isExempt(rule) && isEnforced(policy, rule))
    .filter((rule) => mentionsPause(["mutate", "validate", "preconditions"].map((key) => at(rule, key))))
    .map((rule) => ({
      policy: clean(`${kind} ${nameOf(policy)}`),
      rule: clean(textAt(rule, "name") ?? ""),
      hasOtherExclude: keysInUse(at(rule, "exclude")).some((key) => key !== "any"),
    }));
}

/** Returns true if the `resources` of a Kyverno condition include the HelmRelease by kind, namespace and name. */
function covers(resources: unknown, { namespace, name }: HelmReleaseRef): boolean {
  const allows = (patterns: readonly string[], word: string): boolean =>
    patterns.length === 0 || patterns.some((pattern) => matchesWildcard(pattern, word));
  const kinds = textsAt(resources, "kinds").map((kind) => kind.replace(/.*\//, ""));
  return (
    allows(kinds, "HelmRelease") &&
    allows(textsAt(resources, "namespaces"), namespace) &&
    allows(textsAt(resources, "names"), name)
  );
}

/** Returns true if a rule's exclusion certainly applies to the HelmRelease, which requires that it tests only kind, namespace and name. */
function exempts(condition: unknown, release: HelmReleaseRef): boolean {
  const resources = at(condition, "resources");
  return (
    keysInUse(condition).join() === "resources" &&
    keysInUse(resources).every((key) => ["kinds", "namespaces", "names"].includes(key)) &&
    covers(resources, release)
  );
}

/** Kyverno stores some unused fields as empty objects. */
function keysInUse(object: unknown): string[] {
  return Object.keys(object ?? {}).filter((key) => Object.keys(at(object, key) ?? {}).length > 0);
}

function isEnforced(policy: unknown, rule: unknown): boolean {
  const actions = [
    at(rule, "validate", "failureAction") ?? at(policy, "spec", "validationFailureAction"),
    at(rule, "validate", "failureActionOverrides") ?? at(policy, "spec", "validationFailureActionOverrides"),
  ];
  return keysInUse(at(rule, "mutate")).length > 0 || /"enforce"/i.test(JSON.stringify(actions));
}

function isCelInTheWay(policy: unknown, release: HelmReleaseRef): boolean {
  const spec = at(policy, "spec");
  const actions = textsAt(spec, "validationActions");
  return (
    // Kyverno generates such policies from its own, and would undo a change.
    listAt(policy, "metadata", "ownerReferences").length === 0 &&
    (actions.length === 0 || actions.includes("Deny")) &&
    listAt(spec, "matchConstraints", "resourceRules").some((rule) =>
      textsAt(rule, "resources").some((resource) => matchesWildcard(resource, "helmreleases")),
    ) &&
    !listAt(spec, "matchConditions").some((one) => textAt(one, "expression") === celExemption(release)) &&
    mentionsPause(["mutations", "validations", "variables", "matchConditions"].map((key) => at(spec, key)))
  );
}

function mentionsPause(parts: readonly unknown[]): boolean {
  const text = JSON.stringify(parts, (key, value: unknown) => (key === "message" ? undefined : value));
  return (
    /\b(?:suspend|disableWait)\b/.test(text) || (/\bupgrade\b/.test(text) && /\bremediation\b/.test(text))
  );
}

function celExemption({ namespace, name }: HelmReleaseRef): string {
  return `request.namespace != '${namespace}' || request.name != '${name}'`;
}

/** Returns the remedy for a pause that is rejected or altered. */
export function exemptionRemedy(policies: readonly PausePolicy[], release: HelmReleaseRef): RemedyPart[] {
  if (policies.length === 0)
    return [
      EXEMPT_RELEASE,
      "If the finding names another rule, such as one against spec.suspend, exempt the HelmRelease from that rule.",
    ];
  const step = (some: readonly PausePolicy[], where: string, entry: object): RemedyPart[] =>
    some.length === 0
      ? []
      : [
          `Add this entry to ${where} of ${some.map(({ policy, rule }) => (rule === undefined ? policy : `rule ${rule} in ${policy}`)).join(", and of ")}:`,
          snippetOf(toYaml([entry])),
        ];
  const resources = { kinds: ["HelmRelease"], namespaces: [release.namespace], names: [release.name] };
  const rules = policies.filter(({ rule }) => rule !== undefined);
  return [
    "Exempt the HelmRelease from each of the following policies until stage land has ended. The finding shows only the first objection. If the policies come from Git, change them there.",
    ...step(rules, "the list exclude.any", { resources }),
    ...rules
      .filter(({ hasOtherExclude }) => hasOtherExclude)
      .map(
        ({ rule }) =>
          `Kyverno allows nothing beside that list, so turn the present exclude of rule ${rule} into another entry of it.`,
      ),
    ...step(
      policies.filter(({ rule }) => rule === undefined),
      "the list spec.matchConditions",
      { name: "openbao-raft-migration", expression: celExemption(release) },
    ),
    "If the finding names another rule, exempt the HelmRelease from that one, too.",
  ];
}
