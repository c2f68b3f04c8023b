import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { talosEdit } from "../../components/checkout/talosEdit.ts";
import { stackConfig, stackValues } from "../../components/cli/stackFile.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { parseConfig } from "../../components/config/readConfig.ts";
import { HELM_RELEASE_FILE, OVERLAY_FILES, VARIABLES_FILE } from "../../rehearsal/source/platformFiles.ts";
import { addBackup, addPodVolumeBackup, veleroFixture } from "../support/fixtures/veleroFixtures.ts";
import { gateRow } from "../support/gate/gateRow.ts";
import { linkPackages } from "../support/checkout/linkPackages.ts";
import { tempFolder } from "../support/tempFolder.ts";

const PLATFORM = join(PROJECT_ROOT, "examples/platform");
const OWN_PROGRAM = join(PROJECT_ROOT, "examples/own-program");
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");

describe("the examples", () => {
  it("have a valid config in each stack", () => {
    const results = [PLATFORM, OWN_PROGRAM].flatMap((folder) =>
      readdirSync(folder)
        .flatMap((file) => /^Pulumi\.(.+)\.yaml$/.exec(file)?.[1] ?? [])
        .map((stack) => parseConfig(stackValues(folder, stack))),
    );
    assert.deepEqual(
      results.map((result) => (result.ok ? [] : result.findings)),
      [[], [], []],
    );
  });

  describe("include the project platform, which", () => {
    it("has the same program.cjs as a project that the command init creates", () => {
      assert.equal(read(PLATFORM, "program.cjs"), read(PROJECT_ROOT, "package/project/program.cjs"));
    });

    it("names the files of the sample repository's base and of its overlay for prod", () => {
      const { helmRelease, variables, patch, replicaFloor, networkPolicy } = stackConfig(
        PLATFORM,
        "prod",
      ).git!;
      assert.deepEqual(
        { helmRelease, variables, patch, replicaFloor, networkPolicy },
        { helmRelease: HELM_RELEASE_FILE, variables: VARIABLES_FILE, ...OVERLAY_FILES },
      );
    });

    it("has a Talos patch to which stage land can add the firewall rule", () => {
      const { nodeSubnets } = stackConfig(PLATFORM, "prod").talos!;
      const patch = read(PLATFORM, "manifests/talos-patch.yaml");
      assert.match(talosEdit(patch, { file: "patch.yaml", nodeSubnets }), /^kind: NetworkRuleConfig$/m);
    });

    it("has a Velero backup that the gate accepts once it has completed", async () => {
      const { spec } = parse(read(PLATFORM, "manifests/velero-backup.yaml")) as { spec: object };
      const fixture = addPodVolumeBackup(addBackup(veleroFixture(), { spec }));
      for (const check of ["velero-backup", "velero-key-secret"])
        assert.equal((await gateRow(fixture, check, { stage: "cutover" })).outcome, "PASS", check);
    });
  });

  describe("include the project own-program, which", () => {
    it("depends on the versions that this project is tested with", () => {
      const { dependencies, devDependencies } = JSON.parse(read(OWN_PROGRAM, "package.json"));
      for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies }))
        assert.equal(
          version,
          JSON.parse(read(PROJECT_ROOT, "node_modules", name, "package.json")).version,
          name,
        );
    });

    it("passes the type check against the package's published types", () => {
      const project = tempFolder("example");
      cpSync(OWN_PROGRAM, project, { recursive: true });
      linkPackages(project);
      symlinkSync(PROJECT_ROOT, join(project, "node_modules/openbao-raft-migration"));
      const tsc = ["node_modules/typescript-7/bin/tsc", "--noEmit"];
      const { status, stdout, stderr } = spawnSync(process.execPath, tsc, { cwd: project, encoding: "utf8" });
      assert.equal(status, 0, stdout + stderr);
    });
  });
});
