import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { withChart } from "../../components/release/helm/helmChart.ts";
import { runHelm } from "../../components/release/helm/runHelm.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { describeWith } from "./condaTool.ts";

/* Helm 4.0 to 4.2 drop a last line that has no line break and exactly fills their buffer. No cluster is contacted. */

const TEMPLATE = "kind: ConfigMap\ndata: { word: {{ .Values.word | default `dropped` }} }\n";

/** Returns values that have this many bytes as one line of JSON. */
function valuesOfLength(bytes: number) {
  const values = { word: "kept", filler: "" };
  return { ...values, filler: "x".repeat(bytes - JSON.stringify(values).length) };
}

function render(defaults: object, values: object) {
  const chart = {
    metadata: { apiVersion: "v2", name: "words", version: "1.0.0" },
    templates: [{ name: "templates/map.yaml", data: Buffer.from(TEMPLATE).toString("base64") }],
    values: defaults,
  };
  return withChart(chart, (folder) => runHelm(["template", folder, "--values", "-"], values, 30_000));
}

describeWith("helm-four", "the real Helm 4.2", () => {
  const path = process.env["PATH"];
  before(() => {
    const folder = tempFolder("helm-four");
    symlinkSync(toolPath("helm-four"), join(folder, "helm"));
    process.env["PATH"] = [folder, path].join(delimiter);
  });
  after(() => (process.env["PATH"] = path));

  for (const bytes of [4095, 4096, 8192]) {
    it(`gets the release's values if they have ${bytes} bytes`, async () => {
      assert.match(await render({}, valuesOfLength(bytes)), /word: kept/);
    });

    it(`gets the defaults of a chart from Helm's record if they have ${bytes} bytes`, async () => {
      assert.match(await render(valuesOfLength(bytes), {}), /word: kept/);
    });
  }
});
