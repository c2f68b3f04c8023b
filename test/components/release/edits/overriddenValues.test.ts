import assert from "node:assert/strict";
import { stringify } from "yaml";
import { findOverriddenValues } from "../../../../components/release/edits/overriddenValues";
import { readRelease } from "../../../../components/release/releaseReader";
import { refuseOverriddenValues } from "../../../../components/steps/editGuard";
import { serverSet } from "../../../support/fixtures/editedRelease";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease";
import { RELEASE, StepFixture } from "../../../support/fixtures/stepContext";
import { refuses } from "../../../support/refuses";

const NODE_ID = [{ name: "BAO_RAFT_NODE_ID" }];
const SET = { kind: "StatefulSet", name: "openbao" };
const ONE_REPLICA = [{ op: "replace", path: "/spec/replicas", value: 1 }];
const ENV = "/spec/template/spec/containers/0/env";

function configMap(storage: string): object {
  const data = { "extraconfig-from-values.hcl": `storage "${storage}" { path = "/openbao/data" }` };
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "openbao-config" }, data };
}

function recorded(values: object, env: object[], storage: string): StepFixture {
  const fixture = new StepFixture("stop");
  const set = { ...serverSet({ env }), metadata: { name: "openbao", labels: { app: "bao" } } };
  const manifest = [set, configMap(storage)].map((one) => stringify(one)).join("---\n");
  fixture.kube.put(revisionPath(4), releaseSecret({ revision: 4, values, manifest }));
  return fixture;
}

async function found({ kube, context: { input } }: StepFixture, replicas = 3): Promise<string> {
  return (
    (await findOverriddenValues(kube, { ...input, replicas }, await readRelease(kube, input)))?.why ?? ""
  );
}

describe("a post-renderer of a HelmRelease, before the cutover", () => {
  function patched(target: object | undefined, patch: object): StepFixture {
    const fixture = recorded({}, [], "file");
    const patches = [{ target, patch: stringify(patch) }];
    fixture.kube.patch(RELEASE, { spec: { postRenderers: [{ kustomize: { patches } }] } });
    return fixture;
  }

  for (const [title, target, patch, words] of [
    [
      "a JSON patch of the replicas",
      SET,
      ONE_REPLICA,
      /patches\[0\] of the HelmRelease gives .* 1 replica, expected 3/,
    ],
    ["a merge patch without a target", undefined, serverSet(), /1 replica/],
    [
      "a target with a pattern",
      { group: "apps", name: "open.*", labelSelector: "app=bao" },
      serverSet(),
      /1 replica/,
    ],
    ["a selector with sets", { labelSelector: "app in (a, bao), !tier, tier!=b" }, ONE_REPLICA, /1 replica/],
    ["a fixed server config", undefined, configMap("file"), /with file storage, expected Raft/],
    [
      "a replaced list of variables",
      SET,
      [{ op: "replace", path: ENV, value: [] }],
      /lacks BAO_RAFT_NODE_ID/,
    ],
  ] as const)
    it(`is found with ${title}`, async () => assert.match(await found(patched(target, patch)), words));

  for (const [title, target, patch] of [
    ["another kind", { kind: "Deployment" }, ONE_REPLICA],
    ["another name", { name: "open" }, ONE_REPLICA],
    ["other labels", { ...SET, labelSelector: "app!=bao" }, ONE_REPLICA],
    ["a test of the replicas", SET, [{ ...ONE_REPLICA[0], op: "test" }]],
    ["an appended variable", SET, [{ op: "add", path: `${ENV}/-`, value: { name: "A" } }]],
    ["a merged variable", SET, { spec: { template: serverSet({ env: [{ name: "A" }] }).spec.template } }],
    [
      "an inserted container",
      SET,
      [{ op: "add", path: "/spec/template/spec/containers/0", value: { env: [] } }],
    ],
  ] as const)
    it(`passes with ${title}`, async () => assert.equal(await found(patched(target, patch)), ""));

  it("may fix the replicas at 1 for a single node", async () =>
    assert.equal(await found(patched(SET, ONE_REPLICA), 1), ""));
});

describe("a post-renderer that only Helm's record shows", () => {
  const raft = (replicas: number): object => ({
    server: { ha: { enabled: true, replicas, raft: { enabled: true, setNodeId: true } } },
  });

  it("is found by the difference between the record's values and its manifest", async () => {
    assert.equal(await found(recorded(raft(1), NODE_ID, "raft")), "");
    assert.match(
      await found(recorded(raft(3), NODE_ID, "raft")),
      /Helm's record gives .* 1 replica, expected 3/,
    );
    assert.match(await found(recorded(raft(1), NODE_ID, "file")), /file storage/);
  });

  it("refuses after the apply, but not in the next preview of the release that is still suspended", async () => {
    const fixture = recorded(raft(1), [], "raft").release({}, true);
    await refuses(refuseOverriddenValues(fixture.context), "F102", /lacks BAO_RAFT_NODE_ID/);
    assert.equal(await found(fixture), "");
  });
});
