// A user who is not root rehearses with `--like prod`, from the installed package, and opens production's gate.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { readJournal } from "../../../components/cluster/journal.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { VERBOSE } from "../../../components/gate/report.ts";
import { filesWith, encodingsOf, textsWith } from "../../../rehearsal/claims/leaks/leakScan.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { SAME_CLUSTER } from "../../../rehearsal/like/likeness.ts";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { listIfKnown } from "../../../rehearsal/objects/requests.ts";
import type { RunReport } from "../../../rehearsal/report/runReport.ts";
import { SOURCE_NAMESPACES } from "../../../rehearsal/source/install.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { clientBinaries, ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { laptopUser, type User } from "../../support/newUser/laptopUser.ts";
import {
  fluxProduction,
  removeProduction,
  type ProductionServer,
} from "../../support/onCluster/productionServer.ts";
import { LIGHT_LOAD } from "../../../rehearsal/load/clientLoad.ts";
import { assertEveryClaimHolds } from "../../support/onCluster/rehearsedRun.ts";
import { recordsOf } from "../../../components/cluster/stepRecords.ts";

const COLLECTIONS = [
  ...["secrets", "configmaps", "pods", "services", "events"].map((plural) => ["/api/v1", plural]),
  ["/apis/apps/v1", "statefulsets"],
  ["/apis/networking.k8s.io/v1", "ingresses"],
  ["/apis/helm.toolkit.fluxcd.io/v2", "helmreleases"],
];

/** Every such object of these namespaces as text, with Helm's records unpacked. */
async function objectsIn(kube: KubeClient, namespaces: readonly string[]) {
  const paths = namespaces.flatMap((name) =>
    COLLECTIONS.map(([group, plural]) => `${group}/namespaces/${name}/${plural}`),
  );
  const objects = (await Promise.all(paths.map((path) => listIfKnown(kube, path)))).flat();
  return objects.map((object) => {
    const { type, data } = object as { type?: string; data: { release: string } };
    const record = type === "helm.sh/release.v1" ? gunzipSync(Buffer.from(atob(data.release), "base64")) : "";
    return { where: object.metadata?.name ?? "", text: JSON.stringify(object) + record.toString() };
  });
}

