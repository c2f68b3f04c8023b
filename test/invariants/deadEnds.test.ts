// A stage or a rollback fails or is killed at any call, and then a pod may restart. If the user types what
// `status` prints, the main Service must serve its clients again within three commands, with every
// acknowledged write. The same advice must then finish the run.
import * as fc from "fast-check";
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { xorshift128plus } from "pure-rand/generator/xorshift128plus";
import { ALL_DEAD_ENDS } from "../scopes.ts";
import { NS } from "../support/fixtures/gateFixture.ts";
import { propertyRuns } from "../support/propertyRuns.ts";
import { FAULTS } from "../support/simulation/faultyProcess.ts";
import {
  afterFault,
  afterRefusal,
  assertNoDeadEnd,
  assertRecovers,
  callsOf,
  callsOfRecovery,
  RESTARTS,
  RUNS,
  settle,
  type Interruption,
  type Run,
} from "../support/simulation/interruptedRun.ts";
import { OBSTACLES, type Obstacle } from "../support/simulation/obstacles.ts";
import { SETUPS, type Setup } from "../support/simulation/simulatedCluster.ts";

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];
const IS_WRITE = /: (create|mergePatch|replace|remove|helm|request PUT)/;
const IS_ALL = process.env[ALL_DEAD_ENDS] === "1";
const MOMENTS = IS_ALL ? 5 : 1;
const { seed, numRuns: unsealMethods } = propertyRuns(SETUPS.unseal.length);

/** What the titles call each run. */
const RUN_TITLES: Record<Run["run"], string> = {
  cutover: "stage cutover",
  replicas: "stage replicas",
  verify: "stage verify",
  land: "stage land",
  "rollback of one node": "a one-node cluster's rollback that keeps the writes",
  "rollback of three nodes": "a three-node cluster's rollback that keeps the writes",
  "discarding rollback of one node": "a one-node cluster's rollback that discards the writes",
  "discarding rollback of three nodes": "a three-node cluster's rollback that discards the writes",
  "rollback before the Raft values": "the rollback of a cutover that died before it applied the Raft values",
  "rollback before the stop": "the rollback of a cutover that died just before it stopped the server",
  "rollback with a narrowed Service": "a rollback that begins while the Service selects only the leader",
};

/**
 * Returns unbiased values that depend only on the seed. Mocha declares tests synchronously, and some titles
 * contain these values, so the asynchronous `fc.sample` cannot supply them.
 */
function draw<T>(arbitrary: fc.Arbitrary<T>, count: number): T[] {
  const generator = xorshift128plus(seed);
  return Array.from({ length: count }, () => {
    // `fc.Random` works on a copy of the generator, so only the jump makes each value differ from the last.
    generator.jump();
    return arbitrary.generate(new fc.Random(generator), undefined).value;
  });
}

const moment = fc.record({
  kind: fc.constantFrom(...FAULTS),
  position: fc.nat(),
  // Most calls are reads, between which the cluster stays the same.
  isAtWrite: fc.boolean(),
  restart: fc.constantFrom(...keysOf(RESTARTS)),
  goesBack: fc.boolean(),
  repeats: fc.boolean(),
});

/**
 * Returns each delivery with each unseal method. The kinds of StatefulSet and of old store take turns, except with `--all`.
 */
function setups(): Setup[] {
  return SETUPS.delivery.flatMap((delivery, row) => {
    // Delivery external refuses the strategy RollingUpdate.
    const kinds = SETUPS.statefulSet.filter((one) => delivery !== "external" || one !== "RollingUpdate");
    return Array.from({ length: unsealMethods }, (_, column) => {
      const unseal = SETUPS.unseal[(row + column) % SETUPS.unseal.length]!;
      const chosen = IS_ALL ? kinds : [kinds[Math.abs(seed + row + column) % kinds.length]!];
      const sources = IS_ALL ? [false, true] : [(seed + row + column) % 2 === 0];
      return chosen.flatMap((statefulSet) =>
        sources.map((onPebbleDb) => ({ delivery, unseal, statefulSet, onPebbleDb })),
      );
    }).flat();
  });
}

