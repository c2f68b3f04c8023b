// A new user migrates the typical installation at a terminal, without root or Docker, and with the package installed.
// Each test continues where the one before it ended. Set TYPICAL_LOG=FILE to save what the terminal showed.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { at, textAt } from "../../../components/cluster/fields.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import {
  isSynced,
  refresh,
  SERVER_APPLICATION,
  SYNC_POLICY,
} from "../../../rehearsal/argoCd/applications.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { atTerminal, type TerminalRun } from "../../support/newUser/atTerminal.ts";
import { laptopUser, type User } from "../../support/newUser/laptopUser.ts";
import { ENTRIES } from "../../support/onCluster/productionServer.ts";
import { PASSWORD, TypicalInstallation } from "../../support/newUser/typicalInstallation.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";

const MAX_ROWS = 200;
const hasMicromamba = executablesOnPath("micromamba").length > 0;

export function typicalInstallation(): void {
  const namespace = `lab-${randomBytes(2).toString("hex")}`;
  const runs: TerminalRun[] = [];
  let kube: KubeClient;
  let lab: TypicalInstallation;
  let user: User;

  const shell = (input: string): string =>
    execFileSync("sh", ["-e"], { ...user, cwd: user.project, input, encoding: "utf8", stdio: "pipe" });

  /** Runs a command, which must ask exactly these questions. Any other question gets Ctrl-C. */
  async function type(words: string, exitCode: number, dialogue: [RegExp, string][]): Promise<string> {
    const answer = (line: string): string | undefined => {
      if (dialogue[0]?.[0].test(line) === true) return dialogue.shift()![1];
      return /(?:\):|\]|yes:) $/.test(line) ? "\x03" : undefined;
    };
    const run = await atTerminal(`npx openbao-raft-migration ${words}`, {
      ...user,
      cwd: user.project,
      answer,
    });
    runs.push(run);
    if (process.env["TYPICAL_LOG"]) appendFileSync(process.env["TYPICAL_LOG"], `$ ${words}\n${run.text}`);
    assert.deepEqual([run.code, dialogue], [exitCode, []], run.text);
    return run.text;
  }

  async function request(method: "GET" | "PUT", path: string, body?: object): Promise<unknown> {
    const bao = openBaoInPod(kube, lab.server, "openbao-0");
    const options = { token: lab.keys.rootToken, ...(body && { body }) };
    return (await bao.request(method, `/v1/${path}`, options).finally(() => bao.close())).body;
  }

  async function dataVolume(): Promise<KubeObject> {
    const claim = await kube.get(`/api/v1/namespaces/${namespace}/persistentvolumeclaims/data-openbao-0`);
    return kube.get(`/api/v1/persistentvolumes/${textAt(claim, "spec", "volumeName")}`);
  }

  async function routedService(): Promise<string | undefined> {
    const route = await kube.get(
      `/apis/gateway.networking.k8s.io/v1/namespaces/${namespace}/httproutes/openbao`,
    );
    return textAt(route, "spec", "rules", 0, "backendRefs", 0, "name");
  }

  before(async () => {
    process.env["KUBECONFIG"] = kubeconfigPath();
    kube = kubeClient(loadKubeConfig());
    user = laptopUser(kube.config, "migrates");
    lab = new TypicalInstallation(kube, namespace);
    await lab.install();
    if (hasMicromamba) assert.equal(lab.obstacle, undefined);
    const keyFile = join(user.env["HOME"]!, "keys.txt");
    const shares = lab.keys.shares.slice(2).map((share, index) => `Unseal Key ${index + 3}: ${share}\n`);
    writeFileSync(keyFile, `${shares.join("")}\nInitial Root Token: ${lab.keys.rootToken}\n`, {
      mode: 0o600,
    });
    chownSync(keyFile, user.uid!, user.gid!);
    shell(`git config --global safe.directory '*'
      git config --global user.name Operator
      git config --global user.email operator@rehearsal.example
      git clone --quiet 'file://${lab.bare}' ~/platform`);
  });

  after(() => lab?.remove());

  it("is set up by init, which changes nothing in the cluster", async () => {
    const shown = await type(`init --namespace ${namespace}`, 0, [
      [/^Path of that file .*: $/, "~/keys.txt"],
      [/^Its folder .*: $/, "~/platform"],
      [/^Migrate to one node\? .*\] $/, "y"],
      [/^New passphrase .*: $/, ""],
    ]);
    assert.match(shown, /npx openbao-raft-migration stage prod verify\n$/);
    assert.equal(textAt(await dataVolume(), "spec", "persistentVolumeReclaimPolicy"), "Delete");
    for (const kind of ["configmaps", "secrets", "pods"]) {
      const objects = await kube.list(`/api/v1/namespaces/${namespace}/${kind}`);
      assert.doesNotMatch(JSON.stringify(objects), /openbao-raft/);
    }
  });

  it("reaches stage verify with one command, and with questions in place of refusals", async () => {
    assert.equal(await routedService(), "openbao");
    const shown = await type("stage prod verify", 0, [
      [/reclaim policy to Retain now\? .*\] $/, "y"],
      [/only the trial on a copy\? .*\] $/, "y"],
      [/^Run stages network to verify .* yes: $/, "yes"],
      [/^Stop the server .* yes: $/, "yes"],
    ]);
    assert.match(shown, /ok {2}Copying the data to Raft [^]*storage entries: 0 lost/);
    assert.equal(textAt(await dataVolume(), "spec", "persistentVolumeReclaimPolicy"), "Retain");
    assert.equal(await routedService(), "openbao-active");
    await request("PUT", `shop/db-${ENTRIES}`, { password: PASSWORD });
  });

  it("lands after the push and the merge that the first run asks for", async () => {
    const shown = await type("stage prod land", 1, [[/yes: $/, "yes"]]);
    const [push, branch] = /^ +git .* push origin (\S+)$/m.exec(shown) ?? assert.fail(shown);
    shell(`${push}\ngit -C ~/platform push origin ${branch}:main`);
    assert.match(await type("stage prod land", 0, [[/yes: $/, "yes"]]), /land ok/);
  });

  it("ends on Raft with every secret, and with Argo CD as it was", async () => {
    assert.equal(at(await request("GET", "sys/seal-status"), "storage_type"), "raft");
    for (let n = 0; n <= ENTRIES; n++)
      assert.equal(at(await request("GET", `shop/db-${n}`), "data", "password"), PASSWORD);
    const application = await refresh(kube, SERVER_APPLICATION, lab.argoNamespace);
    assert.deepEqual([isSynced(application), at(application, "spec", "syncPolicy")], [true, SYNC_POLICY]);
  });

  it("turns the cache off, although the store has no transit mount yet", async () => {
    assert.equal(at(await request("GET", "sys/config/state/sanitized"), "data", "disable_cache"), true);
  });

  it(`has shown at most ${MAX_ROWS} lines, with no refusal, secret, step id, or command of Pulumi or kubectl`, () => {
    const shown = runs.map(({ text }) => text).join("");
    assert.doesNotMatch(shown, /Stopped|FAILED|refused|REFUSED|^ +(?:\w+=\S+ )?(?:pulumi|kubectl) /m);
    assert.doesNotMatch(shown, /\b(?:carry|flip|land-git|unseal-0|zero-drift)\b/);
    assert.ok([...lab.keys.shares, lab.keys.rootToken, PASSWORD].every((secret) => !shown.includes(secret)));
    const rows = runs.reduce((sum, run) => sum + run.rows, 0);
    console.log(`The four commands filled ${rows} rows of 80 columns.`);
    assert.ok(rows <= MAX_ROWS, shown);
  });
}
