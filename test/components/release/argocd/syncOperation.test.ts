import assert from "node:assert/strict";
import { at } from "../../../../components/cluster/fields.ts";
import {
  findServerApplication,
  serverApplication,
} from "../../../../components/release/argocd/serverApplication.ts";
import { objectsByWave, serverObjects } from "../../../../components/release/argocd/serverObjects.ts";
import { ownOperation, pinSources, syncWith } from "../../../../components/release/argocd/syncOperation.ts";
import { APPLICATION, helmApplication } from "../../../support/fakes/fakeArgoCd.ts";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";

const SERVER = { namespace: "openbao", release: "openbao" };
const HA = { server: { ha: { enabled: true } } };
const CHART = { repoURL: "https://charts.example", chart: "openbao", targetRevision: "0.29.*" };

async function syncFor(application: object, helmRelease?: { dependency: string }) {
  const { kube } = new ArgocdFixture("stop");
  kube.patch(APPLICATION, application);
  return syncWith(
    pinSources(await serverApplication(kube, { ...SERVER, helmRelease })),
    HA,
    serverObjects(SERVER),
  );
}

const valuesOf = (source: unknown): unknown => JSON.parse(at(source, "helm", "values") as string);
const valuesFor = async (helm: object) =>
  valuesOf(at(await syncFor({ spec: { source: { ...CHART, helm } } }), "source"));

describe("the Argo CD sync that applies this program's values", () => {
  it("reads helm.values as Helm does, and keeps the nulls that remove a default", async () => {
    assert.deepEqual(
      await valuesFor({ values: "server: {affinity: null, mode: 0640}\nui: {enabled: yes}" }),
      {
        server: { affinity: null, mode: 0o640, ha: { enabled: true } },
        ui: { enabled: true },
      },
    );
  });

  it("builds on valuesObject instead of helm.values if both are set, and removes valuesObject, which would override the result", async () => {
    const helm = { values: "a: 1", valuesObject: { b: 2 }, valueFiles: ["prod.yaml"] };
    assert.deepEqual(at(await syncFor({ spec: { source: { ...CHART, helm } } }), "source", "helm"), {
      valueFiles: ["prod.yaml"],
      values: `${JSON.stringify({ b: 2, ...HA })}\n`,
    });
  });

  it("sets the values both at the top level and below the dependency if a chart in Git may be a wrapper or a copy", async () => {
    assert.deepEqual(valuesOf(at(await syncFor({}), "source")), { openbao: HA, ...HA });
    assert.deepEqual(valuesOf(at(await syncFor({}, { dependency: "bao" }), "source")), { bao: HA });
  });

  it("overrides only the server's chart among several sources, and pins each revision", async () => {
    const others = [
      { repoURL: "https://git.example/platform", ref: "values" },
      { ...CHART, chart: "reloader" },
    ];
    const revisions = ["abc", "2.0.0", "0.29.2"];
    const sync = await syncFor({
      spec: { source: null, sources: [...others, CHART] },
      status: { sync: { revisions } },
    });
    assert.deepEqual(at(sync, "sources"), [
      ...others,
      { ...CHART, helm: { values: `${JSON.stringify(HA)}\n` } },
    ]);
    assert.deepEqual([at(sync, "revisions"), at(sync, "source")], [revisions, undefined]);
  });

  it("has the Application's sync options, except those that make Argo CD wait for a healthy server or skip objects", async () => {
    const syncPolicy = { syncOptions: ["PruneLast=true", "ApplyOutOfSyncOnly=true", "ServerSideApply=true"] };
    assert.deepEqual(at(ownOperation(await syncFor({ spec: { syncPolicy } }), "id"), "sync", "syncOptions"), [
      "ServerSideApply=true",
    ]);
  });

  it("is split by sync wave, with the StatefulSet last", () => {
    const resources = [
      { kind: "Service", name: "openbao", syncWave: -1 },
      { group: "networking.k8s.io", kind: "Ingress", name: "openbao", syncWave: 5 },
    ];
    const [services, ingress, rest] = objectsByWave({ status: { resources } }, SERVER).map((wave) =>
      wave.map(({ kind, name }) => `${kind} ${name}`),
    );
    assert.deepEqual(services, [
      "Service openbao-active",
      "Service openbao-standby",
      "Service openbao",
      "Service openbao-ui",
    ]);
    assert.deepEqual(ingress, ["Ingress openbao"]);
    assert.ok(rest?.includes("StatefulSet openbao") && rest.includes("ConfigMap openbao-config"));
  });
});

describe("the search for the server's Application", () => {
  function withSecond(destination: object) {
    const { kube } = new ArgocdFixture("pause");
    const metadata = { name: "edge", namespace: "argocd" };
    return kube.put(APPLICATION.replace(/openbao$/, "edge"), {
      ...helmApplication({ destination }),
      metadata,
    });
  }
  const nameIn = (found: unknown) => at(found, "application", "metadata", "name");

  it("ignores an Application that deploys a server of the same name to another cluster", async () => {
    assert.equal(nameIn(await findServerApplication(withSecond({ name: "edge" }), SERVER)), "openbao");
  });

  it("follows the StatefulSet's tracking annotation, whatever name the cluster has in Argo CD", async () => {
    const annotations = { "argocd.argoproj.io/tracking-id": "edge:apps/StatefulSet:openbao/openbao" };
    const kube = withSecond({ name: "edge" }).patch(STATEFUL_SET, { metadata: { annotations } });
    assert.equal(nameIn(await findServerApplication(kube, SERVER)), "edge");
  });

  it("reports both Applications as unsupported, instead of choosing, if two manage the StatefulSet", async () => {
    const found = await findServerApplication(withSecond({ name: "in-cluster" }), SERVER);
    assert.match(String(at(found, "unsupported")), /argocd\/openbao and .* argocd\/edge/);
  });
});