describe("after an interrupted stage or rollback, the commands that `status` prints restore the service and finish the run", function () {
  this.timeout(300_000);

  const runs = setups().flatMap((setup) => keysOf(RUNS).map((run): Run => ({ run, ...setup })));
  const moments = draw(moment, runs.length * MOMENTS);

  for (const [index, run] of runs.entries())
    it(`if ${RUN_TITLES[run.run]} fails at a random call (${run.onPebbleDb ? "PebbleDB" : "file storage"}, delivery: ${run.delivery}, unseal: ${run.unseal}, StatefulSet: ${run.statefulSet})`, async () => {
      const calls = await callsOf(run);
      for (const { kind, position, isAtWrite, ...afterwards } of moments.slice(
        index * MOMENTS,
        (index + 1) * MOMENTS,
      )) {
        const eligible = calls.flatMap((name, at) => (!isAtWrite || IS_WRITE.test(name) ? at : []));
        const fault = { kind, call: eligible[position % eligible.length]! };
        await assertNoDeadEnd({ ...run, ...afterwards, fault });
      }
    });

  const NAMED: readonly (readonly [
    state: string,
    Run["run"],
    RegExp,
    Interruption["restart"],
    Partial<Setup & Pick<Interruption, "goesBack" | "repeats" | "grows">>?,
  ])[] = [
    ["the old server is sealed before its stop", "cutover", /^stop: create .*jobs$/, "the pod"],
    ["the only voter is sealed", "rollback of three nodes", /^rollback-stop: /, "the pod"],
    ["a follower is sealed", "rollback of three nodes", /^rollback-trial: /, "all pods"],
    ["the server is sealed on the old storage", "rollback of three nodes", /^rollback-unseal: /, "the pod"],
    [
      "the server is sealed after its unseal",
      "rollback before the Raft values",
      /^rollback-compare: /,
      "the pod",
    ],
    [
      "the guard file keeps the server from starting",
      "rollback before the stop",
      /^rollback-values: /,
      "the pod",
    ],
    [
      "the Service has to route to the server on the old storage again",
      "rollback with a narrowed Service",
      /^rollback-begin: /,
      "none",
    ],
    ["a follower is sealed", "verify", /^services: /, "all pods"],
    ["a follower is sealed", "land", /^resume: /, "all pods"],
    ["a follower is sealed", "replicas", /^passed-replicas: /, "all pods"],
    [
      "a follower is sealed after its step has passed",
      "replicas",
      /^apply-replicas: .*raft\/promote/,
      "all pods",
      { delivery: "external", unseal: "key Secret", goesBack: true },
    ],
    ...(IS_ALL ? SETUPS.delivery : (["external"] as const)).map(
      (delivery) =>
        [
          `the store outgrows the Raft values that delivery ${delivery} has applied`,
          "cutover",
          /^stop: create .*secrets$/,
          "none",
          { delivery, repeats: true, grows: true },
        ] as const,
    ),
    [
      "a voter is sealed when the stage is repeated",
      "replicas",
      /^apply-replicas: /,
      "a follower",
      { unseal: "key Secret", repeats: true },
    ],
    [
      "a voter is sealed when only the stage's last step is repeated",
      "replicas",
      /^passed-replicas: /,
      "a follower",
      { unseal: "key Secret", repeats: true },
    ],
    [
      "a follower is sealed while the merge is awaited",
      "land",
      /^resume: .*raft\/configuration/,
      "all pods",
      { delivery: "argocd" },
    ],
    [
      "the user rolls back after the merge",
      "land",
      /^resume: .*raft\/configuration/,
      "none",
      { delivery: "argocd", goesBack: true },
    ],
  ];
  for (const [state, run, call, restart, other] of NAMED)
    it(`if ${state} in ${RUN_TITLES[run]}`, async () => {
      const setup: Run = { run, delivery: "flux", unseal: "key holders", statefulSet: "OnDelete", ...other };
      const at = (await callsOf(setup)).findIndex((name) => call.test(name));
      assert.ok(at >= 0, `no call matches ${call}`);
      await assertNoDeadEnd({ ...setup, restart, fault: { kind: "dies", call: at } });
    });
});

