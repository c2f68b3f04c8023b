import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Ajv, type ValidateFunction } from "ajv";
import { parse } from "yaml";
import { ciliumPolicyObject } from "../../components/cluster/raftPolicyObjects.ts";
import { pinnedModule } from "../support/checkout/pinnedModule.ts";

/**
 * Validates the policy of stage network against the schema in Cilium's own CRD, which comes from Cilium's Go
 * module with a pinned checksum. As on a strict API server, an unknown key is an error.
 */

const CILIUM = pinnedModule({
  module: "github.com/cilium/cilium",
  version: "v1.18.4",
  sum: "h1:/HrbeMmk46UDkJs4uJemIqxB7wuZ+QRMNVscNYua5C8=",
});
const DEFINITION = "pkg/k8s/apis/cilium.io/client/crds/v2/ciliumnetworkpolicies.yaml";

type Schema = Record<string, unknown>;

/**
 * Returns the schema with unknown keys forbidden in every object that lists its properties. Validation
 * clauses such as `anyOf` stay as they are.
 */
function closed(schema: Schema): Schema {
  const { properties, items, additionalProperties: more, pattern } = schema;
  const each = (all: object): object =>
    Object.fromEntries(Object.entries(all).map(([key, one]) => [key, closed(one as Schema)]));
  const open = schema["x-kubernetes-preserve-unknown-fields"] === true || more !== undefined;
  return {
    ...schema,
    // Go allows a one-letter Unicode class without braces, as in \PC. JavaScript needs the braces.
    ...(typeof pattern === "string" && { pattern: pattern.replace(/\\([pP])([A-Z])/g, "\\$1{$2}") }),
    ...(typeof properties === "object" && properties !== null && { properties: each(properties) }),
    ...(typeof items === "object" && items !== null && { items: closed(items as Schema) }),
    ...(typeof more === "object" && more !== null && { additionalProperties: closed(more as Schema) }),
    ...(properties !== undefined && !open && { additionalProperties: false }),
  };
}

function validator(folder: string): ValidateFunction {
  type Version = { name: string; schema: { openAPIV3Schema: Schema } };
  const { spec } = parse(readFileSync(join(folder, DEFINITION), "utf8")) as { spec: { versions: Version[] } };
  const { openAPIV3Schema } = spec.versions.find(({ name }) => name === "v2")!.schema;
  // Ajv does not know Kubernetes' own formats, such as int32, or its x-kubernetes-* keywords.
  return new Ajv({ strict: false, validateFormats: false, allErrors: true }).compile(closed(openAPIV3Schema));
}

const title = "why" in CILIUM ? ` (SKIPPED: Cilium's module is not available: ${CILIUM.why})` : "";

("why" in CILIUM ? describe.skip : describe)(`Cilium's schema for a CiliumNetworkPolicy${title}`, () => {
  let validate: ValidateFunction;
  const place = { namespace: "openbao", release: "openbao" };
  before(() => {
    validate = validator("dir" in CILIUM ? CILIUM.dir : "");
  });

  for (const directions of [["Ingress"], ["Egress"], ["Ingress", "Egress"]] as const) {
    it(`accepts the policy of stage network for ${directions.join(" and ")} (H4)`, () => {
      assert.ok(validate(ciliumPolicyObject(place, directions)), JSON.stringify(validate.errors));
    });
  }

  const mutations: Record<string, [from: string, to: string]> = {
    "NetworkPolicy's key podSelector": ['"endpointSelector"', '"podSelector"'],
    "toEndpoints in an ingress rule": ['"fromEndpoints"', '"toEndpoints"'],
    "ports outside toPorts": ['"toPorts":[{"ports"', '"ports":[{"ports"'],
    "a port that is a number instead of a string": ['"8201"', "8201"],
    "an unknown protocol": ['"TCP"', '"HTTP"'],
    "a selector without matchLabels": ['"matchLabels"', '"labels"'],
  };
  for (const [what, [from, to]] of Object.entries(mutations)) {
    it(`rejects a policy with ${what}, which Cilium would drop or refuse (H4)`, () => {
      const right = JSON.stringify(ciliumPolicyObject(place, ["Ingress", "Egress"]));
      assert.ok(right.includes(from), from);
      assert.equal(validate(JSON.parse(right.replace(from, to))), false);
    });
  }
});
