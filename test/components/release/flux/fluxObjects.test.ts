import assert from "node:assert/strict";
import {
  appliedRevision,
  appliedSince,
  runSeconds,
  substitutes,
  variableValue,
  type Kustomization,
} from "../../../../components/release/flux/fluxObjects.ts";
import { commitOf, findSource, sourceOf } from "../../../../components/release/flux/fluxSources.ts";
import { readFluxVariables } from "../../../../components/release/flux/followedSource.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";

const SHA = "0123456789abcdef0123456789abcdef01234567";
const ORIGIN = "org.opencontainers.image.revision";
const withRevision = (revision: string, metadata?: Record<string, string>) => ({
  status: { artifact: { revision, ...(metadata && { metadata }) } },
});

describe("the Git commit of a Flux source (F69)", () => {
  it("is read from each form of a GitRepository's revision", () => {
    for (const text of [`main@sha1:${SHA}`, `refs/heads/main@sha1:${SHA}`, `sha1:${SHA}`, `main/${SHA}`, SHA])
      assert.equal(commitOf(withRevision(text), { kind: "GitRepository" }), SHA, text);
  });

  it("is read from an OCI artifact's revision annotation, and never from the artifact's own digest", () => {
    const digest = `latest@sha256:${"ab".repeat(32)}`;
    assert.equal(commitOf(withRevision(digest), { kind: "OCIRepository" }), undefined);
    const noted = withRevision(digest, { [ORIGIN]: `main@sha1:${SHA}` });
    assert.equal(commitOf(noted, { kind: "OCIRepository" }), SHA);
  });

  it("is unknown if the source has no artifact, or its revision is not a full commit hash", () => {
    assert.equal(commitOf({}, { kind: "GitRepository" }), undefined);
    assert.equal(commitOf(withRevision("main@sha1:beef"), { kind: "GitRepository" }), undefined);
  });
});

describe("a Kustomization's source", () => {
  const of = (sourceRef: { kind?: string; name?: string; namespace?: string }) =>
    sourceOf({ spec: { sourceRef } }, "flux-system");
  const at = (version: string) => `/apis/source.toolkit.fluxcd.io/${version}/namespaces/n/ocirepositories/a`;

  it("is in the Kustomization's namespace unless sourceRef names another", () => {
    assert.equal(of({ kind: "GitRepository", name: "a" })?.namespace, "flux-system");
    assert.equal(of({ kind: "OCIRepository", name: "a", namespace: "n" })?.namespace, "n");
  });

  it("is unknown if its kind is not supported", () =>
    assert.equal(of({ kind: "Other", name: "a" }), undefined));

  for (const version of ["v1", "v1beta2"])
    it(`is found if Flux serves OCIRepository as API version ${version}`, async () => {
      const kube = new FakeKube().put(at(version), { status: {} });
      const ref = of({ kind: "OCIRepository", name: "a", namespace: "n" })!;
      assert.equal((await findSource(kube, ref))?.path, at(version));
    });
});

describe("the revision whose objects a Kustomization applied last (I39)", () => {
  const after = (reason: string, status: string) =>
    appliedRevision({
      status: {
        lastAppliedRevision: "old",
        lastAttemptedRevision: "new",
        conditions: [{ type: "Ready", status, reason }],
      },
    });

  it("is lastAttemptedRevision if only the health check after the apply has failed", () => {
    assert.equal(after("HealthCheckFailed", "False"), "new");
    assert.equal(after("HealthCheckCanceled", "False"), "new");
  });

  it("is lastAppliedRevision if the newest build or apply has failed, or if the Kustomization is Ready", () => {
    for (const reason of ["BuildFailed", "ReconciliationFailed"]) assert.equal(after(reason, "False"), "old");
    assert.equal(after("ReconciliationSucceeded", "True"), "old");
  });
});

