import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chartDigest, readChartFolder, likeChart } from "../../../rehearsal/like/likeChart.ts";
import { STAND_IN_CHARTS } from "../../../rehearsal/source/sourceChart.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const RELEASED = {
  templates: [{ name: "templates/a.yaml", data: btoa("kind: A") }],
  values: { a: 1, b: { c: "d" } },
};
const KNOWN = { "1.2.3": chartDigest(RELEASED) };

describe("the Helm chart that rehearse --like installs", () => {
  const { PATH } = process.env;
  let runDir: string;
  const helm = (pull: string) =>
    writeFileSync(
      join(runDir, "helm"),
      `#!/bin/sh\n[ "$1" != version ] || { echo v4.2.0; exit; }\n${pull}\n`,
      { mode: 0o755 },
    );
  const chartFor = (recorded?: Record<string, unknown>) =>
    likeChart("1.2.3", recorded, runDir, () => undefined, KNOWN);
  beforeEach(() => {
    process.env["PATH"] = runDir = tempFolder("run");
    helm('echo "$*"');
  });
  afterEach(() => (process.env["PATH"] = PATH));

  it("is the chart in Helm's release record if that is a known release, without its extra files and metadata", async () => {
    const more = {
      metadata: { description: "planted", appVersion: "v2.4.0" },
      files: [{ name: "planted", data: "" }],
    };
    const folder = (await chartFor({ ...RELEASED, values: { b: { c: "d" }, a: 1, e: null }, ...more }))!;
    assert.deepEqual(readdirSync(folder).sort(), ["Chart.yaml", "templates", "values.yaml"]);
    assert.deepEqual(readChartFolder(folder)["metadata"], {
      apiVersion: "v2",
      name: "openbao",
      version: "1.2.3",
      appVersion: "v2.4.0",
    });
  });

  it("is pulled from the chart repository if production's copy has an edited default or template, or if Helm has no record", async () => {
    const templates = [{ name: "templates/a.yaml", data: btoa("key: planted") }];
    for (const recorded of [{ ...RELEASED, values: { a: "planted" } }, { ...RELEASED, templates }, undefined])
      assert.match((await chartFor(recorded))!, /openbao-1\.2\.3\.tgz$/);
    assert.deepEqual(readdirSync(join(runDir, "official-chart")), []);
    assert.match(
      readFileSync(join(runDir, "helm-pull.log"), "utf8"),
      /^pull openbao --repo \S+ --version 1\.2\.3$/m,
    );
  });

  it("must be given with --chart if helm pull fails, and the error shows the commands", async () => {
    helm("exit 1");
    await assert.rejects(chartFor(), /\n {2}helm pull openbao .*\n.* --chart openbao-1\.2\.3\.tgz$/);
  });

  it("is the stand-in chart if production runs the stand-in chart", async () => {
    assert.equal(await chartFor(readChartFolder(join(STAND_IN_CHARTS, "openbao"))), undefined);
  });
});
