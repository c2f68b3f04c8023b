import assert from "node:assert/strict";
import { mock } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { stepsForConfig } from "../../../components/run/plan.ts";
import { dutiesOutput, readEvidence } from "../../../components/stages/stackOutputs.ts";
import {
  BATCH,
  configOf,
  JOURNAL,
  journalOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { landed } from "../../support/fixtures/movedStates.ts";
import { cronJobOf, onDataVolume } from "../../support/fixtures/storeFixtures.ts";

describe("a stage that Pulumi's state records as passed", () => {
  const errors: string[] = [];
  beforeEach(() => {
    errors.length = 0;
    mock.method(pulumi.log, "error", (text: string) => Promise.resolve(void errors.push(text)));
  });
  afterEach(() => mock.restoreAll());

  async function evidenceIn(fixture: GateFixture, stage: string, journalled: readonly string[] = []) {
    const config = configOf({ stage });
    const steps = stepsForConfig(config).filter((step) => journalled.includes(step.stage));
    if (steps.length > 0)
      fixture.kube.put(JOURNAL, {
        metadata: { uid: "run-1" },
        ...journalOf(...steps.map(({ id }) => [id, "done"] as const)),
      });
    const gate = await fixture.gate(config);
    return readEvidence({ ...gate, kube: fixture.kube }, config.stage);
  }

  it("fails the run if the cluster has no journal and was not migrated (F5)", async () => {
    assert.equal(await evidenceIn(standaloneFixture(), "network"), undefined);
    assert.equal(errors.length, 1);
    assert.match(errors[0]!, /^Stage network is NOT done.*\[F5\]\n.*\n {2}pulumi destroy --stack \w+$/);
  });

  it("fails the run if the cluster's journal ends at an earlier stage (F5)", async () => {
    await evidenceIn(standaloneFixture(), "cutover", ["network", "backup"]);
    assert.match(errors.join(), /^Stage cutover is NOT done.*lacks step pause and \d+ more/);
  });

  it("fails the run if the server is on Raft, but the journal lacks the steps of the requested stage verify", async () => {
    await evidenceIn(raftFixture(), "verify");
    assert.match(errors.join(), /lacks step compare-verify/);
  });

  it("is accepted without a journal if the servers themselves show that the stage is done", async () => {
    assert.equal(await evidenceIn(raftFixture(), "replicas"), undefined);
    assert.deepEqual(errors, []);
  });

  it("is accepted, with evidence that has the journal's run id, if the journal has all its steps", async () => {
    const evidence = await evidenceIn(standaloneFixture(), "backup", ["network", "backup"]);
    assert.deepEqual(evidence, { format: 1, runId: "run-1", stages: {} });
    assert.deepEqual(errors, []);
  });
});

describe("the output whatYouMustDo", () => {
  async function linesIn(context: string): Promise<string[]> {
    const fixture = landed().patch(`${BATCH}/cronjobs/tar`, cronJobOf(onDataVolume(true)));
    fixture.kube.config.currentContext = context;
    const gate = await fixture.gate(configOf({ stage: "land" }));
    const { whatYouMustDo } = dutiesOutput({ ...gate, kube: fixture.kube }, pulumi.output(true));
    return new Promise<string[]>((resolve) => whatYouMustDo!.apply(resolve));
  }

  it("has the open tasks, whose kubectl commands name the context", async () =>
    assert.match(
      (await linesIn("eu")).join("\n"),
      /Still to do:[^]+kubectl --context eu -n openbao patch cronjob tar /,
    ));

  it("refers to the status in place of a command that Pulumi would cut off", async () => {
    const lines = await linesIn(
      "arn:aws:eks:eu-central-1:123456789012:cluster/production-platform-frankfurt",
    );
    assert.deepEqual(
      lines.filter((line) => line.length > 150),
      [],
    );
    assert.match(lines.join("\n"), /would cut this line off\. To see it, run: npm run status/);
  });
});
