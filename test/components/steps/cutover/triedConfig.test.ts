import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { TRIAL } from "../../../../components/jobs/stepJobs.ts";
import { expectedRendering, raftTarget } from "../../../../components/release/values/raftTarget.ts";
import { planConfigTrial } from "../../../../components/server/configTrial.ts";
import { refuseUntriedConfig } from "../../../../components/steps/cutover/triedConfig.ts";
import { JOBS, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd, jobsMade } from "../../../support/fakes/jobsEnd.ts";

const HCL =
  '\nui = true\n\nlistener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/openbao/data"\n}\n\n';
const MAP = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/openbao/data" } }, ui: true };

type Chart = (config: string | object) => string;
const newChart: Chart = (config) =>
  `\n${typeof config === "string" ? config.trim() : JSON.stringify(config, null, 2)}`;
const oldChart: Chart = (config) => `\ndisable_mlock = true${newChart(config)}`;

/**
 * The trial migration has passed with the config as chart `before` renders it. Chart `after` has rendered the
 * values for Raft.
 */
async function applied(config: string | object, before: Chart, after = before): Promise<StepFixture> {
  const fixture = new StepFixture("stop");
  const { kube, input } = fixture.context;
  const live = { values: { server: { standalone: { config } } } };
  const expected = await expectedRendering(kube, input, live, {}, before(config));
  await fixture.done("trial", { raftConfig: (await planConfigTrial(fixture.context, expected)).digest });
  return fixture.serverConfig(after(await raftTarget(kube, input, live, {})));
}

describe("refuseUntriedConfig, which compares the rendered server config with the one that the trial migration tested,", () => {
  for (const [title, config, chart] of [
    ["HCL", HCL, newChart],
    ["HCL on an old chart", HCL, oldChart],
    ["a map", MAP, newChart],
    ["JSON text", JSON.stringify(MAP), newChart],
  ] as const)
    it(`writes nothing if the chart renders ${title} as the trial expected`, async () => {
      const fixture = await applied(config, chart);
      await refuseUntriedConfig(fixture.context);
      assert.deepEqual(fixture.kube.writes, []);
    });

  it("has OpenBao test a differing config in a Job without the user's containers, and then removes the Job", async () => {
    const fixture = jobsEnd(await applied(HCL, newChart, oldChart), 0, { accepted: true });
    const volumeMounts = [{ name: "shared", mountPath: "/shared" }];
    const spec = {
      initContainers: [{ name: "own", volumeMounts }],
      containers: [{ name: "openbao", volumeMounts }],
      volumes: [{ name: "shared", emptyDir: {} }],
    };
    fixture.kube.patch(STATEFUL_SET, { spec: { template: { spec } } });
    await refuseUntriedConfig(fixture.context);
    const job = fixture.kube.writesTo(JOBS, "create")[0]?.body as V1Job;
    assert.deepEqual(job.spec?.template.spec?.initContainers, []);
    assert.ok(!JSON.stringify(job).includes("disable_mlock"));
    assert.equal(fixture.kube.peek(`${JOBS}/${TRIAL}`), undefined);
  });

  it("has OpenBao test the config in a Job if the trial was run by an earlier release, which recorded no config", async () => {
    const fixture = jobsEnd(await new StepFixture("stop").rendered("raft").done("trial"), 0, {});
    await refuseUntriedConfig(fixture.context);
    assert.equal(jobsMade(fixture, TRIAL), 1);
  });

  for (const [title, config, chart] of [
    ["a repeated setting", HCL, (value) => `ui = true${newChart(value)}`],
    ["a repeated JSON key", MAP, (value) => newChart(value).replace("{", '{"ui": true,')],
    ["text that cannot be parsed", MAP, oldChart],
  ] as [string, string | object, Chart][])
    it(`refuses a config with ${title}, and reports OpenBao's reason (F114)`, async () => {
      const fixture = jobsEnd(await applied(config, newChart, chart), 25, { said: "its reason" });
      await assert.rejects(refuseUntriedConfig(fixture.context), { hazard: "F114", message: /its reason/ });
    });
});
