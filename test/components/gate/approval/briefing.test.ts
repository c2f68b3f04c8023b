import assert from "node:assert/strict";
import { briefingOf } from "../../../../components/gate/approval/briefing.ts";
import {
  configOf,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import {
  APPLICATION,
  application,
  externalSource,
  withRaftValues,
} from "../../../support/fixtures/externalFixture.ts";
import {
  landedWith,
  UNTIL_BACKUP,
  UNTIL_UNSEAL,
  withJournal,
  withShares,
} from "../../../support/fixtures/movedStates.ts";
import { UNWATCHED, unwatchedCutover } from "../../../support/fixtures/cutover/unwatchedCutover.ts";
import { hooked } from "../checks/planted/raftHazards.ts";
import { configDiff, readChanges } from "../../../../components/gate/approval/plannedChanges.ts";

async function briefed(fixture: GateFixture, values: Record<string, unknown>) {
  const config = configOf(values);
  const { lines, question } = briefingOf(await fixture.readState(config), config);
  assert.deepEqual(
    lines.filter((line) => line.length > 80),
    [],
  );
  return `${lines.join(" ").replace(/ +/g, " ")} ${question}`;
}

const beforeCutover = () => withJournal(withShares(standaloneFixture()), UNTIL_BACKUP);

describe("the briefing that the command stage shows before it asks for approval", () => {
  it("says what could not be proven about the start of the server's next pod, and omits that for an ordinary pod", async () => {
    const stage = "cutover";
    assert.doesNotMatch(await briefed(beforeCutover(), { stage }), /Not proven/);
    const initContainers = [{ name: "prepare", envFrom: [{ secretRef: { name: "login" } }] }];
    const fixture = beforeCutover().patch(STATEFUL_SET, { spec: { template: { spec: { initContainers } } } });
    fixture.kube.fail("get", /secrets\/login$/, 403);
    assert.match(
      await briefed(fixture, { stage }),
      /Not proven that Secret login exists.*sidecars \(prepare\) work/,
    );
    const waivers = [
      { check: "next-pod-starts", reason: "an autoscaler adds a node", expires: "2026-12-01" },
    ];
    assert.match(
      await briefed(beforeCutover(), { stage, waivers }),
      /Not proven that the next pod can start/,
    );
  });

  for (const state of UNWATCHED)
    it(`says that the cutover continues, and does not ask to stop the server, if a run died in step stop and the pod's restart, which copies the data, is in the state "${state}"`, async () => {
      const text = await briefed(unwatchedCutover(state), { stage: "cutover", replicas: 1 });
      assert.match(
        text,
        /^Stage cutover continues .* Outage (none|the outage has already begun).* Run stage/,
      );
    });

  it("describes the stop, the outage, the unseal rounds and the rollback before a cutover with key holders", async () => {
    assert.equal(
      await briefed(beforeCutover(), { stage: "cutover", unseal: "people" }),
      "Stage cutover stops openbao-0, and copies all its data to Raft." +
        " Outage about 7 s on a local disk if the store has not grown since stage backup counted 6,184 storage entries, then until it is unsealed by 3 key holders" +
        " Begins not at your yes, but after preparations that can take minutes" +
        " Connection if this machine fails in the outage, the cluster copies the data and starts OpenBao by itself. The server must then be unsealed" +
        " Key shares 1 unseal round in this run, 4 in total until stage land, each with 3 of 5 shares" +
        " Rollback possible until stage land, and keeps every write Stop the server of",
    );
  });

  const TIMES = { copyMs: 20_000, diskMs: 6000, startCpuMs: 1000 };
  for (const [cpu, seconds] of [
    [undefined, 30],
    ["4", 30],
    ["100m", 39],
  ] as const)
    it(`estimates the outage from the times of the trial migration, if the server's CPU limit is ${cpu ?? "not set"}`, async () => {
      const fixture = withJournal(standaloneFixture(), [...UNTIL_BACKUP, ["trial", "done", TIMES]]);
      const containers = [{ name: "openbao", resources: { limits: { cpu } } }];
      fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
      const text = await briefed(fixture, { stage: "cutover" });
      assert.ok(text.includes(`Outage about ${seconds} s on your node`), text);
    });

  it("says that attaching a CSI volume can add to the outage", async () => {
    const csi = { driver: "driver.longhorn.io" };
    const fixture = beforeCutover().patch("/api/v1/persistentvolumes/pv-data-0", { spec: { csi } });
    assert.match(
      await briefed(fixture, { stage: "cutover" }),
      /Not counted if the pod gets another node, detaching and attaching its CSI volumes adds/,
    );
  });

  it("says that this machine must stay connected if the server's pod cannot copy the data", async () => {
    const [rolling, forbidden] = [beforeCutover(), beforeCutover()];
    rolling.kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "RollingUpdate" } } });
    forbidden.kube.fail("mergePatch", STATEFUL_SET, 403);
    assert.match(await briefed(rolling, { stage: "cutover" }), /MUST STAY CONNECTED.*is not OnDelete/);
    assert.match(
      await briefed(forbidden, { stage: "cutover" }),
      /MUST STAY CONNECTED.*StatefulSet openbao.*403/,
    );
  });

  for (const [unseal, type, outage] of [
    ["people", "OnDelete", "7 s"],
    ["secret", "OnDelete", "9 s (including 2 s for your network's latency)"],
    ["secret", "RollingUpdate", "19 s (including 12 s for your network's latency)"],
  ] as const)
    it(`estimates an outage of ${outage} if a round trip to the cluster takes 200 ms, the config key unseal is ${unseal} and the update strategy is ${type}`, async () => {
      const fixture = beforeCutover();
      Object.assign(fixture.kube, { roundTripMs: 200 }).patch(STATEFUL_SET, {
        spec: { updateStrategy: { type } },
      });
      const text = await briefed(fixture, { stage: "cutover", unseal });
      assert.ok(text.includes(`Outage about ${outage} on a local disk`), text);
    });

  for (const [script, outage] of [
    ["until bao status; do sleep 5; done", "12 s (including 5 s in which your postStart hook sleeps)"],
    ["/scripts/unseal.sh", "7 s (plus the time of your postStart hook)"],
  ] as const)
    it(`includes the postStart hook "${script}" in the estimate of the outage`, async () => {
      const fixture = beforeCutover();
      fixture.patch(STATEFUL_SET, hooked(script));
      const text = await briefed(fixture, { stage: "cutover" });
      assert.ok(text.includes(`Outage about ${outage} on a local disk`), text);
    });

  it("adds the time of the user's init containers to the estimate of the outage, but not that of a sidecar or of an earlier copy-to-raft container", async () => {
    const startedAt = "2026-11-01T00:00:00Z";
    const ran = (name: string, seconds: number) => ({
      name,
      state: { terminated: { exitCode: 0, startedAt, finishedAt: `2026-11-01T00:00:${seconds}Z` } },
    });
    const sidecar = { name: "proxy", state: { running: { startedAt } } };
    const initContainerStatuses = [ran("plugins", 12), sidecar, ran("chown", 10), ran("copy-to-raft", 30)];
    const fixture = beforeCutover().patch("/api/v1/namespaces/openbao/pods/openbao-0", {
      status: { initContainerStatuses },
    });
    assert.match(
      await briefed(fixture, { stage: "cutover" }),
      /Outage about 29 s \(including 22 s for your init containers\)/,
    );
  });

  it("names the new nodes, the restarts and the key shares after the replica count was raised", async () => {
    const grown = (from: number, replicas: number) =>
      briefed(withJournal(withShares(raftFixture()), landedWith(from)), {
        stage: "land",
        unseal: "people",
        replicas,
      });
    assert.match(
      await grown(1, 3),
      /^Stage replicas adds 2 nodes.* Stage verify tests a failover, and restarts openbao-0 once.* 3 unseal rounds in this run/,
    );
    assert.match(
      await grown(3, 5),
      /^Stage replicas adds 2 nodes, one at a time\. Outage none Key shares 2 unseal rounds in this run/,
    );
    assert.match(await grown(3, 3), /^Stage land has already passed/);
  });

  it("names every remaining stage if the target is stage land, and says that no rollback is possible afterwards", async () => {
    const text = await briefed(beforeCutover(), { stage: "land" });
    assert.match(
      text,
      /^Stage cutover .* Stage replicas .* Stage verify .* Stage land .* Rollback NOT POSSIBLE after stage land, unless it waits for your merge .*Stop the server of$/,
    );
  });

  for (const [delivery, row] of [
    ["flux", /Rollback NOT POSSIBLE after stage land, unless it waits for your merge/],
    ["argocd", /Rollback NOT POSSIBLE after stage land, unless it waits for your merge/],
    ["helm", /Rollback NOT POSSIBLE from stage land on/],
    ["external", /Rollback NOT POSSIBLE from stage land on/],
  ] as const)
    it(`says whether stage land may wait for a merge before it rules out a rollback, with delivery ${delivery}`, async () => {
      assert.match(await briefed(beforeCutover(), { stage: "land", delivery }), row);
    });

  it("does not announce the Helm values again in the run of stage land that follows the merge", async () => {
    const waiting = ["resume", "refused", { merge: { stage: "land" } }] as const;
    assert.match(
      await briefed(withJournal(raftFixture(), [...UNTIL_UNSEAL, waiting]), { stage: "land" }),
      /Stage land resumes what is paused, if it finds the new Helm values in Git\./,
    );
  });

  for (const delivery of ["argocd", "external"])
    it(`shows no old Helm value with delivery ${delivery}, and says that a Raft config is replaced`, async () => {
      const [fixture, config] = [externalSource(), configOf({ stage: "cutover", delivery })];
      const lines = await readChanges(fixture.kube, await fixture.readState(config), config);
      assert.deepEqual(lines.slice(0, 7), [
        "Changes to the Helm values:",
        "  server.standalone.enabled: false",
        "  server.ha.enabled: true",
        "  server.ha.replicas: 1",
        "  server.ha.raft.enabled: true",
        "  server.ha.raft.setNodeId: true",
        "Changes to the server config, which replaces any server.ha.raft.config:",
      ]);
    });

  it("announces no outage and no unseal round for the rest of a cutover in which the key holders have already unsealed Raft", async () => {
    const fixture = withJournal(
      withShares(standaloneFixture(), "openbao-0", { storage_type: "raft" }),
      UNTIL_UNSEAL,
    );
    assert.match(
      await briefed(fixture, { stage: "cutover", unseal: "people" }),
      /continues .* Outage none Key shares 0 unseal rounds in this run, 3 in total until/,
    );
  });

  it("says that a rollback does not stop the server if it already runs on file storage again", async () => {
    const text = await briefed(withJournal(standaloneFixture(), UNTIL_UNSEAL), {
      rollback: "discard-writes",
    });
    assert.match(text, /runs on the old storage, and is not stopped. Roll back the migration of$/);
  });

  it("says that nothing is lost in the rollback modes keep-writes and one-node", async () => {
    for (const rollback of ["keep-writes", "one-node"])
      assert.match(await briefed(withJournal(raftFixture(), UNTIL_UNSEAL), { rollback }), /Lost nothing/);
  });

  it("estimates a rollback's outage from the rollback's own trial, or from the cutover's trial until that has run", async () => {
    const measured = [
      ...UNTIL_UNSEAL,
      ["file-copy", "done", { entries: 9 }],
      ["trial", "done", { copyMs: 4000, diskMs: 1000, startCpuMs: 1000 }],
    ] as const;
    const briefedAfter = (entries: Parameters<typeof withJournal>[1]) =>
      briefed(withJournal(raftFixture(), entries), { rollback: "keep-writes" });
    assert.match(
      await briefedAfter(measured),
      /Outage about 15 s if the store has not grown since the cutover/,
    );
    assert.match(
      await briefedAfter([...measured, ["rollback-trial", "done", { extractMs: 10_000 }]]),
      /Outage about 31 s by the rollback's last trial/,
    );
  });

  it("says which writes are lost in a rollback that discards them, and asks whether to discard them", async () => {
    const text = await briefed(withJournal(raftFixture(), UNTIL_UNSEAL), { rollback: "discard-writes" });
    assert.match(
      text,
      /LOST every write since 2026-11-24T08:05:00.000Z, 55 minutes ago Not counted .*rotated and changed passwords.*will reject the old one DISCARD the writes on Raft of$/,
    );
  });

  it("mentions the failover test only if key holders unseal the servers and there are several replicas", async () => {
    const says = async (values: Record<string, unknown>) => {
      const config = configOf(values);
      return briefingOf(await beforeCutover().readState(config), config)
        .lines.join()
        .includes("Failover");
    };
    const configs = [{ unseal: "people" }, { unseal: "people", replicas: 1 }, {}];
    assert.deepEqual(await Promise.all(configs.map(says)), [true, false, false]);
  });

  it("shows the changes of the values and of the server config", async () => {
    const [fixture, config] = [beforeCutover(), configOf({ stage: "cutover" })];
    const lines = await readChanges(fixture.kube, await fixture.readState(config), config);
    assert.ok(
      lines.some((line) => /^ {2}server\.ha\.enabled: .* -> true$/.test(line)),
      lines.join("\n"),
    );
    assert.ok(
      lines.includes('  - storage "file" {') && lines.includes('  + storage "raft" {'),
      lines.join("\n"),
    );
    assert.match(
      lines.slice(-3).join("\n"),
      /\+ disable_standby_reads = true\n.*disable_cache = true\n.*old reads/,
    );
  });

  for (const credential of [
    'seal "transit" {\n  token = "CANARY"\n}',
    'seal "pkcs11" { pin = "CANARY" }',
    'seal "transit" {\n  token = <<E\nCANARY=\nE\n}',
    '# token = "CANARY"',
    'seal "pkcs11" {\n  pin = 7391 # CANARY\n}',
  ])
    it(`hides the credential in the diff of a server config that contains ${JSON.stringify(credential)}`, () => {
      const text = configDiff(
        'storage "file" {}',
        `${credential}\nstorage "raft" {\n  path = "/data"\n}`,
      ).join("\n");
      assert.doesNotMatch(text, /CANARY|7391/);
      assert.match(text, /\(hidden\)[^]*\+ storage "raft" \{\n {2}\+ {3}path = "\/data"/);
    });

  it("hides a credential in the diff of a server config in JSON", () => {
    const after = { seal: { transit: { token: "CANARY" } }, storage: { raft: {} } };
    assert.doesNotMatch(
      [...configDiff({}, after), ...configDiff("{}", JSON.stringify(after))].join("\n"),
      /CANARY/,
    );
  });
});

