import assert from "node:assert/strict";
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { executablesOnPath, locate, partDir, pulumiHome, toolPath } from "../../../rehearsal/tools/locate.ts";
import { pulumiEnv } from "../../../rehearsal/tools/pluginHome.ts";
import { formatRows, toolRows } from "../../../rehearsal/tools/table.ts";
import { partOf, type ToolPart } from "../../../rehearsal/tools/toolList.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the search for the rehearsal's tools", () => {
  keepEnvironment("PATH", "XDG_CACHE_HOME", "HOME", "PULUMI_HOME");
  let dir: string;
  let bin: string;

  beforeEach(() => {
    dir = tempFolder("tools");
    bin = join(dir, "bin");
    mkdirSync(bin);
    Object.assign(process.env, { PATH: bin, XDG_CACHE_HOME: join(dir, "cache"), HOME: dir });
    delete process.env["PULUMI_HOME"];
  });

  function fake(path: string, answer = ""): string {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\necho '${answer}'\n`);
    chmodSync(path, 0o755);
    return path;
  }

  it("gives Pulumi the Node that runs the rehearsal, although another Node lies beside Pulumi", () => {
    const pulumi = fake(join(bin, "pulumi"), "v3.259.0");
    fake(join(partDir(partOf("pulumi-language-nodejs")), "pulumi-language-nodejs"));
    fake(join(bin, "node"), "v20.0.0");
    process.env["PATH"] = pulumiEnv()["PATH"];
    assert.equal(executablesOnPath("node")[0], process.execPath);
    assert.ok(executablesOnPath("pulumi").includes(pulumi));
  });

  it("tells only the older Kubernetes plugin through the environment to take over conflicting fields", () => {
    fake(join(bin, "pulumi"), "v3.259.0");
    fake(join(partDir(partOf("pulumi-language-nodejs")), "pulumi-language-nodejs"));
    assert.equal(pulumiEnv()["PULUMI_K8S_ENABLE_PATCH_FORCE"], undefined);
    fake(join(partDir(partOf("pulumi-resource-kubernetes")), "pulumi-resource-kubernetes"));
    assert.equal(pulumiEnv()["PULUMI_K8S_ENABLE_PATCH_FORCE"], "true");
  });

  it("prefers a suitable version on PATH to the one in the cache", () => {
    fake(join(partDir(partOf("helm")), "helm"));
    const own = fake(join(bin, "helm"), "v3.18.0");
    assert.equal(toolPath("helm"), own);
  });

  it("uses the cache if the version on PATH is not suitable", () => {
    const built = fake(join(partDir(partOf("bao")), "bao"));
    fake(join(bin, "bao"), "OpenBao v2.5.0");
    assert.equal(toolPath("bao"), built);
  });

  it("reports the unsuitable version that it found, if there is no other", () => {
    const own = fake(join(bin, "bao"), "OpenBao v2.5.0");
    assert.deepEqual(locate(partOf("bao")), {
      found: undefined,
      unfit: { path: own, why: "its version is 2.5.0, and 2.4.0 is needed" },
    });
  });

  it("accepts a tool that consists of several binaries only if all of them are present", () => {
    for (const name of partOf("kubelet").binaries.slice(1)) fake(join(bin, name), "Kubernetes v1.34.1");
    assert.equal(locate(partOf("kubelet")).found, undefined);
    fake(join(bin, "kube-apiserver"), "Kubernetes v1.34.1");
    assert.equal(locate(partOf("kubelet")).found?.version, "1.34.1");
  });

  it("accepts a Pulumi language host from PATH only if it is beside the Pulumi CLI in use", () => {
    fake(join(bin, "pulumi-language-nodejs"));
    assert.equal(locate(partOf("pulumi-language-nodejs")).found, undefined);
    fake(join(bin, "pulumi"), "v3.260.1");
    assert.equal(toolPath("pulumi-language-nodejs"), join(bin, "pulumi-language-nodejs"));
  });

  it("accepts the user's Pulumi plugin only in the required version", () => {
    const name = "pulumi-resource-kubernetes";
    fake(join(dir, ".pulumi", "plugins", "resource-kubernetes-v4.25.0", name));
    assert.equal(locate(partOf(name)).found, undefined);
    const own = fake(join(dir, ".pulumi", "plugins", "resource-kubernetes-v4.34.2", name));
    assert.equal(toolPath(name), own);
    assert.equal(locate(partOf(name)).found?.version, "4.34.2");
  });

  it("still finds the user's Pulumi plugin if PULUMI_HOME points to the project's own Pulumi home", () => {
    process.env["PULUMI_HOME"] = pulumiHome();
    const name = "pulumi-resource-command";
    const own = fake(join(dir, ".pulumi", "plugins", "resource-command-v1.2.1", name));
    assert.equal(toolPath(name), own);
  });

  it("rejects a busybox that is not statically linked, because it would not run in an image", () => {
    const part: ToolPart = { ...partOf("busybox"), name: "busybox-under-test", alsoIn: [] };
    copyFileSync(process.execPath, join(bin, "busybox"));
    assert.equal(locate(part).unfit?.why, "it is not static");
  });

  it("says which command to run if a tool is missing", () => {
    assert.throws(
      () => toolPath("coredns"),
      /"coredns" \(coredns >=1\.11\.0 <2\) was not found\. Run: npm run tools/,
    );
  });

  it("prints a table with each tool's wanted version, found version and location, and marks missing tools", () => {
    fake(join(bin, "helm"), "v3.18.0");
    const rows = toolRows([partOf("helm"), partOf("coredns")]);
    assert.deepEqual(
      rows.map((row) => row.missing),
      [false, true],
    );
    assert.equal(
      formatRows(rows),
      [
        "PART     WANTED       FOUND    FROM WHERE",
        `helm     >=3.17.0 <5  3.18.0   PATH: ${bin}`,
        "coredns  >=1.11.0 <2  missing  npm run tools builds 1.13.1",
      ].join("\n"),
    );
  });
});
