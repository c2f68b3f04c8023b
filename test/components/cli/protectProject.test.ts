import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { GitFolder } from "../local/gitFolder.ts";

const CONFIG = {
  stage: "network",
  keyFile: "init.txt",
  tokenFile: "../tokens/token",
  valuesFile: "values.yaml",
  backup: { file: "store.tgz", snapshotFile: "backups/raft" },
  snapshot: { file: "old-raft" },
  inventory: { namesFile: "names" },
  harden: {
    keepKeyIn: "old-key",
    seal: { stanza: "seal.hcl", values: "seal.yaml" },
    shares: { pgpKeys: ["a", "b"], needed: 2, file: "shares" },
  },
};
const EARLIER = [
  "init.txt",
  "../tokens/token",
  "raft.snap",
  "phrase",
  "state/.pulumi/stacks/prod.json",
  ".pulumi-plans/plan",
];
const LATER = ["store.tgz", "backups/raft", "old-raft", "names", "old-key", "shares"];

/** Runs a command in the subfolder "project", without a cluster, and returns its standard error. */
function run(folder: GitFolder, ...args: string[]): string {
  const env = {
    ...process.env,
    KUBECONFIG: "none",
    PULUMI_HOME: "home",
    PULUMI_CONFIG_PASSPHRASE_FILE: "phrase",
  };
  const launcher = join(PROJECT_ROOT, "components/cli/launch.cjs");
  return spawnSync(process.execPath, [launcher, ...args], {
    cwd: folder.at("project"),
    env,
    encoding: "utf8",
  }).stderr;
}

function project(): GitFolder {
  const folder = new GitFolder();
  const config = Object.entries(CONFIG).map(([key, value]) => [`openbao-migration:${key}`, value] as const);
  folder.put("project/Pulumi.prod.yaml", stringify({ config: Object.fromEntries(config) }));
  folder.put("project/.gitignore", "node_modules\n");
  return folder;
}

describe("the protection of sensitive files from Git", function () {
  this.timeout(120_000);

  for (const args of [
    ["status", "prod"],
    ["snapshot", "prod", "daily"],
  ])
    it(`keeps git add -A from adding a sensitive file after the command ${args[0]}, even if the config is invalid and the command fails`, () => {
      const folder = project();
      folder.commit();
      for (const name of EARLIER) folder.put(`project/${name}`);
      folder.put("project/home/credentials.json", '{"current": "file://./state"}');
      folder.put("project/seal.hcl", 'seal "transit" {\n  token = "env://SEAL"\n}\n');
      folder.put("project/seal.yaml", "server: { extraEnvironmentVars: { SEAL: literal } }");
      folder.put("project/values.yaml", "server: { ha: { enabled: true } }");
      assert.doesNotMatch(run(folder, ...args), /Git (tracks|may|would)/);
      for (const name of [...LATER, ...args.slice(2)]) folder.put(`project/${name}`);
      assert.deepEqual(folder.added(), ["project/seal.hcl", "project/values.yaml"]);
    });

  it("makes Git ignore the backup even if a .gitignore existed before init", () => {
    const folder = new GitFolder();
    folder.put("project/.gitignore");
    run(folder, "init");
    folder.commit();
    folder.put("project/openbao-backup.tar.gz");
    assert.deepEqual(folder.added(), []);
  });

  it("lets Git add the Helm values that the user must keep", () => {
    const folder = new GitFolder();
    folder.put("project/.gitignore");
    run(folder, "init");
    folder.commit();
    folder.put("project/openbao-raft-values.yaml", "server: { ha: { enabled: true } }");
    assert.deepEqual(folder.added(), ["project/openbao-raft-values.yaml"]);
  });

  it("warns if Git already tracks the key file", () => {
    const folder = project();
    folder.put("project/init.txt");
    folder.commit();
    assert.match(run(folder, "status", "prod"), /Git tracks ".*init\.txt"/);
  });

  it("writes nothing into the folder of another Pulumi program", () => {
    const folder = new GitFolder();
    folder.put("project/Pulumi.prod.yaml", "config: { 'other:key': a }");
    folder.put("project/a.snap");
    run(folder, "status", "prod");
    assert.deepEqual(readdirSync(folder.at("project")), ["Pulumi.prod.yaml", "a.snap"]);
  });
});
