import assert from "node:assert/strict";
import { unseal } from "../../../../components/cli/servers/unsealCommand.ts";
import { NoAnswer } from "../../../../components/openbao/openBaoClient.ts";
import { addPod, NS, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { landedWith } from "../../../support/fixtures/movedStates.ts";
import { prints } from "../../../support/printed.ts";
import { podPath, type OperatedCluster } from "../../cli/servers/operatedCluster.ts";
import { LOGS, screenOf, threeVoters, withLog } from "./realLogs.ts";

/** A number is the applied index of an unsealed server. "no pod" keeps the claim, and "unbound" has a new one without a volume. */
type Server =
  | number
  | "sealed"
  | "empty"
  | "joining"
  | "hangs joining"
  | "no pod"
  | "no claim"
  | "pending"
  | "unbound"
  | "restoring";

const LABELS: Record<Exclude<Server, number>, string> = {
  sealed: "is sealed",
  empty: "is empty",
  joining: "is trying to join",
  "hangs joining": "hangs while it joins",
  "no pod": "has a claim but no pod",
  "no claim": "has neither pod nor claim",
  pending: "is Pending",
  unbound: "has a new, unbound claim",
  restoring: "waits for a volume from a snapshot",
};

/** Describes the servers for a test's title. */
const inWords = (servers: readonly Server[]): string =>
  servers
    .map(
      (kind, n) =>
        `openbao-${n} ${typeof kind === "number" ? `is unsealed at Raft index ${kind}` : LABELS[kind]}`,
    )
    .join("; ");

const RECOVERY = /SURVIVOR=|peers\.json/;
const HARMFUL = /Allow the TCP ports|The data is intact|lost, restore a snapshot/;

/** Returns a cluster after stage land in which no server is active. */
function leaderless(...servers: Server[]): OperatedCluster {
  const cluster = threeVoters();
  const { fixture } = cluster;
  fixture.patch(STATEFUL_SET, { spec: { replicas: servers.length } });
  const model = cluster.server(2);
  servers.forEach((kind, n) => {
    addPod(fixture, n);
    const server = { ...model, seal: { ...model.seal }, isLeader: false, health: 429 };
    fixture.servers[`openbao-${n}`] = server;
    if (typeof kind === "number") {
      Object.assign(server, { applied: kind, lastIndex: kind });
      return withLog(fixture, n, LOGS.withoutPeers);
    }
    server.health = kind === "empty" ? 501 : 503;
    Object.assign(server.seal, { sealed: true, initialized: kind !== "empty" });
    const phase = ["pending", "unbound", "restoring"].includes(kind) ? "Pending" : "Running";
    fixture.patch(podPath(n), { status: { phase, conditions: [{ type: "Ready", status: "False" }] } });
    if (kind === "empty" || kind.endsWith("joining")) withLog(fixture, n, LOGS.redirectedToLostLeader);
    if (kind === "hangs joining") server.failure = new NoAnswer("no answer within 10 ms");
    if (kind.startsWith("no ")) fixture.kube.drop(podPath(n));
    const claim = `${NS}/persistentvolumeclaims/data-openbao-${n}`;
    if (kind === "no claim") fixture.kube.drop(claim);
    if (kind === "restoring") fixture.patch(claim, { spec: { dataSourceRef: { kind: "VolumeSnapshot" } } });
    if (kind === "unbound" || kind === "restoring")
      fixture.patch(claim, { spec: { volumeName: null }, status: { phase: "Pending" } });
  });
  return cluster;
}

const screenWith = (...servers: Server[]) => screenOf(leaderless(...servers).fixture);

describe("the diagnosis of a lost quorum", () => {
  for (const [servers, survivor] of [
    [[49, "empty", "no claim"], 0],
    [["empty", "no claim", 49], 2],
    [[49, "unbound", "no claim"], 0],
    [["empty", 49, "empty"], 1],
    [[49, "joining", "no claim"], 0],
    [[49, "hangs joining", "no claim"], 0],
    [["empty", 48, "empty", 49, "no claim"], 3],
  ] as const)
    it(`names openbao-${survivor} as the server to recover from, with the names for the manual's commands, if ${inWords(servers)}`, async () => {
      const { state, served, text } = await screenWith(...servers);
      assert.deepEqual([state, served], ["lost-quorum", false]);
      assert.match(text, /the quorum is lost, because \d of \d servers have no Raft data/);
      const names = `NS=openbao STS=openbao REPLICAS=${servers.length} SURVIVOR=openbao-${survivor} STORE=/openbao/data`;
      assert.ok(text.includes(`docs/lost-quorum.md, with these names: ${names}`), text);
      assert.doesNotMatch(text, HARMFUL);
    });

  for (const [title, applied, hasDoubt] of [
    ["the longer log, if the applied indexes are equal", 49, false],
    ["the longer log, and names the other choice, if the other server has applied more", 48, true],
  ] as const)
    it(`prefers ${title}`, async () => {
      const cluster = leaderless(49, applied, "empty", "empty", "empty");
      cluster.server(1).lastIndex = 60;
      const { text } = await screenOf(cluster.fixture);
      assert.match(text, /SURVIVOR=openbao-1 /);
      assert.equal(/Only in that case, set SURVIVOR to openbao-0/.test(text), hasDoubt);
    });

  for (const [servers, state, says] of [
    [["sealed", "no claim", "no claim"], "lost-quorum", /probably lost.*First unseal.*npm run unseal/],
    [
      [49, "sealed", "empty", "empty", "empty"],
      "lost-quorum",
      /openbao-1 has Raft data, but does not reveal/,
    ],
    [[49, "pending", "empty", "empty", "empty"], "lost-quorum", /not known what claim data-openbao-1 /],
    [["empty", "no claim", "no pod"], "lost-quorum", /not known what claim data-openbao-2 .* HELD=2 /],
    [["empty", "no pod", "no pod"], "no-leader", /from starting openbao-1 and openbao-2.* HELD='1 2' /],
    [["joining", "no pod", "no pod"], "no-leader", / HELD='1 2' /],
    [["hangs joining", "no pod", "no pod"], "no-leader", / HELD='1 2' /],
    [[49, "empty", "no pod"], "no-leader", /not known what claim data-openbao-2 .* HELD=2 /],
    [[49, "empty", "pending"], "no-leader", /pod openbao-2 is Pending.*describe pod openbao-2/],
    [[49, "pending", "no claim"], "no-leader", /day-after\.md#a-dead-node/],
    [[49, "restoring", "restoring"], "no-leader", /is Pending/],
    [[49, "empty", "sealed"], "no-leader", /npm run unseal/],
    [[49, "sealed", "sealed"], "no-leader", /npm run unseal/],
    [[49, "sealed", "no pod"], "no-leader", /npm run unseal/],
  ] as const)
    it(`offers no recovery, and blames neither the network nor a volume, if ${inWords(servers)}`, async () => {
      const screen = await screenWith(...servers);
      assert.equal(screen.state, state);
      assert.match(screen.text, says);
      assert.doesNotMatch(screen.text, RECOVERY);
      assert.doesNotMatch(screen.text, HARMFUL);
    });

  for (const [replicas, servers] of [
    [1, ["empty", 49, "no pod"]],
    [1, ["empty", "no claim", 49]],
    [1, ["no pod", "no pod", 49]],
    [1, ["no pod", "sealed", "no pod"]],
    [1, ["empty", "no pod", "no pod"]],
    [3, [49, "empty", "empty", "no pod", "no pod"]],
  ] as const)
    it(`first advises scaling the StatefulSet from ${replicas} back to ${servers.length} replicas if ${inWords(servers)}`, async () => {
      const { fixture } = leaderless(...servers);
      fixture.patch(STATEFUL_SET, { spec: { replicas } });
      const { text } = await screenOf(fixture);
      assert.match(text, new RegExp(`kubectl .*patch statefulset openbao .*"replicas":${servers.length}`));
      assert.doesNotMatch(text, /REPLICAS=|, restore a snapshot/);
    });

  it("compares no indexes of servers that belong to different clusters, although neither has a leader", async () => {
    const cluster = leaderless("empty", "empty", 300, "empty", 120);
    cluster.server(2).seal["cluster_id"] = "new";
    const { state, text } = await screenOf(cluster.fixture);
    assert.equal(state, "split");
    assert.doesNotMatch(text, RECOVERY);
  });

  it("does not say that an empty server keeps the later pods from starting if its readiness probe will pass", async () => {
    const { fixture } = leaderless("empty", "no pod", "no pod");
    const readinessProbe = { httpGet: { path: "/v1/sys/health?standbyok=true&uninitcode=204" } };
    const containers = [{ name: "openbao", readinessProbe }];
    fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    assert.doesNotMatch((await screenOf(fixture)).text, /HELD=/);
  });

  it("offers no recovery if all servers have their data but cannot reach each other", async () => {
    const { state, text } = await screenWith(49, 49, 49);
    assert.equal(state, "cut-off");
    assert.doesNotMatch(text, RECOVERY);
  });

  it("does not report a claim as lost if the claims cannot be read", async () => {
    const { fixture } = leaderless(49, "empty", "no claim");
    fixture.kube.fail("get", `${NS}/persistentvolumeclaims`, 403, "Forbidden");
    const { state, text } = await screenOf(fixture);
    assert.equal(state, "no-leader");
    assert.match(text, /not known what claim data-openbao-2 /);
  });

  it("counts a server that has joined, and is sealed again, as one with data", async () => {
    const { fixture } = leaderless(49, "sealed", "no claim");
    const { state } = await screenOf(withLog(fixture, 1, LOGS.redirectedToLostLeader + LOGS.joined));
    assert.equal(state, "no-leader");
  });

  it("does not count the servers that have not joined yet", async () => {
    const cluster = leaderless("sealed", "empty", "no claim").journal(...landedWith(1));
    assert.equal((await screenOf(cluster.fixture)).state, "sealed");
  });

  it("advises restoring a snapshot, and does not call the data intact, if every server is empty", async () => {
    const { state, text } = await screenWith("empty", "empty", "empty");
    assert.equal(state, "empty");
    assert.match(text, /restore a snapshot/);
    assert.doesNotMatch(text, /intact/);
  });

  it("warns against deleting the survivor's claim if an empty server was initialised, and is active", async () => {
    const cluster = leaderless(3, "no claim", 49);
    Object.assign(cluster.server(0), { health: 200, isLeader: true }).seal["cluster_id"] = "new";
    const { state, text } = await screenOf(cluster.fixture);
    assert.equal(state, "split");
    assert.match(text, /Do not delete a claim.*#an-empty-server-was-initialised/);
  });
});

describe("the command unseal without a quorum", () => {
  for (const follower of ["empty", "joining"] as const)
    it(`fails at once with the advice for a lost quorum, and sends no key to a follower that is ${follower}`, async () => {
      const cluster = leaderless(49, follower, "no claim");
      await assert.rejects(unseal(cluster.command()), prints(/the quorum is lost[^]*SURVIVOR=openbao-0/));
      assert.deepEqual(cluster.events, []);
      assert.doesNotMatch(cluster.said.join(), /waiting for/);
    });

  it("unseals a recovered server, and waits for it to elect itself", async () => {
    const cluster = leaderless("sealed", "joining", "no claim");
    cluster.onEvent = (event) => {
      if (event !== "key 0") return;
      setTimeout(() => Object.assign(cluster.start(2).server(0), { health: 200, isLeader: true }), 100);
    };
    await unseal(cluster.command());
    assert.deepEqual(cluster.events, ["key 0", "key 1", "key 2"]);
  });
});
