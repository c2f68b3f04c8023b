import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { LEASE_NAME, type LeaseObject } from "../../../components/cluster/lease.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { EXIT } from "../../../components/steps/runStep.ts";
import { STEP_INPUT } from "../../../components/run/stepInput.ts";
import type { Step } from "../../../components/run/step.ts";
import { readJournal } from "../../../components/cluster/journal.ts";
import { configOf } from "../../support/fakes/apiServer.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { listen } from "../../support/cleanUp.ts";
import { needs } from "../../support/needs.ts";

/** The steps run as Pulumi starts them: as processes, with a separate parent process for each run. */
describe("a step that a second run starts", () => {
  let folder: string;
  let server: Server;
  let asked: string[];
  let lease: LeaseObject | undefined;
  /** How the API server answers a request for the Lease, and any other request. */
  let answerLease: (response: ServerResponse) => void;
  let answerOther: () => void;

  beforeEach(async () => {
    folder = tempFolder("held-lease");
    asked = [];
    lease = undefined;
    answerOther = () => undefined;
    answerLease = (response) =>
      response.writeHead(lease === undefined ? 404 : 200).end(JSON.stringify(lease));
    server = createServer((request, response) => {
      void text(request).then((body) => {
        if (request.url === "/api/v1/namespaces/openbao")
          return void response.end('{"metadata":{"uid":"u"}}');
        asked.push(`${request.method} ${request.url}`);
        // No other request is answered, so the step hangs.
        if (!request.url!.includes("/leases")) return answerOther();
        if (body !== "") lease = JSON.parse(body) as LeaseObject;
        answerLease(response);
      });
    });
    await listen(server);
    writeFileSync(join(folder, "config"), configOf(server).exportConfig());
  });

  function start() {
    const script = "node components/steps/launch.mjs stop; exit $?";
    const env = {
      PATH: process.env["PATH"],
      KUBECONFIG: join(folder, "config"),
      [STEP_INPUT]: JSON.stringify({ ...new StepFixture("stop").context.input, method: undefined }),
    };
    const run = spawn("sh", ["-c", script], { cwd: PROJECT_ROOT, env, detached: true });
    const ended = once(run, "close");
    const interrupt = async () => {
      process.kill(-run.pid!, "SIGINT");
      await ended;
    };
    return { said: text(run.stdout), ended, interrupt };
  }

  it("is refused while the first run holds the Lease, names that run, and reads only the namespace and the Lease (F8, F9)", async () => {
    answerLease = (response) => {
      const metadata = { name: LEASE_NAME, resourceVersion: String(asked.length) };
      const renewTime = new Date().toISOString();
      const spec = { holderIdentity: "ann@elsewhere/1-2", leaseDurationSeconds: 30, renewTime };
      response.end(JSON.stringify({ metadata, spec }));
    };
    const { said, ended } = start();
    const [code] = await ended;
    assert.equal(code, EXIT.refused, await said);
    assert.match(await said, /another run is in progress: ann@elsewhere\/1-2 renewed the Lease/);
    assert.ok(asked.length > 1);
    assert.deepEqual(
      asked.filter((one) => !/^GET \S+\/leases\//.test(one)),
      [],
    );
  });

  needs("Linux").it(
    "takes over the Lease of an interrupted run without waiting for it to expire (F3)",
    async () => {
      // The first run's last requests may arrive after it has ended.
      const atWork = (before?: string) =>
        new Promise<void>((resolve) => {
          answerOther = () => void (lease!.spec!.holderIdentity !== before && resolve());
        });
      let working = atWork();
      const first = start();
      await working;
      const { holderIdentity } = lease!.spec!;
      await first.interrupt();
      working = atWork(holderIdentity!);
      const started = Date.now();
      const second = start();
      await working;
      assert.ok(Date.now() - started < 15_000, "the Lease of the first one lasts for 30 s");
      assert.equal(lease!.spec!.leaseTransitions, 2);
      await second.interrupt();
    },
  );
});

describe("the journal", () => {
  it("records a step under its id in the plan, and not under its script's name, so that each follower has its own entries", async () => {
    const fixture = new StepFixture("follower-2");
    const step: Step = {
      id: "follower",
      reads: [],
      observe: () => Promise.resolve({ state: "todo", observed: {} }),
      act: () => Promise.resolve(),
      verify: () => Promise.resolve({}),
    };
    await fixture.run(step);
    const entries = await readJournal(fixture.kube, "openbao");
    assert.deepEqual(
      entries.map(({ step: name, beat }) => [name, beat]),
      [
        ["follower-2", "act"],
        ["follower-2", "done"],
      ],
    );
  });
});
