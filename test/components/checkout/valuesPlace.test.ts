import assert from "node:assert/strict";
import { parse } from "yaml";
import { valuesFileEdit } from "../../../components/checkout/overrideEdit.ts";
import { withLikeliestPlace } from "../../../components/checkout/valuesPlace.ts";
import { valuesSource } from "../../../components/release/argocd/valuesSource.ts";
import { helmApplication } from "../../support/fakes/fakeArgoCd.ts";
import { overlayRepository } from "../../support/fixtures/overlayRepository.ts";

const values = { server: { ha: { replicas: 3 } } };

/** Returns what stage land writes into an empty values file, if the cluster does not show the kind of chart. */
async function written(files: Record<string, string>, valueFiles = ["../shared.yaml", "../own.yaml"]) {
  const application = helmApplication({ source: { path: "chart", helm: { valueFiles } } });
  const source = valuesSource({ application, chartSource: 0, dependency: "openbao", mayBeCopy: true });
  const { checkout } = overlayRepository({ ...files, "own.yaml": "{}\n" });
  const override = await withLikeliestPlace(checkout, source.overrideFor(values));
  return parse(valuesFileEdit("{}\n", "own.yaml", override!)) as unknown;
}

describe("the place of the Helm values in an empty values file", () => {
  it("is the top level if the chart is a copy of OpenBao's", async () => {
    assert.deepEqual(await written({ "chart/values.yaml": "server: {}\n" }), values);
  });

  it("is the top level if another values file configures the server at the top level", async () => {
    assert.deepEqual(await written({ "chart/values.yaml": "a: [\n", "shared.yaml": "server: {}\n" }), values);
  });

  it("is below the dependency's name if a file configures the server there, although the wrapper chart's values have a top-level key server too", async () => {
    const files = { "chart/values.yaml": "server: {}\n", "shared.yaml": "openbao: { server: {} }\n" };
    assert.deepEqual(await written(files), { openbao: values });
  });

  it("is the top level if a file that a glob matches configures the server there", async () => {
    assert.deepEqual(await written({ "envs/prod.yaml": "server: {}\n" }, ["../envs/*.yaml"]), values);
  });

  it("is below the dependency's name if no file shows where the server is configured", async () => {
    assert.deepEqual(await written({}, ["https://example.test/values.yaml"]), { openbao: values });
  });
});
