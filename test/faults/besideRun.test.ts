import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { keyBackupName, putBack } from "../../components/openbao/keys/keySecretWriter";
import { formatReport, STOPPED } from "../../components/gate/report";
import { jobView } from "../../components/gate/read/workloads/readJobs";
import { readScripts } from "../../components/gate/read/workloads/readScripts";
import { initialises } from "../../components/gate/read/workloads/scriptActions";
import { at } from "../../components/cluster/fields";
import { INIT_JOB, removeInitJob, startInitJob } from "./inject/initJob";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import { doAsTold, toldCommand, InitJobBeside } from "./initJobBeside";
import { breakRun } from "./breakRun";
import { parseFault } from "./fault";
import { SecondRun, sleepingRun, WokenRun } from "./secondRun";
import { FakeKube } from "../support/fakes/fakeKube";
import { tempFolder } from "../support/tempFolder";
import { removeEmptyStoreRemedy } from "../../components/server/emptyStore";
import { PLACE } from "../support/printed";
import { remedyText } from "../../components/config/remedy";
import { commandLine } from "../../components/config/commands";

const NS = "/api/v1/namespaces/openbao";
/** As the program prints them. */
const WIPE = /kubectl.*node-id/.exec(
  remedyText(removeEmptyStoreRemedy({ input: { release: "openbao" } } as never), PLACE),
)![0];
const KEYS = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
const PUT_BACK = commandLine(putBack(KEYS, keyBackupName(KEYS)), PLACE);
const ended = (code: number, output = ""): PulumiRun => ({ code, seconds: 1, output });

/** While a run goes on, Pulumi shows only the first line of the gate's report. */
const SHOWN_AT_ONCE = formatReport({
  stage: "land",
  observed: "none",
  diagnosis: { state: "available", served: true, cause: "", evidence: [], remedy: [] },
  takenAt: "",
  tookMs: 1,
  seal: [],
  rows: [],
  config: [],
  waivers: [],
}).split("\n")[0]!;

describe("a second run beside the first (F8, F9)", () => {
  const children: ChildProcess[] = [];
  afterEach(async () => {
    for (const child of children.splice(0)) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      child.kill("SIGKILL");
      await once(child, "close");
    }
  });

  /** A run that ends with `run`, or with its process where there is none. */
  function stackOf(run?: PulumiRun) {
    const startUp = () => {
      const child = spawn(process.execPath, ["-e", run === undefined ? "setInterval(() => 0, 1000)" : ""]);
      children.push(child);
      return { child, done: once(child, "close").then(() => run ?? ended(-1)) };
    };
    return { startUp };
  }
  const outcome = async (run: PulumiRun) => {
    const second = new SecondRun(stackOf(run));
    await second.tick(true);
    await second.settle();
  };

  it("may end well, or say who is at work, by the gate or by the Lease", async () => {
    for (const run of [
      ended(0),
      ended(255, "- no-other-run: ci@runner#1a/77-123, renewed 2026-01-01"),
      ended(255, 'another run is in progress: ci@runner#1a/77-123 renewed the Lease "x"'),
      ended(255, 'this run (me@here/1-2) lost the Lease "openbao-raft-migration" to ci@runner/77-123'),
    ])
      await outcome(run);
    await assert.rejects(outcome(ended(255, "exit status 1")), /the second of the two: .*no line says/);
  });

  it("begins once, and only when the first has come to the call", async () => {
    const second = new SecondRun(stackOf(ended(0)));
    await second.tick(false);
    assert.equal(second.broken, false);
    await second.tick(true);
    await second.tick(true);
    assert.deepEqual([second.broken, children.length], [true, 1]);
  });

  it("is ended when it hangs, and with a campaign that breaks off", async () => {
    const hanging = new SecondRun(stackOf(), 0.05);
    await hanging.tick(true);
    await assert.rejects(hanging.settle(), /the second run: the run hung for 0.05 s/);
    const left = new SecondRun(stackOf());
    await left.tick(true);
    await left.heal();
    assert.deepEqual(
      children.map(({ signalCode }) => signalCode),
      ["SIGKILL", "SIGKILL"],
    );
  });

  it("sleeps once its gate has judged, and goes on when the first has come to the call (F9)", async () => {
    const said = `console.log(${JSON.stringify(SHOWN_AT_ONCE)}); setTimeout(() => process.exit(7), 300)`;
    const child = spawn(process.execPath, ["-e", said]);
    children.push(child);
    const done = once(child, "close").then(([code]) => ended(code === 7 ? 0 : 1));
    const second = await sleepingRun({ startUp: () => ({ child, done }) });
    await new Promise((resolve) => setTimeout(resolve, 500));
    assert.deepEqual([second.broken, child.exitCode], [false, null]);
    await second.settle();
    await second.tick(true);
    assert.equal(second.broken, true);
    await second.settle();
    assert.equal(child.exitCode, 7);
  });

  it("proves nothing when its gate did not judge, or stopped it (F9)", async () => {
    await assert.rejects(sleepingRun(stackOf(ended(1))), /the gate of the second run did not judge/);
    const stopped = ended(1, STOPPED);
    const second = new WokenRun(stackOf(stopped));
    const asleep = second.fallAsleep();
    children.at(-1)!.stdout!.emit("data", Buffer.from(SHOWN_AT_ONCE));
    await asleep;
    await second.tick(true);
    await assert.rejects(second.settle(), /the Lease was not put to the test/);
  });

  it("comes from another folder, while the first goes on", async () => {
    const runDir = tempFolder("beside");
    const folders: string[] = [];
    const first = (env: Record<string, string>) => {
      writeFileSync(Object.values(env)[0]!, "carry 1 POST /x\n");
      return { child: undefined, done: new Promise((end) => setTimeout(end, 200, ended(0))) };
    };
    const twin = (folder: string) => {
      folders.push(folder);
      return Promise.resolve(stackOf(ended(0)));
    };
    const stack = { startUp: first, twin } as unknown as PulumiStack;
    const breaker = { stack, runDir, kube: new FakeKube(), proxy: undefined as never };
    const { reached } = await breakRun(breaker, parseFault("world:second-run:carry:1"));
    assert.deepEqual([reached, folders, children.length], [true, [join(runDir, "second")], 1]);
  });
});