export function likeProduction(): void {
  const namespace = `like-${randomBytes(4).toString("hex")}`;
  let kube: KubeClient | undefined;
  let server: ProductionServer;
  let user: User;
  let runDir: string;

  const run = ({ project, env, uid, gid }: User, command: string, ...args: string[]) =>
    new Promise<{ code: number | null; output: string }>((resolve, reject) => {
      const child = spawn(command, args, {
        cwd: project,
        env,
        uid,
        gid,
        stdio: ["ignore", "pipe", "pipe"],
      });
      let output = "";
      for (const stream of [child.stdout, child.stderr])
        stream.setEncoding("utf8").on("data", (text: string) => {
          output += text;
          if (command === "node") process.stdout.write(text);
        });
      child.on("error", reject).on("close", (code) => resolve({ code, output }));
    });
  const cli = (who: User, ...words: string[]) =>
    run(who, "node", join(who.program, "package/cli.cjs"), ...words);
  const rehearse = (more: NodeJS.ProcessEnv) =>
    cli({ ...user, env: { ...user.env, ...more } }, "rehearse", "--like", "prod", "--context", "rehearsal");
  const pulumi = (...words: string[]) =>
    run(user, "pulumi", ...words, "--stack", "prod", "--non-interactive", "--color", "never");
  const preview = async () => (await pulumi("preview")).output;

  before(async function () {
    if (executablesOnPath("micromamba").length === 0) return this.skip();
    await ensureTools(console.log, clientBinaries);
    await up(console.log, [{ version: OPENBAO_VERSION, ubi: true }]);
    process.env["KUBECONFIG"] = kubeconfigPath();
    process.env["PATH"] = [dirname(toolPath("helm")), process.env["PATH"]].join(delimiter);
    kube = kubeClient(loadKubeConfig());
    server = await fluxProduction(kube, namespace);
    user = laptopUser(kube.config);
    const backend = { PULUMI_BACKEND_URL: `file://${user.project}`, PULUMI_CONFIG_PASSPHRASE: "example" };
    user = { ...user, env: { ...user.env, ...backend, PULUMI_SKIP_UPDATE_CHECK: "true", [VERBOSE]: "1" } };
    // The plugin of @pulumi/command cannot be downloaded here, so the laptop uses the rehearsal's stand-in.
    user.env["PULUMI_HOME"] ??= `${user.env["HOME"]}/.cache/openbao-raft-migration/pulumi-home`;
    assert.equal((await cli(user, "init", "--namespace", namespace)).code, 0);
    assert.equal((await pulumi("config", "set", "replicas", "1")).code, 0);
  });
  after(async () => kube && (await removeProduction(kube, namespace)));

  it("is the one command that the gate and status print", async () => {
    assert.match(
      await preview(),
      /- rehearsal-evidence: there is no rehearsal\.prod\.evidence\.json[^]*rehearse (-- )?--like prod/,
    );
    assert.match(
      (await cli(user, "status", "prod")).output,
      /^ {2}npx openbao-raft-migration rehearse --like prod$/m,
    );
  });

  it("refuses production's own cluster", async () => {
    const { code, output } = await rehearse({});
    assert.equal(code, 1);
    assert.match(output, /the rehearsal would run on the cluster of stack prod itself/);
  });

  it("passes with no file edited and no share typed, and lists what it has not rehearsed", async () => {
    const { code, output } = await rehearse({ [SAME_CLUSTER]: "1", [LIGHT_LOAD]: "1" });
    runDir = /run folder: (.*)/.exec(output)?.[1] ?? "";
    assert.equal(code, 0);
    assert.match(output, /--delivery flux .*--replicas 1 --probe http --seal shamir:1\/1 --hook once/);
    const report = JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
    assertEveryClaimHolds(report);
    assert.ok(report.keys > 10 && report.keys < 100, `${report.keys} keys`);
    assert.match(readFileSync(join(runDir, "report.md"), "utf8"), /Not rehearsed[^]*DATABASE\\?_PASSWORD/);
  });

  it("has run every step of production, including both backups that init has configured", async () => {
    const journal = await readJournal(kube!, SOURCE_NAMESPACE);
    for (const step of ["backup-file", "snapshot-drill"] as const)
      assert.match(String(recordsOf(journal).step(step).result?.observed.sha256), /^[0-9a-f]{64}$/, step);
    const { like } = JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
    assert.deepEqual(
      like?.notRehearsed.filter((line) => line.startsWith("step ")),
      ["step cleanup-file-data of stage cleanup: only --cleanup rehearses that optional step"],
    );
  });

  it("satisfies production's gate", async () => {
    const shown = await preview();
    assert.match(shown, /PASS +rehearsal-evidence +every +run \S+ of rehearsal\.prod\.evidence\.json/);
    assert.doesNotMatch(shown, /FAIL +server-config/);
    assert.doesNotMatch((await cli(user, "status", "prod")).output, /rehearse/);
  });

  it("has no credential of production in its cluster, its folder, its report or the project's files", async () => {
    const secrets = server.secrets.flatMap(encodingsOf);
    assert.notDeepEqual(
      textsWith(secrets, await objectsIn(kube!, [namespace])),
      [],
      "the search finds them in production",
    );
    assert.deepEqual(textsWith(secrets, await objectsIn(kube!, SOURCE_NAMESPACES)), []);
    const files = ["values.yaml", "evidence.json"].map((name) =>
      join(user.project, `rehearsal.prod.${name}`),
    );
    assert.deepEqual(filesWith(secrets, [runDir, ...files]), []);
  });
}