describe("after a cutover that gave up halfway, the commands that `status` prints restore the service and finish the run", function () {
  this.timeout(300_000);

  // Each combination of a delivery and a kind of StatefulSet meets each obstacle. The unseal methods take
  // turns.
  const all = keysOf(OBSTACLES).flatMap((obstacle, row) =>
    SETUPS.delivery.flatMap((delivery, column) =>
      SETUPS.statefulSet.flatMap((statefulSet, layer) => {
        const unseal = SETUPS.unseal[(row + column + layer) % SETUPS.unseal.length]!;
        const setup = { delivery, unseal, statefulSet };
        const { appliesTo }: Obstacle = OBSTACLES[obstacle];
        const isPossible = delivery !== "external" || statefulSet !== "RollingUpdate";
        return isPossible && appliesTo?.(setup) !== false ? { ...setup, obstacle } : [];
      }),
    ),
  );
  const cases = IS_ALL ? all : draw(fc.constantFrom(...all), 2);
  const moments = draw(moment, cases.length * MOMENTS);

  for (const [index, one] of cases.entries())
    it(`if it gave up because ${one.obstacle} (delivery: ${one.delivery}, unseal: ${one.unseal}, StatefulSet: ${one.statefulSet})`, async () => {
      const drawn = moments.slice(index * MOMENTS, (index + 1) * MOMENTS);
      for (const goesBack of IS_ALL ? [false, true] : [drawn[0]!.goesBack])
        await assertRecovers({ ...one, restart: drawn[0]!.restart, goesBack });
      const calls = [...(await callsOfRecovery(one, one.obstacle))];
      for (const { kind, position, isAtWrite, ...afterwards } of drawn) {
        const eligible = calls.filter(([, name]) => !isAtWrite || IS_WRITE.test(name));
        // Two thirds of the second faults hit the last third of the calls, where the run reverts its values.
        const from = position % 2 === 0 ? Math.floor((eligible.length * 2) / 3) : 0;
        const [call] = eligible[from + (Math.floor(position / 2) % (eligible.length - from))]!;
        await assertRecovers({ ...one, ...afterwards, fault: { kind, call } });
      }
    });
});

