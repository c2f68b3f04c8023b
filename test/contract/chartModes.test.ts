// Renders the chart with every optional feature, in standalone mode and on Raft. The program must regard
// every difference as planned. OPENBAO_CHART adds the official chart.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { pathOf, valueIn, VALUES } from "../../components/chart/values.ts";
import { at, isMap, nameOf } from "../../components/cluster/fields.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { collectionPath } from "../../components/cluster/paths.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { serverObjects } from "../../components/release/argocd/serverObjects.ts";
import { placeOf } from "../../components/release/edits/edit.ts";
import { unplannedChanges } from "../../components/release/edits/unplannedChanges.ts";
import { objectsOf } from "../../components/release/record/manifestObjects.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import { raftLayer } from "../../components/release/values/raftLayer.ts";
import { replicasLayer, SERVICE_VALUES } from "../../components/release/values/serviceValues.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { FakeKube } from "../support/fakes/fakeKube.ts";

type Values = Record<string, unknown>;

const CHARTS = {
  "the stand-in chart": join(PROJECT_ROOT, "rehearsal/standins/chart/openbao"),
  ...(process.env["OPENBAO_CHART"] && { "the official chart": process.env["OPENBAO_CHART"] }),
};
const NAME = { namespace: "openbao", release: "openbao" };
const RAFT = raftLayer('storage "raft" {}', "helm");

/** The switches that select another mode. */
const MODES = ["server.dev", "server.ha"];
/** The optional features that have no switch named `enabled`, and settings that the chart copies into its routes. */
const FEATURES = {
  global: { openshift: true, tlsDisable: false, psp: { enable: true } },
  ui: { activeOpenbaoPodOnly: true },
  server: {
    configAnnotation: true,
    // If a variable is set twice, the comparison matches the variables by position instead of by name.
    extraEnvironmentVars: { SKIP_CHOWN: "true" },
    ingress: { extraPaths: [{ path: "/any", backend: { service: { name: "openbao" } } }] },
    gateway: { httpRoute: { parentRefs: [{ name: "openbao" }] } },
  },
};

/** Returns the values that set every switch with this name to `to`, wherever the chart's defaults have one. */
function switches(defaults: Values, name: string, to: boolean, path: readonly string[] = []): Values {
  if (MODES.includes(path.join("."))) return {};
  const entries = Object.entries(defaults).flatMap(([key, value]): [string, unknown][] => {
    if (key === name) return [[key, to]];
    const inner = isMap(value) ? switches(value, name, to, [...path, key]) : {};
    return Object.keys(inner).length === 0 ? [] : [[key, inner]];
  });
  return Object.fromEntries(entries);
}

function render(chart: string, ...layers: readonly Values[]): KubeObject[] {
  const flags = ["--namespace=openbao", "--kube-version=1.34.4", "--skip-tests", "--values=-"];
  const input = JSON.stringify(layers.reduce(merged));
  return objectsOf(
    execFileSync(toolPath("helm"), ["template", "openbao", chart, ...flags], { input, encoding: "utf8" }),
  );
}

async function reported(before: readonly KubeObject[], after: readonly KubeObject[]): Promise<string[]> {
  const kube = new FakeKube();
  for (const object of after)
    kube.put(`${collectionPath(object, NAME.namespace)}/${nameOf(object)}`, { ...object });
  return (await unplannedChanges(kube, NAME, before)).map(placeOf);
}

function changed(before: readonly KubeObject[], after: readonly KubeObject[]): string[] {
  return after
    .filter((object) => !before.some((one) => isDeepStrictEqual(one, object)))
    .map((object) => `${object.kind} ${nameOf(object)}`)
    .sort();
}

for (const [title, chart] of Object.entries(CHARTS))
  describe(`the change from standalone mode to Raft, on ${title} with every optional feature,`, () => {
    let defaults: Values;
    let values: Values;
    before(() => {
      defaults = parse(
        execFileSync(toolPath("helm"), ["show", "values", chart], { encoding: "utf8" }),
      ) as Values;
      values = merged(switches(defaults, "enabled", true), FEATURES);
    });

    // The chart renders either its Ingress or OpenShift's Route.
    for (const openshift of [false, true])
      for (const activeService of [true, false])
        it(`causes no report of an unplanned change, with openshift ${openshift} and activeService ${activeService}`, async () => {
          const own = [values, { global: { openshift } }, switches(defaults, "activeService", activeService)];
          const [standalone, oneNode, threeNodes] = [
            render(chart, ...own),
            render(chart, ...own, RAFT),
            render(chart, ...own, RAFT, replicasLayer(3, SERVICE_VALUES)),
          ];
          assert.deepEqual(await reported(standalone, oneNode), []);
          assert.deepEqual(await reported(oneNode, threeNodes), []);
          const synced = serverObjects(NAME).map(({ kind, name }) => `${kind} ${name}`);
          assert.deepEqual(
            changed(standalone, oneNode).filter((one) => !synced.includes(one)),
            [],
            "Argo CD would not sync these objects",
          );
        });

    it("does not hide an unplanned change of the Service's port, even inside a backend that the new mode renames", async () => {
      const plain = merged(values, { global: { openshift: false } });
      const [before, after] = [
        render(chart, plain),
        render(chart, plain, RAFT, { server: { service: { port: 443 } } }),
      ];
      const found = await reported(before, after);
      assert.ok(found.includes("Ingress openbao spec.rules[0].http.paths[1].backend.service.port.number"));
      assert.equal(
        found.includes("HTTPRoute openbao spec.rules[0].backendRefs[openbao-active].port"),
        before.some(({ kind }) => kind === "HTTPRoute"),
      );
    });

    if (title === "the official chart")
      it("relies only on Helm values that the chart really has", () => {
        const folder = join(chart, "templates");
        const templates = readdirSync(folder, { recursive: true, withFileTypes: true })
          .filter((entry) => entry.isFile())
          .map((entry) => readFileSync(join(entry.parentPath, entry.name), "utf8"))
          .join("\n");
        // The chart passes the content of a map that is empty by default on to Kubernetes.
        const isPassedOn = (path: string[]): boolean =>
          path.some((_, depth) => isDeepStrictEqual(at(defaults, ...path.slice(0, depth)), {}));
        // Older versions of the chart render no routes of the Gateway API.
        const hasGateway = templates.includes("kind: HTTPRoute");
        const unknown = Object.values(VALUES)
          .filter((name) => hasGateway || !name.includes(".gateway."))
          .filter((name) => valueIn(defaults, name) === undefined && !isPassedOn(pathOf(name)))
          .filter((name) => !new RegExp(`\\.Values\\.${name}\\b`).test(templates));
        assert.deepEqual(unknown, []);
      });

    it("changes only objects that also change in the stand-in chart", () => {
      const changesOn = (one: string): string[] => changed(render(one, values), render(one, values, RAFT));
      const ofStandIn = changesOn(CHARTS["the stand-in chart"]);
      assert.ok(ofStandIn.includes("ServiceMonitor openbao"));
      assert.deepEqual(
        changesOn(chart).filter((one) => !ofStandIn.includes(one)),
        [],
      );
    });
  });
