import assert from "node:assert/strict";
import { configSchema, type MigrationConfig } from "../../../components/config/configSchema.ts";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { outageSteps, planSteps, preStopSteps, rollbackOutageSteps } from "../../../components/run/plan.ts";
import { contextOfInner, type Step, type StepContext } from "../../../components/run/step.ts";
import { parseInput, type InputField } from "../../../components/run/stepInput.ts";
import { inputOfStep } from "../../../components/steps/inputOfStep.ts";
import { loadStep } from "../../../components/steps/loadStep.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { stepInput, storedInput } from "../../support/fixtures/stepInputs.ts";

const { migrate } = MIGRATION_METHODS;
const STEPS = new Map(
  Object.values(MIGRATION_METHODS).flatMap((method) => planSteps(3, method).map((step) => [step.id, step])),
);
const INNER = new Map([
  ["stop", [...preStopSteps(migrate), ...outageSteps(migrate)]],
  ["rollback-stop", rollbackOutageSteps(migrate)],
]);

const waiver = (check: string) => [{ check, reason: "tested", expires: "2099-01-01" }];
const inventory = (values: object) => ({ ...configOf().inventory, ...values });

/**
 * Sample changes of each config key, each with the input field that it affects. "all" means that every step
 * has the field.
 */
const CHANGES: Record<keyof MigrationConfig, [value: unknown, field: InputField | "all" | "none"][]> = {
  context: [["other", "all"]],
  namespace: [["other", "all"]],
  release: [["other", "all"]],
  delivery: [["helm", "all"]],
  helmRelease: [[{ name: "other" }, "all"]],
  tls: [[{ serverName: "other" }, "all"]],
  carry: [["reseed", "all"]],
  replicas: [[5, "all"]],
  keySecret: [[{ name: "other", unsealKey: "key", rootToken: "token" }, "all"]],
  keyFile: [["keys", "all"]],
  tokenFile: [["token", "all"]],
  unseal: [["people", "all"]],
  unsealTimeoutSeconds: [[77, "all"]],
  podTimeoutSeconds: [[77, "all"]],
  copyTimeoutSeconds: [[77, "all"]],
  jobImage: [["tools", "all"]],
  jobResources: [[{ requests: { cpu: "1" } }, "all"]],
  inventory: [
    [inventory({ volatile: ["kv/"] }), "volatile"],
    [inventory({ accepted: ["0123abcd"] }), "accepted"],
    [inventory({ strict: true }), "strict"],
    [inventory({ namesFile: "names" }), "namesFile"],
  ],
  backup: [
    [{ file: "a.tar.gz" }, "backupFile"],
    [{ snapshotFile: "a.snap" }, "snapshotFile"],
  ],
  waivers: [
    [waiver("server-pod-admitted"), "nextPodWaived"],
    [waiver("next-pod-starts"), "nextStartWaived"],
    [waiver("nodes-for-replicas"), "followerNodesWaived"],
    [waiver("reviewer-token"), "reviewerTokenWaived"],
    [waiver("rollback-version"), "wayBackWaived"],
    [waiver("transit-cache"), "all"],
    [waiver("unused-kv"), "all"],
    [waiver("reclaim-policy"), "none"],
  ],
  trial: [[{ containers: [] }, "trial"]],
  snapshot: [[{ claim: "snapshots" }, "snapshot"]],
  reseed: [[{ jobs: [] }, "reseed"]],
  discardEdits: [[["edit-0123abcd"], "discardEdits"]],
  git: [[{ checkout: "/platform" }, "git"]],
  valuesFile: [["values.yaml", "valuesFile"]],
  talos: [[{ nodes: ["10.0.0.1"], nodeSubnets: [] }, "talos"]],
  externalSecrets: [[[{ namespace: "shop", name: "db" }], "externalSecrets"]],
  performanceMultiplier: [[3, "performanceMultiplier"]],
  standbyReads: [[true, "standbyReads"]],
  keepCache: [[true, "keepCache"]],
  rollback: [["keep-writes", "rollbackMode"]],
  cleanup: [[{ fileData: "data-openbao-0" }, "cleanup"]],
  harden: [[{ rootToken: "revoke" }, "harden"]],
  stage: [["land", "none"]],
  namespaceUid: [["uid", "none"]],
  keepServices: [[true, "none"]],
  alerts: [[{ enabled: false }, "none"]],
  rehearsal: [[{ stack: "other" }, "none"]],
  readTimeoutSeconds: [[77, "none"]],
};