describe("the briefing that the command stage shows before it asks for approval, with delivery external,", () => {
  const LAND = { stage: "land", delivery: "external" };
  const source = () => withJournal(externalSource(), UNTIL_BACKUP);

  it("says when the user must commit values, and that Argo CD's automatic sync will be switched off", async () => {
    const fixture = source();
    fixture.kube.put(APPLICATION, application({ automated: { selfHeal: true } }));
    const text = await briefed(fixture, LAND);
    assert.match(text, /Your part .*commit.*in stage cutover and in stage replicas.* only when the run asks/);
    assert.match(text, /Argo CD the automatic sync of argocd\/openbao is switched off/);
  });

  it("mentions neither Argo CD nor Helm values that the user must keep, before stage land in a cluster without Argo CD", async () => {
    assert.doesNotMatch(await briefed(source(), LAND), /values to keep|Argo CD/);
  });

  it("says that the user must apply the old Helm values in a rollback", async () => {
    assert.match(
      await briefed(withRaftValues(source()), { ...LAND, rollback: "keep-writes" }),
      /Your part .*old Helm values/,
    );
  });

  it("shows that the replica count is 1 in stage cutover, and 3 afterwards", async () => {
    const [fixture, config] = [source(), configOf(LAND)];
    const lines = await readChanges(fixture.kube, await fixture.readState(config), config);
    assert.ok(lines.includes("  server.ha.replicas: 1 in stage cutover, then 3"), lines.join("\n"));
  });
});
