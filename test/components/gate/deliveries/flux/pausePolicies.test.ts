import assert from "node:assert/strict";
import { remedyText } from "../../../../../components/config/remedy.ts";
import {
  exemptionRemedy,
  readPausePolicies,
} from "../../../../../components/gate/deliveries/flux/pausePolicies.ts";
import { FakeKube } from "../../../../support/fakes/fakeKube.ts";

const RELEASE = { namespace: "openbao", name: "store" };
const KYVERNO = "/apis/kyverno.io/v1/clusterpolicies";
const BUILT_IN = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies";
const EXEMPTION = "request.namespace != 'openbao' || request.name != 'store'";
const RULE = {
  name: "retries",
  match: { any: [{ resources: { kinds: ["helm.toolkit.fluxcd.io/v2/HelmRelease"] } }] },
  validate: { failureAction: "Enforce", pattern: { spec: { upgrade: { remediation: { retries: ">0" } } } } },
};
const IN_CEL = {
  matchConstraints: { resourceRules: [{ resources: ["helmreleases"] }] },
  validations: [{ expression: "!object.spec.suspend" }],
};

const withRule = (changes: object): FakeKube =>
  new FakeKube().put(`${KYVERNO}/a`, { metadata: { name: "a" }, spec: { rules: [{ ...RULE, ...changes }] } });
const withCel = (changes: object, kube = new FakeKube()): FakeKube =>
  kube.put(`${BUILT_IN}/b`, { metadata: { name: "b" }, spec: { ...IN_CEL, ...changes } });
const remedyFor = async (kube: FakeKube): Promise<string> =>
  remedyText(exemptionRemedy(await readPausePolicies(kube, RELEASE), RELEASE), {
    stack: "prod",
    namespace: "openbao",
  });

describe("the admission policies that would prevent pausing the HelmRelease (F54)", () => {
  it("are all named at once, each with the entry that exempts the HelmRelease", async () => {
    const text = await remedyFor(withCel({}, withRule({})));
    assert.match(text, /exclude\.any of rule retries in ClusterPolicy a:\n {2}- resources:[^]*- store\n/);
    assert.ok(
      text.includes("spec.matchConditions of ValidatingAdmissionPolicy b:") && text.includes(EXEMPTION),
    );
  });

  for (const [what, kube] of Object.entries({
    "a rule for other namespaces": withRule({ match: { resources: { namespaces: ["shop-*"] } } }),
    "a rule for another kind": withRule({ match: { resources: { kinds: ["Kustomization"] } } }),
    "a rule that only reports": withRule({ validate: { ...RULE.validate, failureAction: "Audit" } }),
    "a rule that exempts the HelmRelease": withRule({
      exclude: { any: [{ resources: { namespaces: ["open*"] } }] },
    }),
    "a ValidatingAdmissionPolicy that exempts the HelmRelease": withCel({
      matchConditions: [{ expression: EXEMPTION }],
    }),
    "a ValidatingAdmissionPolicy about other fields": withCel({
      validations: [{ expression: "has(object.spec.timeout)" }],
    }),
  }))
    it(`do not include ${what}`, async () => {
      assert.deepEqual(await readPausePolicies(kube, RELEASE), []);
    });

  it("include a rule whose exemption depends on a label or a user, and the remedy fits the form of its exclude", async () => {
    const byLabel = { resources: { namespaces: ["openbao"], selector: { matchLabels: { a: "b" } } } };
    const byUser = { resources: { namespaces: ["openbao"] }, subjects: [{ kind: "User", name: "ann" }] };
    const listed = await remedyFor(withRule({ exclude: { any: [byLabel, byUser], resources: {} } }));
    assert.match(listed, /rule retries in/);
    assert.doesNotMatch(listed, /present exclude/);
    assert.match(await remedyFor(withRule({ exclude: byLabel })), /present exclude of rule retries/);
  });

  it("are described in general terms if the user may not list them", async () => {
    const kube = withRule({}).fail("list", KYVERNO, 403).fail("get", KYVERNO, 403);
    assert.match(await remedyFor(kube), /each policy that sets .*, and from each that requires it/);
  });
});
