import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KindCluster, kindLacks } from "../../../rehearsal/scenarios/kind.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { waitFor } from "../../../rehearsal/cluster/waitFor.ts";

describe("the rehearsal's kind cluster, with fake kind and Docker commands,", () => {
  const before = { ...process.env };
  let dir: string;
  const program = (name: string, text: string) =>
    writeFileSync(join(dir, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const calls = () => readFileSync(join(dir, "kind.log"), "utf8").trim().split("\n");

  beforeEach(() => {
    dir = tempFolder("kind");
    Object.assign(process.env, { PATH: dir, XDG_CACHE_HOME: dir });
    program("docker", "exit 0");
    program("kind", '[ "$1" = get ] || echo "$*"');
  });
  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });

  it("is created and removed once, with its own name and its own kubeconfig", async () => {
    const cluster = new KindCluster(dir, () => undefined);
    await cluster.create();
    await Promise.all([cluster.remove(), cluster.remove()]);
    assert.deepEqual(
      calls().map((call) => call.split(" ")[0]),
      ["delete", "create", "delete"],
    );
    for (const call of calls())
      assert.ok(call.includes(` cluster --name openbao-raft-migration --kubeconfig ${dir}/kubeconfig`), call);
    assert.ok(existsSync(/--config (\S+)/.exec(calls()[1]!)![1]!));
  });

  it("is not removed by a run that never began to create it, because it may belong to another run", async () => {
    await new KindCluster(dir, () => undefined).remove();
    assert.equal(existsSync(join(dir, "kind.log")), false);
  });

  it("shows kind's own error if its creation fails, and the command to delete it if its removal fails", async () => {
    const lines: string[] = [];
    const cluster = new KindCluster(dir, (line) => lines.push(line));
    program("kind", '[ "$1" = delete ] || { echo "ERROR: no nodes"; exit 1; }; echo "ERROR: old"');
    await assert.rejects(
      cluster.create(),
      /could not create the cluster .*\n {2}ERROR: no nodes\nkind's whole output/,
    );
    program("kind", "exit 1");
    await cluster.remove();
    assert.match(lines.at(-1)!, /kind delete cluster --name openbao-raft-migration$/);
  });

  // The files in kindOutput are the output of kind 0.33.0 with Docker 20.10. Only host names and addresses are replaced.
  const recorded = (name: string) => join(import.meta.dirname, "kindOutput", `${name}.txt`);

  async function interrupt(create: string, seen: RegExp) {
    const lines: string[] = [];
    program(
      "kind",
      `PATH=/usr/bin:/bin; cd ${dir}
      case $1 in create) ${create}; sleep 60 ;; delete) echo deleted; : > nodes ;; get) cat nodes ;; esac`,
    );
    const cluster = new KindCluster(dir, (line) => lines.push(line));
    const stopped = assert.rejects(cluster.create());
    await waitFor("kind to start", 10, () => Promise.resolve(seen.test(calls().at(-1)!)), 10);
    const removed = cluster.remove();
    writeFileSync(join(dir, "interrupted"), "");
    await Promise.all([removed, stopped]);
    assert.equal(lines.at(-1), "the kind cluster is removed");
  }

  it("is removed only after Docker has created its nodes, if the run is interrupted before that", async () => {
    const docker = "until [ -f interrupted ]; do sleep 0.05; done; echo worker > nodes";
    await interrupt(`cat ${recorded("preparing-nodes")}; ${docker}; echo " ✓ Preparing nodes"`, /Preparing/);
    assert.deepEqual(calls().slice(-2), [" ✓ Preparing nodes", "deleted"]);
  });

  it("is removed without waiting for the pull of the node image, if the run is interrupted", () =>
    interrupt(`head -3 ${recorded("no-network")}`, /Ensuring node image/));

  it("is not reported as removed while kind still lists a node", async () => {
    const lines: string[] = [];
    const cluster = new KindCluster(dir, (line) => lines.push(line));
    await cluster.create();
    program("kind", "echo openbao-raft-migration-worker");
    await cluster.remove();
    assert.match(lines.at(-1)!, /could not remove its cluster/);
  });

  it("fails with Docker's reason if the node image cannot be pulled", async () => {
    program("kind", `[ "$1" != create ] || { /bin/cat ${recorded("no-network")}; exit 1; }`);
    const cluster = new KindCluster(dir, () => undefined);
    await assert.rejects(
      cluster.create(),
      /:\n {2}ERROR: .*\n.*network is unreachable\nDocker could not pull/,
    );
    await cluster.remove();
  });

  for (const [keep, answer, isKept] of [
    [false, "y", true],
    [false, "", false],
    [false, undefined, false],
    [true, "n", true],
  ] as const)
    it(`is ${isKept ? "kept" : "removed"} after a failure, ${keep ? "with --keep" : `if the user, asked whether to keep it, ${answer === undefined ? "does not answer" : answer === "" ? "only presses Enter" : `answers "${answer}"`}`}`, async () => {
      const lines: string[] = [];
      const cluster = new KindCluster(dir, (line) => lines.push(line), keep);
      await cluster.create();
      await cluster.offerToKeep(() => Promise.resolve(answer));
      await cluster.remove();
      assert.equal(calls().length, isKept ? 2 : 3);
      assert.equal(lines.join().includes(`kubectl --kubeconfig ${dir}/kubeconfig get pods`), isKept);
      assert.equal(lines.join().includes("add --keep"), answer === undefined);
    });

  it("is described with kind's version", () => {
    program("kind", "echo kind v0.33.0 go1.26.0 linux/amd64");
    assert.equal(new KindCluster(dir, () => undefined).description(), "kind v0.33.0");
  });

  it("has a check of the prerequisites that reports Docker's permission error, even if Docker prints it on standard output", () => {
    program("docker", 'echo Server:; echo "ERROR: permission denied while trying to connect"; exit 1');
    assert.match(kindLacks()[0]!.what, /permission/);
  });

  it("has a check of the prerequisites that reports both a stopped Docker and a missing kind, each with a command that fixes it", () => {
    assert.deepEqual(kindLacks(), []);
    program("docker", "echo Cannot connect to the Docker daemon >&2; exit 1");
    rmSync(join(dir, "kind"));
    const lacks = kindLacks();
    assert.match(lacks.map(({ what }) => what).join("\n"), /"docker info" failed: Cannot connect.*\nkind,/);
    assert.ok(lacks.every(({ command }) => command !== undefined));
  });
});
