import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, statSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { textAt, textsAt } from "../../../components/cluster/fields";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import type { OpenBao } from "../../../components/openbao/openBaoClient";
import {
  health,
  openBaoInPod,
  sealStatus,
  sealStatusIfUp,
  unseal,
} from "../../../components/openbao/openBaoStatus";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel";
import { until } from "../../../components/run/until";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack";
import { cacheDir } from "../../../rehearsal/tools/cache";
import { toolPath } from "../../../rehearsal/tools/tools";
import { commandsOf } from "../../support/newUser/documentedCommands";

/** Not the rehearsal's, so that this test can run beside one. */
const NS = `backups-${process.pid}`;
const POD = "openbao-0";
/** With OPENBAO_CHART=FOLDER the official chart. */
const CHART = process.env["OPENBAO_CHART"] ?? join(PROJECT_ROOT, "rehearsal/standins/chart/openbao");
const VALUES = [
  `server.image.tag=${OPENBAO_VERSION}`,
  "injector.enabled=false",
  "server.authDelegator.enabled=false",
  "server.dataStorage.size=1Gi",
  "server.readinessProbe.timeoutSeconds=25",
];
const ON_RAFT = ["enabled=true", "replicas=1", "raft.enabled=true", "raft.setNodeId=true"].map(
  (one) => `server.ha.${one}`,
);
/** Namespace and name of each secret; one name is longer than a tar's header takes. */
const SECRETS = [
  ["", "db"],
  ["", `grüße/${"x".repeat(150)}`],
  ["team/", "db"],
] as const;

