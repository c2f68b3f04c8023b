// Continues the journey of the manual after stage land. The server loses all its volumes twice, and comes back from
// each of the two backups with the commands of the manual.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { commandsOf } from "../../support/newUser/documentedCommands.ts";

/** The namespace and name of each secret. One name is too long for the header of a tar archive. */
const SECRETS = [
  ["", "db"],
  ["", `grüße/${"x".repeat(150)}`],
  ["team", "db"],
] as const;

/** These shell commands give the source server content that is hard to back up. */
export const WRITE_BACKUP_CONTENT = [
  "bao namespace create team",
  "bao auth enable -path=people ldap",
  ...["", "team"].map((namespace) => `BAO_NAMESPACE=${namespace} bao secrets enable kv`),
  ...SECRETS.map(
    ([namespace, name]) => `BAO_NAMESPACE=${namespace} bao write kv/${name} is=${namespace}${name}`,
  ),
].join("; ");

const ON_RAFT = ["enabled=true", "replicas=1", "raft.enabled=true", "raft.setNodeId=true"].map(
  (one) => `server.ha.${one}`,
);

interface Landed {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  /** What the terminal has shown. */
  readonly shown: string;
  readonly install: (...values: string[]) => Promise<void>;
  readonly unsealFirstServer: () => Promise<void>;
  /** Runs shell commands in the first server's pod, with the root token. */
  readonly asRoot: (script: string) => string;
}

export function backupTests(landed: () => Landed): void {
  const run = (program: string, ...words: string[]) =>
    execFileSync(program, words, {
      cwd: landed().project,
      env: { ...landed().env, NS: "secrets", POD: "bao-openbao-0", SNAPSHOT: "openbao-backup.snap" },
      encoding: "utf8",
      stdio: "pipe",
      timeout: 600_000,
    });
  const kubectl = (...words: string[]) => run("kubectl", "-n", "secrets", ...words);
  const backups = () => readdirSync(landed().project).filter((name) => name.startsWith("openbao-backup"));

  function loseVolumes(): void {
    run("helm", "uninstall", "bao", "-n", "secrets");
    kubectl("delete", "pod", "--all", "--grace-period=1");
    for (const volume of kubectl("get", "pvc", "-o", "jsonpath={.items[*].spec.volumeName}").split(" "))
      kubectl("patch", "pv", volume, "-p", '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}');
    kubectl("delete", "pvc", "--all");
  }

  function assertContent(): void {
    for (const [namespace, name] of SECRETS)
      assert.equal(
        landed().asRoot(`BAO_NAMESPACE=${namespace} bao read -field=is kv/${name}`),
        namespace + name,
      );
  }

  it("leaves two backups with mode 0600, and no temporary file beside them (hazards F28, F38)", () => {
    assert.deepEqual(
      backups().map((name) => [name, statSync(join(landed().project, name)).mode & 0o777]),
      [
        ["openbao-backup.snap", 0o600],
        ["openbao-backup.tar.gz", 0o600],
      ],
    );
  });

  it("leaves no Job after stage land, and tells the user about the reclaim policy and the upgrade to 2.7", () => {
    assert.equal(kubectl("get", "jobs", "-o", "name"), "");
    assert.match(landed().shown, /reclaim\s+policy\s+Delete[^]*patch pv /);
    assert.match(landed().shown, /Upgrade\s+OpenBao\s+from\s+\S+\s+to\s+2\.7/);
  });

  it("takes a newer snapshot with the snapshot command, and keeps the earlier one", () => {
    landed().asRoot("bao write kv/late is=on-raft");
    const shown = run("npx", "openbao-raft-migration", "snapshot", "prod", "openbao-backup.snap");
    assert.match(shown, /"openbao-backup\.snap" is verified/);
    assert.equal(backups().filter((name) => name.includes(".snap.before-")).length, 1);
  });

  it("restores a server from the backup file onto a new volume, as docs/backups.md describes", async () => {
    const commands = commandsOf("backups.md", "Restore a server from the backup file");
    loseVolumes();
    await landed().install();
    run("sh", "-c", commands);
    await landed().unsealFirstServer();
    assert.match(landed().asRoot("bao status"), /^Storage Type +file$/m);
    assertContent();
    assert.throws(() => run("sh", "-c", commands), /exit code 1/);
  });

  it("restores a server from the snapshot onto a new volume, as docs/day-after.md describes", async () => {
    loseVolumes();
    await landed().install(...ON_RAFT);
    run("sh", "-c", commandsOf("day-after.md", "Onto empty volumes"));
    await landed().unsealFirstServer();
    assertContent();
    assert.equal(landed().asRoot("bao read -field=is kv/late"), "on-raft");
  });
}