describe("whether a Kustomization has applied its objects", () => {
  const owner = (
    ...conditions: NonNullable<Kustomization["status"]>["conditions"] & object
  ): Kustomization => ({
    metadata: { generation: 3 },
    status: { conditions },
  });

  it("is false if its conditions are missing or from an earlier generation, as after a suspension", () => {
    assert.equal(appliedSince(owner({ type: "Ready", status: "True", observedGeneration: 2 })), false);
    assert.equal(appliedSince(owner({ type: "Healthy", status: "True", observedGeneration: 2 })), false);
    assert.equal(appliedSince({ metadata: { generation: 3 } }), false);
  });

  it("is true once it is Ready or has begun its health checks, which a suspended HelmRelease keeps from finishing", () => {
    assert.equal(appliedSince(owner({ type: "Ready", status: "True", observedGeneration: 3 })), true);
    const progressing = { type: "Ready", status: "Unknown", reason: "Progressing", observedGeneration: 3 };
    assert.equal(appliedSince(owner(progressing)), false);
    const checking = { type: "Healthy", status: "Unknown", reason: "Progressing", observedGeneration: 3 };
    assert.equal(appliedSince(owner(progressing, checking)), true);
  });

  it("is true after a failed health check, and not after a failed build or apply", () => {
    const failed = (reason: string) =>
      appliedSince(owner({ type: "Ready", status: "False", reason, observedGeneration: 3 }));
    assert.equal(failed("HealthCheckFailed"), true);
    for (const reason of ["BuildFailed", "ReconciliationFailed", "DependencyNotReady", "ArtifactFailed"])
      assert.equal(failed(reason), false, reason);
  });
});

describe("the time allowed for a Kustomization's reconciliation", () => {
  it("is spec.timeout, or else spec.interval, parsed as a Go duration", () => {
    assert.equal(runSeconds({ spec: { timeout: "1h2m3s", interval: "5m" } }), 3723);
    assert.equal(runSeconds({ spec: { interval: "1.5m" } }), 90);
    assert.equal(runSeconds({}), 0);
  });
});

describe("whether Flux substitutes variables in a Kustomization's objects (F69)", () => {
  const cases: readonly [NonNullable<Kustomization["spec"]>, boolean][] = [
    [{}, false],
    [{ postBuild: {} }, false],
    [{ postBuild: { substitute: {} } }, false],
    [{ postBuild: { substitute: { a: "1" } } }, true],
    [{ postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "a" }] } }, true],
    [{ postBuild: { substituteStrategy: "Always" } }, true],
  ];
  for (const [spec, is] of cases)
    it(`is ${is} if the Kustomization's spec is ${JSON.stringify(spec)}`, () =>
      assert.equal(substitutes({ spec }), is));

  it("is passed to stage land, together with the inline variables except the replica count", async () => {
    const { context } = new StepFixture("land-git");
    const git = { checkout: ".", branch: "b", replicasVariable: "openbao_replicas", push: false };
    const owner = { spec: { postBuild: { substitute: { openbao_replicas: "1", domain: "x" } } } };
    const read = (one: Kustomization) =>
      readFluxVariables({ ...context, input: { ...context.input, git } }, one, "flux-system");
    assert.deepEqual((await read(owner)).ownVariables, { domain: "x" });
    assert.deepEqual([(await read(owner)).substitutes, (await read({})).substitutes], [true, false]);
  });
});

describe("a variable of a Kustomization", () => {
  const maps = new Map<string, Record<string, string>>([
    ["base", { openbao_replicas: "1", other: "x" }],
    ["cluster", { openbao_replicas: "3" }],
  ]);
  const from = (...names: string[]): Kustomization => ({
    spec: { postBuild: { substituteFrom: names.map((name) => ({ kind: "ConfigMap", name })) } },
  });

  it("has the value from the last ConfigMap in substituteFrom that defines it", () => {
    assert.equal(variableValue(from("base", "cluster"), "openbao_replicas", maps), "3");
    assert.equal(variableValue(from("cluster", "base"), "openbao_replicas", maps), "1");
    assert.equal(variableValue(from("base", "cluster"), "other", maps), "x");
  });

  it("has its inline value from postBuild.substitute in preference to any ConfigMap", () => {
    const own: Kustomization = {
      spec: { postBuild: { ...from("base").spec?.postBuild, substitute: { openbao_replicas: "5" } } },
    };
    assert.equal(variableValue(own, "openbao_replicas", maps), "5");
  });

  it("is unknown if only a Secret could define it", () => {
    const owner: Kustomization = {
      spec: { postBuild: { substituteFrom: [{ kind: "Secret", name: "base" }] } },
    };
    assert.equal(variableValue(owner, "openbao_replicas", maps), undefined);
  });
});