describe("if Pulumi cannot open the stack while OpenBao is down, so that steps may have to run without Pulumi,", function () {
  this.timeout(300_000);

  const CUTOVER: Run = { run: "cutover", delivery: "helm", unseal: "key Secret", statefulSet: "OnDelete" };
  const BEFORE_VALUES = /^stop: create .*jobs$/;
  const IN_COPY = /^carry: /;
  const BEFORE_SCALE = /^rollback-stop: create .*pods$/;
  const KEEP_WRITES = { rollback: "keep-writes" };

  const STATES: readonly (readonly [
    string,
    Run["run"],
    RegExp,
    Interruption["restart"],
    Partial<Interruption>?,
  ])[] = [
    ["the old server is only sealed", "cutover", BEFORE_VALUES, "the pod"],
    ["the guard file keeps the old server from starting", "cutover", /^stop: create .*secrets$/, "the pod"],
    ["the server is sealed on Raft", "cutover", IN_COPY, "none"],
    ["the cutover has scaled the server to 0", "cutover", IN_COPY, "none", { statefulSet: "RollingUpdate" }],
    [
      "the user rolls back after the server was scaled to 0",
      "cutover",
      IN_COPY,
      "none",
      { statefulSet: "RollingUpdate", goesBack: true },
    ],
    ["the only voter is sealed", "rollback of three nodes", /^rollback-stop: mergePatch .*scale/, "the pod"],
    ["the server is sealed before its stop", "rollback of one node", /^rollback-trial: /, "the pod"],
    ["the server is sealed before it is scaled to 0", "rollback of one node", BEFORE_SCALE, "the pod"],
    ["all servers are sealed", "rollback of three nodes", BEFORE_SCALE, "all pods"],
    ["the servers are stopped", "rollback of three nodes", /^rollback-swap: /, "none"],
    ["the servers are stopped", "discarding rollback of one node", /^rollback-swap: /, "none"],
    ["the server is sealed on the old storage", "rollback of one node", /^rollback-unseal: /, "the pod"],
  ];
  for (const [state, run, call, restart, other] of STATES)
    it(`the commands that \`status\` prints restore the service if ${state} in ${RUN_TITLES[run]}`, async () => {
      const setup = { ...CUTOVER, run, ...other };
      const at = (await callsOf(setup)).findIndex((name) => call.test(name));
      assert.ok(at >= 0, `no call matches ${call}`);
      await assertNoDeadEnd({
        ...setup,
        restart,
        stackNeedsOpenBao: true,
        fault: { kind: "dies", call: at },
      });
    });

  const NOT_STOPPED: Record<string, Parameters<typeof afterFault>[2]> = {
    "is available": async () => undefined,
    "is sealed": async (_, { pods }) => RESTARTS["the pod"](pods).then(settle),
    "is restarting": async (_, { pods }) => (pods.delete(0), delay(1_500)),
    "does not answer this machine": async (_, { servers }) => void servers.running.delete("openbao-0"),
  };
  for (const kind of ["dies", "is refused"] as const)
    for (const [state, arrange] of Object.entries(NOT_STOPPED))
      it(`no step runs if step stop ${kind} before its first change, and the old server ${state}`, () =>
        afterFault(CUTOVER, { kind, call: BEFORE_VALUES }, async (user, cluster) => {
          await arrange(user, cluster);
          for (const isUndo of [false, true])
            assert.equal(
              await user.endOutageWithoutStack(isUndo ? KEEP_WRITES : {}, isUndo),
              state === "is sealed" ? "unseal" : "nothing",
            );
        }));

  // Raft stays sealed in a rollback that discards writes, because clients would lose what they wrote from then on.
  for (const [run, state, offer] of [
    ["rollback of one node", "is sealed", "unseal"],
    ["rollback of one node", "is restarting", "takeover"],
    ["rollback of three nodes", "is sealed", "unseal"],
    ["discarding rollback of one node", "is sealed", "takeover"],
    ["discarding rollback of one node", "is restarting", "takeover"],
    ["discarding rollback of three nodes", "is sealed", "takeover"],
  ] as const)
    it(`no step runs if ${RUN_TITLES[run]} dies before it scales to 0, and every server ${state}`, () =>
      afterFault({ ...CUTOVER, run }, { kind: "dies", call: BEFORE_SCALE }, async (user, cluster) => {
        if (run.endsWith("three nodes")) [1, 2].forEach((n) => cluster.pods.restartContainer(n));
        await NOT_STOPPED[state]!(user, cluster);
        assert.equal(await user.endOutageWithoutStack({}), offer);
      }));

  it("no step runs if the server has served on Raft since the cutover died, and is restarting", () =>
    afterFault(
      { ...CUTOVER, unseal: "auto-unseal" },
      { kind: "dies", call: IN_COPY },
      async (user, cluster) => {
        await NOT_STOPPED["is restarting"]!(user, cluster);
        assert.equal(await user.endOutageWithoutStack(KEEP_WRITES), "nothing");
      },
    ));

  it("a rollback ends the outage of a cutover whose pod cannot start", () =>
    afterFault(CUTOVER, { kind: "dies", call: IN_COPY }, async (user, { pods, kube }) => {
      const state = { waiting: { reason: "CreateContainerConfigError" } };
      const status = { phase: "Pending", conditions: [], containerStatuses: [{ name: "openbao", state }] };
      Object.assign(pods, { startServer: () => kube.patch(`${NS}/pods/openbao-0`, { status }) });
      pods.delete(0);
      await settle();
      user.beforeStepWithoutStack = () => assert.fail("a step runs");
      await assert.rejects(user.endOutageWithoutStack(KEEP_WRITES), /a step runs/);
    }));

  it("the rollback of a failed copy continues after it was interrupted before its stop", () =>
    afterFault(CUTOVER, { kind: "dies", call: /^stop: remove .*openbao-0$/ }, async (user, cluster) => {
      Object.assign(cluster.volume, { copyAtStart: () => [1] });
      cluster.pods.delete(0);
      await settle();
      user.beforeStepWithoutStack = async (id) => assert.notEqual(id, "rollback-stop", "interrupted");
      await assert.rejects(user.endOutageWithoutStack(KEEP_WRITES), /interrupted/);
      user.beforeStepWithoutStack = async () => undefined;
      await user.endOutageWithoutStack(KEEP_WRITES);
      assert.equal(cluster.services.whyNotServed(), undefined);
    }));

  it("a server that is only sealed on Raft is left to the command unseal, but --undo-on-failure rolls it back", () =>
    afterFault(CUTOVER, { kind: "dies", call: IN_COPY }, async (user, { services }) => {
      assert.equal(await user.endOutageWithoutStack(KEEP_WRITES), "unseal");
      assert.equal(await user.endOutageWithoutStack(KEEP_WRITES, true), "steps");
      await settle();
      assert.equal(services.whyNotServed(), undefined);
      assert.equal((await user.status()).servers[0]?.storage, "file");
    }));

  const NEVER_ACTIVE: Record<string, Parameters<typeof afterFault>[2]> = {
    "is unsealed and never leads": async (_, { servers }) =>
      void Object.assign(servers.running.get("openbao-0")!, { sealed: false, isStranger: true }),
    "is sealed again after a crash": async (_, { kube }) => {
      const lastState = { terminated: { exitCode: 2 } };
      const server = { name: "openbao", ready: true, restartCount: 1, state: { running: {} }, lastState };
      kube.patch(`${NS}/pods/openbao-0`, { status: { containerStatuses: [server] } });
    },
  };
  for (const [state, arrange] of Object.entries(NEVER_ACTIVE))
    it(`a rollback ends the outage of a cutover whose server on Raft ${state}`, () =>
      afterFault(CUTOVER, { kind: "dies", call: IN_COPY }, async (user, cluster) => {
        await arrange(user, cluster);
        assert.notEqual(await user.endOutageWithoutStack({}), "steps");
        assert.equal(await user.endOutageWithoutStack(KEEP_WRITES), "steps");
        await settle();
        assert.equal(cluster.services.whyNotServed(), undefined);
        assert.equal((await user.status()).servers[0]?.storage, "file");
      }));

  it("a takeover of the migration by a new stack is offered if the user's old Helm values have taken the quorum from a server that still runs", () =>
    afterFault(
      {
        run: "discarding rollback of three nodes",
        delivery: "external",
        unseal: "auto-unseal",
        statefulSet: "OnDelete",
      },
      { kind: "dies", call: /^rollback-stop: create .*pods$/ },
      async (user) => assert.equal(await user.endOutageWithoutStack({}), "takeover"),
    ));

  it("no step runs if step stop has refused, and the old server later gives no answer or restarts", () =>
    afterRefusal(CUTOVER, async (user, { servers, pods }) => {
      servers.running.delete("openbao-0");
      assert.equal(await user.endOutageWithoutStack({}), "nothing");
      pods.delete(0);
      await delay(1_500);
      assert.equal(await user.endOutageWithoutStack({}), "nothing");
    }));

  for (const [when, step, refusal] of [
    ["while the user is asked whether to run the steps", "", /no step was run/],
    ["while the steps run", "rollback-stop", /no server was stopped/],
  ] as const)
    it(`a server that is unsealed ${when} is not stopped`, () =>
      afterFault(CUTOVER, { kind: "dies", call: IN_COPY }, async (user, { servers, services }) => {
        user.beforeStepWithoutStack = (id) => id === step && (servers.unseal("openbao-0"), settle());
        await assert.rejects(user.endOutageWithoutStack(KEEP_WRITES, true), refusal);
        assert.equal(services.whyNotServed(), undefined);
      }));

  it("a server that is unsealed while the steps run, and then gives no answer, is not stopped", () =>
    afterFault(CUTOVER, { kind: "dies", call: IN_COPY }, async (user, { servers }) => {
      user.beforeStepWithoutStack = async (id) => {
        if (id !== "rollback-stop") return;
        servers.unseal("openbao-0");
        await settle();
        servers.running.delete("openbao-0");
      };
      await assert.rejects(user.endOutageWithoutStack(KEEP_WRITES, true), /no server was stopped/);
    }));
});