describe("a vault-config style Job beside a run (F57)", () => {
  /** A cluster in which the Job ends with that word as soon as it is made. */
  function clusterOf(said: string): FakeKube {
    const kube = new FakeKube();
    return kube.onWrite(({ verb, path }) => {
      if (verb !== "create" || !path.endsWith("/jobs")) return;
      const terminated = { message: said };
      kube.put(`${NS}/pods/${INIT_JOB}-x`, {
        metadata: { labels: { "job-name": INIT_JOB } },
        status: { phase: "Succeeded", containerStatuses: [{ state: { terminated } }] },
      });
    });
  }

  /** What is entered, and how often the run is started again, when the runs end as given. */
  async function beside(said: string, ...runs: PulumiRun[]) {
    const entered: string[] = [];
    const obey = (_: unknown, output: string) =>
      Promise.resolve(toldCommand(output) !== undefined && entered.push(output) > 0);
    const kube = clusterOf(said);
    const job = new InitJobBeside(kube, { up: () => Promise.resolve(runs.shift()!) }, obey);
    const run = spawn("sleep", ["60"]);
    try {
      for (let look = 0; look < 2; look++) await job.tick(true, run);
    } finally {
      run.kill("SIGKILL");
    }
    await job.settle(runs.shift()!);
    await job.heal();
    return { entered, left: runs.length, kube };
  }

  it("is one that the gate stops a run for", async () => {
    const kube = new FakeKube();
    await startInitJob(kube);
    const job = kube.peek(`/apis/batch/v1/namespaces/openbao/jobs/${INIT_JOB}`);
    const { active, ours } = jobView(job);
    const scripts = await readScripts(at(job, "spec", "template", "spec"), () => Promise.resolve({}));
    assert.deepEqual([scripts.some(initialises), active, ours], [true, true, false]);
  });

  it("is taken away with all that was made for it, also by the next campaign", async () => {
    const kube = new FakeKube();
    await startInitJob(kube);
    const made = kube.writes.length;
    await removeInitJob(kube);
    await removeInitJob(kube);
    assert.equal(made, 5);
    for (const { path } of kube.writes.slice(0, made)) assert.deepEqual(await kube.list(path), [], path);
  });

  it("tries while the run sleeps, which then wakes", async () => {
    const deeds: string[] = [];
    const kill = process.kill.bind(process);
    process.kill = (_pid, signal) => {
      deeds.push(String(signal));
      return true;
    };
    try {
      const kube = clusterOf("refused").onWrite(
        ({ path }) => void (path.endsWith("/jobs") && deeds.push("Job")),
      );
      const job = new InitJobBeside(kube, { up: () => Promise.resolve(ended(0)) });
      await job.tick(true, { pid: process.pid } as ChildProcess);
    } finally {
      process.kill = kill;
    }
    // The children of this process, if it has any, get the same.
    assert.deepEqual([...new Set(deeds)], ["SIGSTOP", "Job", "SIGCONT"]);
  });

  it("changes nothing where it came too late", async () => {
    const { entered, left } = await beside("found-initialised", ended(0));
    assert.deepEqual([entered, left], [[], 0]);
  });

  it("is followed by a person who does what each refusal says, until a run ends well", async () => {
    const refusals = [ended(1, `${WIPE}, and delete the pod [F57]`), ended(1, `${PUT_BACK}.`)];
    const { entered, left } = await beside("initialised", ...refusals, ended(0));
    assert.deepEqual([entered, left], [refusals.map(({ output }) => output), 0]);
  });

  it("fails the case when the run claims success beside its init, or when it has not tried", async () => {
    await assert.rejects(beside("initialised", ended(0)), /claims success, and the Job has initialised/);
    await assert.rejects(beside("", ended(0)), /broke off/);
  });
});

describe("a person who does as a refusal says", () => {
  it("enters its command as it stands there, and deletes the pod of a store that went", async () => {
    const entered: string[] = [];
    const enter = (command: string) => Promise.resolve(void entered.push(command));
    const kube = new FakeKube().put(`${NS}/pods/openbao-0`, {});
    kube.onWrite(({ verb }) => {
      const conditions = [{ type: "Ready", status: "True" }];
      if (verb === "remove") kube.put(`${NS}/pods/openbao-0`, { status: { conditions } });
    });
    assert.equal(
      await doAsTold(kube, `"why":"remove its store with ${WIPE}, and delete the pod"`, enter),
      true,
    );
    assert.equal(await doAsTold(kube, `put them back: ${PUT_BACK}. If the copy`, enter), true);
    assert.equal(await doAsTold(kube, "openbao-0 gives no answer [I3]", enter), false);
    assert.deepEqual(entered, [WIPE, PUT_BACK]);
    assert.equal(kube.writes.length, 1);
  });
});
