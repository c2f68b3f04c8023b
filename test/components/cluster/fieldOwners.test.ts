import assert from "node:assert/strict";
import { FIELD_MANAGER } from "../../../components/cluster/kubeClient.ts";
import { OUR_MANAGERS, ownersOf } from "../../../components/cluster/fieldOwners.ts";
import { fieldChecks } from "../../../components/gate/deliveries/flux/fieldChecks.ts";
import { OpenBaoRelease } from "../../../components/stages/resources/openBaoRelease.ts";
import { ReplicaChange } from "../../../components/stages/resources/replicaChange.ts";
import { OWNERS_ANNOTATION, WRITTEN_FIELDS } from "../../../components/release/flux/fieldConflicts.ts";
import { managedBy } from "../../support/fakes/fakeFields.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { recordResources } from "../../support/program/recordResources.ts";
import {
  configOf,
  raftFixture,
  RELEASE,
  standaloneFixture,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { OWNED_VALUES } from "../../../components/chart/modes.ts";

const T0 = "2026-11-24T07:00:00Z";
const T1 = "2026-11-24T08:30:00Z";
const STANDALONE = ["spec", "values", "server", "standalone", "enabled"];
const REPLICAS = ["spec", "values", "server", "ha", "replicas"];

async function judge(fixture: GateFixture, stage = "verify") {
  const config = configOf({ stage });
  return fieldChecks[0]!.judge(await fixture.readState(config), config);
}

describe("the owners of a field", () => {
  const object = (fieldsV1: object) => ({ metadata: { managedFields: [{ manager: "m", fieldsV1 }] } });
  const owned = (fieldsV1: object) => ownersOf(object(fieldsV1), ["spec", "values", "a"]).length === 1;

  it("include a manager of the field itself, of a part of it, or of the whole map that contains it", () => {
    assert.equal(owned({ "f:spec": { "f:values": { "f:a": {} } } }), true);
    assert.equal(owned({ "f:spec": { "f:values": { "f:a": { "f:b": {} } } } }), true);
    assert.equal(owned({ "f:spec": { "f:values": {} } }), true);
  });

  it("do not include a manager that owns only a sibling field, only the map's existence, or nothing", () => {
    assert.equal(owned({ "f:spec": { "f:values": { "f:b": {} } } }), false);
    assert.equal(owned({ "f:spec": { "f:values": { ".": {} } } }), false);
    assert.equal(owned({}), false);
  });

  it("do not include the creator of a map whose keys another manager has taken over", () => {
    const managedFields = [
      managedBy("kubectl-client-side-apply", "Update", T0, [REPLICAS.slice(0, -1)]),
      managedBy("other", "Update", T1, [REPLICAS]),
    ];
    assert.deepEqual(
      ownersOf({ metadata: { managedFields } }, REPLICAS).map(({ manager }) => manager),
      ["other"],
    );
  });

  it("do not include the manager of a subresource, and are empty if managedFields is malformed", () => {
    const status = { manager: "m", subresource: "status", fieldsV1: { "f:spec": {} } };
    assert.deepEqual(ownersOf({ metadata: { managedFields: [status] } }, ["spec", "suspend"]), []);
    for (const hostile of [
      null,
      7,
      { metadata: { managedFields: "x" } },
      { metadata: { managedFields: [null, 3] } },
    ])
      assert.deepEqual(ownersOf(hostile, ["spec"]), []);
  });
});

describe("the fields that this program owns", () => {
  it("are exactly the Helm values that its two HelmRelease patches write, each under its own field manager (F53)", async () => {
    const seen = await recordResources(true, () => {
      const names = { namespace: "openbao", release: "openbao" };
      new OpenBaoRelease("r", { ...names, raftConfig: "hcl", isDataOnRaft: false });
      new ReplicaChange("c", { ...names, replicas: 3 });
    });
    const layers = seen.filter(({ type }) => type.endsWith("HelmReleasePatch"));
    const paths = layers.flatMap(({ inputs }) => leavesOf((inputs["spec"] as { values: object }).values));
    assert.deepEqual(paths.sort(), OWNED_VALUES.map((path) => path.join(".")).sort());
    const managers = layers.map(({ inputs }) => {
      const { annotations } = inputs["metadata"] as { annotations: Record<string, string> };
      return annotations["pulumi.com/patchFieldManager"];
    });
    assert.deepEqual(managers, [OUR_MANAGERS.values, OUR_MANAGERS.replicas]);
    assert.equal(FIELD_MANAGER, OUR_MANAGERS.calls);
  });
});

describe("gate check field-owners (I1, F53)", () => {
  const by = (manager: string, fields: readonly (readonly string[])[], time = T0) =>
    managedBy(manager, "Apply", time, fields);
  const owned = (fixture: GateFixture, ...managedFields: object[]): GateFixture =>
    fixture.patch(RELEASE, { metadata: { managedFields } });

  it("passes, and names the field manager from which the program will take over the values", async () => {
    const fixture = owned(standaloneFixture(), by("kustomize-controller", [STANDALONE, REPLICAS]));
    const { verdict, found } = await judge(fixture);
    assert.equal(verdict, "pass");
    assert.equal(
      found,
      "will be taken from kustomize-controller: server.standalone.enabled, server.ha.replicas",
    );
  });

  it("passes if tools such as kubectl or flux wrote the fields before the pause", async () => {
    for (const manager of ["kubectl-edit", "kubectl-client-side-apply", "kubectl", "flux", "helm-controller"])
      assert.equal(
        (await judge(owned(standaloneFixture(), by(manager, [STANDALONE])))).verdict,
        "pass",
        manager,
      );
  });

  it("fails if kustomize-controller owns a field, but the HelmRelease names no Kustomization to suspend (I38)", async () => {
    const fixture = owned(standaloneFixture(), by("kustomize-controller", [STANDALONE]));
    const release = fixture.kube.peek<{ metadata: { labels?: object } }>(RELEASE)!;
    delete release.metadata.labels;
    fixture.kube.put(RELEASE, release as object as Record<string, unknown>);
    assert.match((await judge(fixture)).found, /standalone\.enabled by kustomize-controller/);
  });

  describe("while Flux is paused", () => {
    const paused = (recorded: object): GateFixture =>
      raftFixture().patch(RELEASE, {
        metadata: { annotations: { [OWNERS_ANNOTATION]: JSON.stringify(recorded) } },
      });
    const recorded = { [STANDALONE.join(".")]: [`kustomize-controller (Apply, ${T0})`] };

    it("passes for an owner that was recorded at the pause, and names the values that were taken from it", async () => {
      const fixture = owned(paused(recorded), by("kustomize-controller", [STANDALONE]));
      const { verdict, found } = await judge(fixture);
      assert.deepEqual(
        [verdict, found],
        ["pass", "taken from kustomize-controller: server.standalone.enabled"],
      );
    });

    it("fails if the recorded owner has written a field again since the pause", async () => {
      const fixture = owned(paused(recorded), by("kustomize-controller", [STANDALONE], T1));
      const { verdict, found } = await judge(fixture);
      assert.deepEqual(
        [verdict, found],
        ["fail", `${STANDALONE.join(".")} by kustomize-controller (Apply, ${T1})`],
      );
    });

    it("fails for an edit with kubectl too, and names each field with its manager and time", async () => {
      const fixture = owned(paused({}), by("kubectl-edit", [REPLICAS, ["spec", "suspend"]], T1));
      const { verdict, found } = await judge(fixture);
      assert.equal(verdict, "fail");
      assert.equal(
        found,
        `${REPLICAS.join(".")} by kubectl-edit (Apply, ${T1}), spec.suspend by kubectl-edit (Apply, ${T1})`,
      );
    });

    it("passes for this program's own field managers", async () => {
      const ours = Object.values(OUR_MANAGERS).map((manager) => by(manager, WRITTEN_FIELDS, T1));
      assert.equal((await judge(owned(paused({}), ...ours))).verdict, "pass");
    });
  });
});

describe("the field ownership in the fake API server", () => {
  const PATH = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/openbao/helmreleases/x";
  const made = () =>
    new FakeKube().put(PATH, {
      metadata: { managedFields: [managedBy("git", "Apply", T0, [STANDALONE, REPLICAS])] },
      spec: { values: { server: { standalone: { enabled: true }, ha: { replicas: 1 } } } },
    });
  const names = (kube: FakeKube, path: readonly string[]) =>
    ownersOf(kube.peek(PATH), path).map(({ manager, operation }) => `${manager} ${operation}`);

  it("makes the writer the only owner of a changed field, and keeps the owner and time of other fields", async () => {
    const kube = made();
    await kube.mergePatch(PATH, { spec: { values: { server: { standalone: { enabled: false } } } } });
    assert.deepEqual(names(kube, STANDALONE), [`${FIELD_MANAGER} Update`]);
    assert.deepEqual(names(kube, REPLICAS), ["git Apply"]);
    assert.equal(ownersOf(kube.peek(PATH), REPLICAS)[0]!.time, T0);
  });

  it("keeps the owner if a patch does not change the value, and removes the owner if the field is deleted", async () => {
    const kube = made();
    await kube.mergePatch(PATH, { spec: { values: { server: { standalone: { enabled: true } } } } });
    assert.deepEqual(names(kube, STANDALONE), ["git Apply"]);
    await kube.mergePatch(PATH, { spec: { values: { server: { standalone: null } } } });
    assert.deepEqual(names(kube, STANDALONE), []);
  });
});

function leavesOf(node: object, path: readonly string[] = []): string[] {
  return Object.entries(node).flatMap(([key, value]) =>
    typeof value === "object" && value !== null
      ? leavesOf(value as object, [...path, key])
      : [[...path, key].join(".")],
  );
}
