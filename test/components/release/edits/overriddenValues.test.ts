import assert from "node:assert/strict";
import { stringify } from "yaml";
import { findOverriddenValues } from "../../../../components/release/edits/overriddenValues.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { refuseOverriddenValues } from "../../../../components/steps/editGuard.ts";
import { serverSet } from "../../../support/fixtures/editedRelease.ts";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { RELEASE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";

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

describe("the search for a HelmRelease post-renderer that would override the Raft values", () => {
  function patched(target: object | undefined, patch: object): StepFixture {
    const fixture = recorded({}, [], "file");
    const patches = [{ target, patch: stringify(patch) }];
    fixture.kube.patch(RELEASE, { spec: { postRenderers: [{ kustomize: { patches } }] } });
    return fixture;
  }

  for (const [title, target, patch, words] of [
    [
      "a JSON patch that sets the replicas",
      SET,
      ONE_REPLICA,
      /patches\[0\] of the HelmRelease gives .* 1 replica, expected 3/,
    ],
    ["a merge patch without a target that sets the replicas", undefined, serverSet(), /1 replica/],
    [
      "a patch of the replicas whose target is a name pattern",
      { group: "apps", name: "open.*", labelSelector: "app=bao" },
      serverSet(),
      /1 replica/,
    ],
    [
      "a patch of the replicas whose target is a set-based label selector",
      { labelSelector: "app in (a, bao), !tier, tier!=b" },
      ONE_REPLICA,
      /1 replica/,
    ],
    [
      "a patch that sets a server config with the old storage",
      undefined,
      configMap("file"),
      /with the old storage, expected Raft/,
    ],
    [
      "a patch that replaces the list of environment variables",
      SET,
      [{ op: "replace", path: ENV, value: [] }],
      /lacks BAO_RAFT_NODE_ID/,
    ],
  ] as const)
    it(`reports ${title}`, async () => assert.match(await found(patched(target, patch)), words));

  for (const [title, target, patch] of [
    ["a patch for another kind", { kind: "Deployment" }, ONE_REPLICA],
    ["a patch for another name", { name: "open" }, ONE_REPLICA],
    ["a patch for other labels", { ...SET, labelSelector: "app!=bao" }, ONE_REPLICA],
    ["a JSON patch that only tests the replicas", SET, [{ ...ONE_REPLICA[0], op: "test" }]],
    [
      "a patch that appends an environment variable",
      SET,
      [{ op: "add", path: `${ENV}/-`, value: { name: "A" } }],
    ],
    [
      "a patch that merges an environment variable",
      SET,
      { spec: { template: serverSet({ env: [{ name: "A" }] }).spec.template } },
    ],
    [
      "a patch that inserts a container",
      SET,
      [{ op: "add", path: "/spec/template/spec/containers/0", value: { env: [] } }],
    ],
  ] as const)
    it(`does not report ${title}`, async () => assert.equal(await found(patched(target, patch)), ""));

  it("allows a patch that replaces the variables of a Raft node whose id is not one of them", async () => {
    const fixture = patched(SET, [{ op: "replace", path: ENV, value: [] }]);
    const { kube } = fixture;
    const { input } = fixture.on("none", { snapshot: { file: "a.snap", from: "source", maxAgeHours: 24 } });
    assert.equal(await findOverriddenValues(kube, input, await readRelease(kube, input)), undefined);
  });

  it("allows a patch that sets the replicas to 1 if only one node is wanted", async () =>
    assert.equal(await found(patched(SET, ONE_REPLICA), 1), ""));
});

describe("a post-renderer that shows only in Helm's release record", () => {
  const raft = (replicas: number): object => ({
    server: { ha: { enabled: true, replicas, raft: { enabled: true, setNodeId: true } } },
  });

  it("is found by the difference between the record's values and its manifest", async () => {
    assert.equal(await found(recorded(raft(1), NODE_ID, "raft")), "");
    assert.match(
      await found(recorded(raft(3), NODE_ID, "raft")),
      /Helm's record gives .* 1 replica, expected 3/,
    );
    assert.match(await found(recorded(raft(1), NODE_ID, "file")), /the old storage, expected Raft/);
  });

  it("is refused after the upgrade, but not in the next preview while the HelmRelease is still suspended", async () => {
    const fixture = recorded(raft(1), [], "raft").release({}, true);
    await refuses(refuseOverriddenValues(fixture.context), "F102", /lacks BAO_RAFT_NODE_ID/);
    assert.equal(await found(fixture), "");
  });
});
