import assert from "node:assert/strict";
import { partsOf, remedyOf } from "../../../components/config/remedy.ts";
import { Refused, type Step } from "../../../components/run/step.ts";
import { until } from "../../../components/run/until.ts";
import { configuredMultiplier, repeatedElections } from "../../../components/server/elections.ts";
import { EXIT, exitCodeOf, runWithNext } from "../../../components/steps/runStep.ts";
import { PODS, StepFixture } from "../../support/fixtures/stepContext.ts";
import { rejection } from "../../support/refuses.ts";

const LOSS = [
  "[WARN]  storage.raft: failed to contact quorum of nodes, stepping down",
  "[WARN]  core: leadership lost, stopping active operation\n",
].join("\n");
const REQUESTED = "[WARN]  core: stepping down from active operation to standby\n";
const sentences = (parts: readonly unknown[]) => parts.filter((part) => typeof part === "string").join(" ");

describe("the diagnosis of a leader that keeps changing (F48)", () => {
  it("is not made for only two losses of leadership, or for step-downs that were requested", () => {
    const logs = [LOSS, LOSS + REQUESTED.repeat(5)];
    assert.equal(repeatedElections({ logs, cpuLimit: "250m", multiplier: 1 }), undefined);
  });

  it("advises changing the CPU limit and performance_multiplier only if they are tight", () => {
    const logs = [LOSS.repeat(2), LOSS];
    const tight = repeatedElections({ logs, cpuLimit: "250m", multiplier: 1 })!;
    assert.match(tight.cause, /3 times.*CPU limit of 250m.*performance_multiplier 1 .* 0\.5 s/);
    assert.match(sentences(partsOf(tight.remedy)), /limits\.cpu.*performance_multiplier 5/);
    const loose = repeatedElections({ logs, cpuLimit: undefined, multiplier: 5 })!;
    assert.doesNotMatch(sentences(partsOf(loose.remedy)), /limits\.cpu|performance_multiplier/);
  });

  it("assumes OpenBao's default performance_multiplier of 5 if the server config sets none", () => {
    const configs = [
      'storage "raft" {\npath = "/d"\n}',
      { storage: { raft: { performance_multiplier: 2 } } },
    ];
    assert.deepEqual(configs.map(configuredMultiplier), [5, 2]);
  });

  function failIn(fail: () => Promise<never>): Promise<Error> {
    const fixture = new StepFixture("failover-drill").statefulSet(3);
    fixture.serverConfig('storage "raft" {\npath = "/d"\nperformance_multiplier = "1"\n}');
    fixture.pod("openbao-0");
    const containers = [{ name: "openbao", resources: { limits: { cpu: "250m" } } }];
    fixture.kube.patch(`${PODS}/openbao-0`, { spec: { containers } });
    fixture.kube.answer("text", /\/log$/, () => LOSS.repeat(8));
    const step: Step = { id: "failover-drill", reads: [], observe: fail, act: fail, verify: fail };
    return rejection(
      runWithNext(
        step,
        step.id,
        () => fixture.context,
        () => undefined,
      ),
    );
  }

  it("comes first in the error of a step that timed out, and the exit code stays that of a timeout", async () => {
    const error = await failIn(() =>
      until<never>("votes", 0, () => Promise.resolve({ seen: "no server leads" })),
    );
    assert.match(error.message, /^the leader keeps changing.*8 times.*250m.*multiplier 1.*no server leads$/);
    assert.match(sentences(remedyOf(error)), /server\.resources\.limits\.cpu/);
    assert.equal(exitCodeOf(error), EXIT.timedOut);
  });

  it("is added to a refusal for a missing leader, and not to one for a difference in the content", async () => {
    const refusal = (hazard: string) => failIn(() => Promise.reject(new Refused("why", hazard)));
    assert.match((await refusal("F70")).message, /^the leader keeps changing.*why \[F70\]$/);
    assert.equal((await refusal("F23")).message, "why [F23]");
  });
});
