import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sourceParts } from "../../../rehearsal/source/sourceParts.ts";
import { clusterBinaries } from "../../../rehearsal/cluster/cluster.ts";
import { findOpenBao } from "../../../rehearsal/cluster/openBaoBuild.ts";
import { helmValuesText, PLATFORM_TREE, platformObjects } from "../../../rehearsal/source/platformFiles.ts";
import { chartFor } from "../../../rehearsal/source/sourceChart.ts";
import { writeStaticProgram } from "./staticProgram.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

describe("the selection of a rehearsal's OpenBao and chart", () => {
  keepEnvironment("PATH");
  let dir: string;

  beforeEach(() => {
    dir = tempFolder("given-parts");
    process.env["PATH"] = [dir, "/usr/bin", "/bin"].join(":");
  });

  const find = (wanted: string, pulled = false) => findOpenBao("--openbao", wanted, pulled);
  const bao = (version: string) => {
    const file = join(dir, "bao");
    writeStaticProgram(file, `OpenBao v${version} (0123abc), built 2026-12-01T00:00:00Z\n`);
    return file;
  };

  const onX64 = needs("Linux", ["an x86-64 processor", process.arch === "x64"]);

  onX64.it("finds a binary by its path or on PATH, and takes the version that the binary reports", () => {
    const binary = bao("2.6.2");
    assert.deepEqual(find(binary), { version: "2.6.2", binary });
    assert.deepEqual(find("v2.6.2"), { version: "2.6.2", binary });
  });

  onX64.it(
    "refuses a version that is not on PATH, and names the version that it found and the remedy",
    () => {
      const binary = bao("2.5.0-beta20251125");
      assert.throws(() => find("2.5.0"), {
        message: new RegExp(
          `^The rehearsal needs a static "bao" 2\\.5\\.0, but found on PATH ${binary}, which is 2\\.5\\.0-beta20251125\\. Get .*--context NAME`,
        ),
      });
      rmSync(binary);
      assert.throws(() => find("2.5.0"), /found on PATH no "bao"/);
    },
  );

  it("refuses a file that is not a static binary, and an incomplete version number", () => {
    const script = join(dir, "script");
    writeFileSync(script, "#!/bin/sh\necho OpenBao v2.6.2\n", { mode: 0o755 });
    assert.throws(
      () => find(script),
      /found a file that is not a static binary; expected a static Linux binary of OpenBao/,
    );
    assert.throws(
      () => find("2.6"),
      /found a path that is not an executable file; .*full version number such as 2\.6\.2/,
    );
  });

  it("accepts a full version number, but no path, if the nodes pull the official image", () => {
    assert.deepEqual(find("2.6.2", true), { version: "2.6.2" });
    assert.throws(() => find("/usr/bin/bao", true), /your own cluster pulls the official image/);
  });

  it("needs no binary for the version that npm run tools provides", () => {
    assert.deepEqual(find("2.4.0"), { version: "2.4.0" });
  });

  onX64.it("takes the test build for a release of 2.7, unless that release is on PATH or is pulled", () => {
    const binary = bao("2.7.4");
    assert.deepEqual(find("2.7.4"), { version: "2.7.4", binary });
    assert.deepEqual(find("2.7.1", true), { version: "2.7.1" });
    assert.deepEqual(find("2.7.1"), { version: "2.7.3-dev" });
    assert.throws(() => find("2.8.0"), /needs a static "bao" 2\.8\.0/);
  });

  it("compiles only the versions of OpenBao that the rehearsal runs", () => {
    const compiled = (...wanted: string[]) =>
      clusterBinaries(wanted.map((one) => find(one))).filter((name) => name.startsWith("bao"));
    assert.deepEqual(compiled("2.4.0"), ["bao"]);
    assert.deepEqual(compiled("2.7.4"), ["bao-2.7"]);
    assert.deepEqual(compiled("2.7.4", "2.4.0"), ["bao-2.7", "bao"]);
  });

  it("takes the official chart from a folder or an archive, and reads its version from Chart.yaml", () => {
    assert.deepEqual(chartFor(undefined, dir).standIn, true);
    const chart = join(dir, "checkout", "openbao");
    cpSync(chartFor(undefined, dir).charts, join(dir, "checkout"), { recursive: true });
    writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: openbao\nversion: 0.30.1\n");
    execFileSync("tar", ["-czf", join(dir, "openbao-0.30.1.tgz"), "-C", join(dir, "checkout"), "openbao"]);
    for (const [at, from] of [chart, join(dir, "openbao-0.30.1.tgz")].entries()) {
      const runDir = join(dir, `run-${at}`);
      const charts = join(runDir, "charts");
      assert.deepEqual(chartFor(from, runDir), { charts, version: "0.30.1", standIn: false });
    }
  });

  it("refuses OpenBao 2.7 if the source is on file storage, and accepts it for Raft", () => {
    const parts = (storage: "file" | "raft") => () =>
      sourceParts({ openbao: "2.7.0", context: "own", storage, history: "new" }, dir).openbao.version;
    assert.throws(parts("file"), /2\.7\.0: OpenBao has no file storage since 2\.7; expected 2\.4 to 2\.6/);
    assert.equal(parts("raft")(), "2.7.0");
  });

  it("requests the UBI image only if the Helm values name it", () => {
    const file = join(dir, "values.yaml");
    const asked = (repository: string) => {
      writeFileSync(file, `server: { image: { repository: ${repository} } }`);
      return sourceParts({ values: file, storage: "file", history: "new" }, dir).openbao.ubi === true;
    };
    assert.deepEqual(["openbao/openbao-ubi", "openbao/openbao"].map(asked), [true, false]);
  });

  it("lets an older OpenBao create the store with --history upgraded, and refuses the same version", () => {
    const parts = (openbao: string, madeBy?: string) =>
      sourceParts(
        { openbao, ...(madeBy && { madeBy }), context: "own", storage: "file", history: "upgraded" },
        dir,
      ).madeBy?.version;
    assert.deepEqual([parts("2.6.2"), parts("2.6.2", "2.5.5")], ["2.4.0", "2.5.5"]);
    assert.throws(
      () => parts("2.4.0"),
      /created by OpenBao 2\.4\.0 and then upgraded to 2\.4\.0, .*--openbao/,
    );
  });

  it("writes the selected versions into the platform's files, and changes no other Helm value", () => {
    const text = helmValuesText();
    assert.equal(helmValuesText({ openbao: "2.6.2", chart: "0.30.1" }), text.replace('"2.4.0"', '"2.6.2"'));
    const release = platformObjects(PLATFORM_TREE, { chart: "0.30.1" }).at(-1) as unknown as {
      spec: { chart: { spec: { version: string } } };
    };
    assert.equal(release.spec.chart.spec.version, "0.30.1");
  });

  it("refuses a path that does not contain the chart openbao", () => {
    const folder = join(dir, "folder");
    mkdirSync(folder);
    writeFileSync(join(dir, "file"), "text");
    for (const from of [folder, join(dir, "file"), join(dir, "none")])
      assert.throws(() => chartFor(from, join(dir, "run")), /found no chart "openbao"; expected the folder/);
  });
});