describe("backups that outlive the volume (hazards F28, F38)", () => {
  let kube: KubeClient;
  let bao: OpenBao;
  let stack: PulumiStack;
  let [key, token, output] = ["", "", ""];

  const run = (program: string, ...words: string[]) => {
    const env = { ...process.env, NS, POD };
    return promisify(execFile)(program, words, { cwd: stack.workspace, env, timeout: 600_000 });
  };
  const kubectl = (...words: string[]) => run(toolPath("kubectl"), "-n", NS, ...words);
  const call = async (method: string, path: string, body?: object, namespace = "") => {
    const reply = await bao.request(method, `/v1/${encodeURI(path)}`, {
      token,
      namespace,
      ...(body && { body }),
    });
    assert.ok(reply.status < 300, `${path}: ${reply.status}`);
    return reply.body;
  };
  const answers = (initialized: boolean) =>
    until(`${POD} to answer`, 300, async () => {
      const status = await sealStatusIfUp(bao);
      return status?.initialized === initialized && status.sealed
        ? { value: true }
        : { seen: JSON.stringify(status) };
    });
  const serves = () =>
    until(`${POD} to serve`, 120, async () =>
      (await health(bao)) === 200 ? { value: true } : { seen: "not yet" },
    );
  const open = async () => {
    await answers(true);
    await unseal(bao, key);
    await serves();
  };
  const install = async (...values: string[]) => {
    await run(
      toolPath("helm"),
      "install",
      "openbao",
      CHART,
      "-n",
      NS,
      "--set",
      [...VALUES, ...values].join(","),
    );
    await answers(false);
  };
  const loseVolume = async () => {
    await run(toolPath("helm"), "uninstall", "openbao", "-n", NS);
    await kubectl("delete", "pod", "--all", "--grace-period=1");
    await kubectl("delete", "pvc", "--all");
  };
  const assertContent = async () => {
    for (const [namespace, name] of SECRETS)
      assert.equal(
        textAt(await call("GET", `kv/${name}`, undefined, namespace), "data", "is"),
        namespace + name,
      );
  };

  before(async () => {
    await up(console.log);
    process.env["KUBECONFIG"] = kubeconfigPath();
    process.env["PATH"] = [dirname(toolPath("kubectl")), dirname(toolPath("helm")), process.env["PATH"]].join(
      delimiter,
    );
    kube = kubeClient(loadKubeConfig());
    bao = openBaoInPod(kube, { namespace: NS, release: "openbao" }, POD);
    const runDir = cacheDir("runs", NS);
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    const config = {
      namespace: NS,
      delivery: "helm",
      replicas: 1,
      backup: { file: "openbao-backup.tar.gz", snapshotFile: "openbao-backup.snap" },
      waivers: [
        {
          check: "reclaim-policy",
          reason: "the test loses the volume",
          expires: new Date(Date.now() + 2 * 86_400_000).toISOString().slice(0, 10),
        },
      ],
    };
    stack = new PulumiStack({ runDir, kubeconfig: kubeconfigPath(), config, log: console.log });
    await kube.create("/api/v1/namespaces", {
      metadata: { name: NS, labels: { [REHEARSAL_LABEL]: "true" } },
    });
    await install();
    const made = await call("PUT", "sys/init", { secret_shares: 1, secret_threshold: 1 });
    [key = "", token = ""] = [textsAt(made, "keys_base64")[0], textAt(made, "root_token")];
    const secret = {
      metadata: { name: "openbao-unseal" },
      stringData: { "unseal-key": key, "root-token": token },
    };
    await kube.create(`/api/v1/namespaces/${NS}/secrets`, secret);
    await open();
    await call("POST", "sys/namespaces/team", {});
    await call("POST", "sys/auth/people", { type: "ldap" });
    for (const namespace of ["", "team/"]) await call("POST", "sys/mounts/kv", { type: "kv" }, namespace);
    for (const [namespace, name] of SECRETS)
      await call("POST", `kv/${name}`, { is: namespace + name }, namespace);
    await stack.select("land");
    const moved = await stack.up();
    output = moved.output;
    assert.equal(moved.code, 0, output.slice(-6000));
  });

  after(async () => {
    bao.close();
    await kubectl("delete", "statefulset,pod", "--all", "--grace-period=1");
    await kubectl("delete", "namespace", NS, "--wait=false");
  });

  it("are two files of mode 0600, and no draft beside them", () => {
    const files = readdirSync(stack.workspace).filter((name) => name.startsWith("openbao-backup"));
    assert.deepEqual(
      files.map((name) => [name, statSync(join(stack.workspace, name)).mode & 0o777]),
      [
        ["openbao-backup.snap", 0o600],
        ["openbao-backup.tar.gz", 0o600],
      ],
    );
  });

  it("ends stage land without a Job, with the volume's reclaim policy and the page about 2.7", async () => {
    assert.deepEqual(await kube.list(`/apis/batch/v1/namespaces/${NS}/jobs`), []);
    const summary = output.slice(output.lastIndexOf("Diagnostics:"));
    assert.match(summary, /reclaim policy Delete[^]*patch pv /);
    assert.match(summary, /2\.7, read .*#upgrade-openbao/);
  });

  it("takes a newer snapshot by the command, after stage land, and keeps the earlier one", async () => {
    // The move has replaced the pod, and with it the connection.
    await serves();
    await call("POST", "kv/late", { is: "on Raft" });
    const { stdout } = await run(
      process.execPath,
      join(PROJECT_ROOT, "package/cli.cjs"),
      "snapshot",
      "dev",
      "openbao-backup.snap",
    );
    console.log(stdout);
    assert.match(stdout, /"openbao-backup\.snap" is verified/);
    assert.equal(readdirSync(stack.workspace).filter((name) => name.includes(".snap.before-")).length, 1);
  });

  it("give a server back from the backup file, on a new volume, as docs/backups.md says", async () => {
    const commands = commandsOf("backups.md", "Restore a server from the backup file");
    await loseVolume();
    await install();
    await run("sh", "-c", commands);
    await open();
    assert.equal((await sealStatus(bao)).storageType, "file");
    await assertContent();
    await assert.rejects(run("sh", "-c", commands), /exit code 1/);
  });

  it("give a server back from the snapshot, on a new volume, as docs/day-after.md says", async () => {
    await loseVolume();
    await install(...ON_RAFT);
    await run("sh", "-c", commandsOf("day-after.md", "Onto empty volumes"));
    await open();
    await assertContent();
    assert.equal(textAt(await call("GET", "kv/late"), "data", "is"), "on Raft");
  });
});