describe("a change of the config key", () => {
  const config = configOf();
  const changedBy = (key: string, value: unknown): string[] =>
    [...STEPS.keys()].filter(
      (id) =>
        JSON.stringify(storedInput(id, { ...config, [key]: value })) !==
        JSON.stringify(storedInput(id, config)),
    );
  const declaring = (field: string): string[] =>
    [...STEPS.values()]
      .filter((step) =>
        [step, ...(INNER.get(step.id) ?? [])].some(({ script }) =>
          loadStep(script).reads.some((name) => name === field),
        ),
      )
      .map(({ id }) => id);

  for (const key of configSchema.keyof().options)
    it(`${key} changes the input of exactly the steps that declare that they read it`, () => {
      for (const [value, field] of CHANGES[key]) {
        const changed = changedBy(key, value);
        assert.deepEqual(changed, field === "all" ? [...STEPS.keys()] : declaring(field), field);
        assert.equal(changed.length === 0, field === "none", field);
      }
    });

  it("keepCache changes the input of only the trial steps, step stop and step prepare-node, which write the server config for Raft", () => {
    assert.deepEqual(changedBy("keepCache", true), ["trial", "trial-cutover", "stop", "prepare-node"]);
  });
});

describe("the input of a step", () => {
  const config = configOf({
    keepCache: true,
    inventory: { accepted: ["0123abcd"], strict: true, namesFile: "names", volatile: ["kv/"] },
    discardEdits: ["edit-0123abcd"],
    waivers: [{ check: "next-pod-starts", reason: "the test pod is known to fail", expires: "2099-01-01" }],
  });

  for (const [host, inner] of INNER)
    it(`is the same whether the step runs inside the process of step ${host} or in its own process`, () => {
      const ctx = { ...new StepFixture(host).context, input: stepInput(host, config) };
      for (const { id, script } of inner) {
        const step = loadStep(script);
        const own = contextOfInner({ ...ctx, input: stepInput(id, config) }, step, id).input;
        assert.deepEqual(contextOfInner(ctx, step, id).input, { ...own, withNext: true }, id);
        assert.equal("discardEdits" in own, false, id);
      }
    });

  it("cannot be built if a finding of the checks that the step needs, such as the chart, is missing", () => {
    assert.throws(() => inputOfStep(STEPS.get("zero-drift")!, config), /step zero-drift reads chart/);
  });

  it("is still parsed if it has the field names that earlier releases stored", () => {
    const older = { path: "restore", way: "one-node", file: "a.snap", maxEntryBytes: 1, movedAt: "then" };
    const { method, rollbackMode, snapshotFile } = parseInput({
      ...storedInput("services", config),
      ...older,
    });
    assert.deepEqual([method, rollbackMode, snapshotFile], [MIGRATION_METHODS.restore, "one-node", "a.snap"]);
  });
});

// The compiler checks the rest of this file.
const needsGit = ({ input }: StepContext<"git">) => Promise.resolve({ git: input.git });
export const undeclared: Pick<Step<"services", ["strict"]>, "act">[] = [
  // @ts-expect-error A step cannot read a field that it has not declared.
  { act: (ctx) => Promise.resolve({ git: ctx.input.git }) },
  // @ts-expect-error It cannot pass its context to a helper that reads such a field.
  { act: (ctx) => needsGit(ctx) },
  // @ts-expect-error Such a helper cannot be one of its phases.
  { act: needsGit },
];
