import assert from "node:assert/strict";
import { unseal } from "../../../../components/cli/servers/unsealCommand.ts";
import { NoKey } from "../../../../components/openbao/keys/keySecret.ts";
import { EXIT } from "../../../../components/steps/runStep.ts";
import { JOURNAL, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { LANDED, OperatedCluster, podPath } from "./operatedCluster.ts";
import { prints } from "../../../support/printed.ts";
import { refuses } from "../../../support/refuses.ts";
import { UNTIL_RESTART, withCopy } from "../../../support/fixtures/cutover/unwatchedCutover.ts";

function restarted(ordinals = [0, 1, 2], replicas = 3): OperatedCluster {
  const cluster = new OperatedCluster(replicas);
  cluster.overrides = { token: () => assert.fail("the command must not read a token") };
  for (const n of ordinals) cluster.start(n);
  return cluster;
}

async function sendsKeysTo(cluster: OperatedCluster, ordinals: number[]): Promise<void> {
  assert.equal(await unseal(cluster.command()), EXIT.done);
  assert.deepEqual(
    cluster.events,
    ordinals.map((n) => `key ${n}`),
  );
}

describe("the command unseal", () => {
  it("takes no Lease if nothing is sealed", async () => {
    assert.equal(await unseal({ ...restarted([]).command(), withLease: () => assert.fail() }), EXIT.done);
  });

  it("unseals pods that appear one after another", async () => {
    const cluster = restarted();
    cluster.fixture.kube.drop(podPath(1)).drop(podPath(2));
    cluster.onEvent = (event) =>
      event !== "key 2" && setTimeout(() => cluster.start(cluster.events.length), 50);
    await sendsKeysTo(cluster, [0, 1, 2]);
  });

  it("ends only when the last server knows the leader, because it answers clients with 500 until then", async () => {
    const cluster = restarted([2]);
    const know = (n: number, address: string) => Object.assign(cluster.server(n), { leaderAddress: address });
    [0, 1].forEach((n) => know(n, "http://leader"));
    know(2, "");
    cluster.onEvent = () => setTimeout(() => know(2, "http://leader"), 800);
    await sendsKeysTo(cluster, [2]);
    assert.equal(cluster.server(2).leaderAddress, "http://leader");
  });

  it("unseals a single node", () => sendsKeysTo(restarted([0], 1), [0]));

  it("waits until the cutover's init container has copied the data, and then unseals the server", async () => {
    const cluster = restarted([0], 1).journal(...UNTIL_RESTART);
    withCopy(cluster.fixture, "running");
    setTimeout(() => withCopy(cluster.start(0).fixture, "done"), 200);
    await sendsKeysTo(cluster, [0]);
    assert.match(cluster.said.join(), /Stage cutover is not complete/);
  });

  it("points to the init container's log if the cutover's copy has failed", async () => {
    const cluster = restarted([0], 1).journal(...UNTIL_RESTART);
    withCopy(cluster.fixture, "failed");
    await refuses(
      unseal(cluster.command()),
      "F72",
      /deleted none of your data/,
      /logs openbao-0 -c copy-to-raft/,
    );
  });

  it("unseals all servers even if the journal is empty", () => sendsKeysTo(restarted().journal(), [0, 1, 2]));

  it("accepts an unseal key that was changed after the migration", () =>
    sendsKeysTo(
      restarted([1]).journal(["key-proof", "done", { store: "s", fingerprint: "old" }], ...LANDED),
      [1],
    ));

  it("unseals a node with an empty volume last, after it has joined the leader", async () => {
    const cluster = restarted();
    cluster.server(0).seal["initialized"] = false;
    cluster.onEvent = (event) => event === "key 2" && (cluster.server(0).seal["initialized"] = true);
    await sendsKeysTo(cluster, [1, 2, 0]);
  });

  for (const [name, spoil, cause] of [
    ["is down", (one) => one.failToPull(0), /openbao-0 is Pending \(ImagePullBackOff\)/],
    ["rejects the key", (one) => one.rejecting.push(0), /does not unseal openbao-0/],
  ] satisfies [string, (one: OperatedCluster) => unknown, RegExp][])
    it(`unseals the other two servers, and reports the first, if the first pod ${name}`, async () => {
      const cluster = restarted();
      spoil(cluster);
      await refuses(unseal(cluster.command()), "F43", cause, /OpenBao is available/);
      assert.deepEqual(cluster.events, ["key 1", "key 2"]);
    });

  for (const [name, spoil, hazard] of [
    ["that runs on the old file storage", (one) => (one.server(0).seal["storage_type"] = "file"), "I4"],
    ["with an uninitialised store", (one) => (one.server(0).seal["initialized"] = false), "F43"],
    ["that waits for a seal migration", (one) => (one.server(0).seal["migration"] = true), "F43"],
    ["in stage harden's seal migration", (one) => one.journal(...LANDED, ["seal-migration", "act"]), "I45"],
    ["that the cutover has stopped", (one) => one.journal(["stop", "act"]), "F72"],
    ["whose writes a rollback is discarding", (one) => one.journal(["rollback-begin", "act"]), "F43"],
  ] satisfies [string, (one: OperatedCluster) => unknown, string][])
    it(`sends no key to a server ${name}`, async () => {
      const cluster = restarted([0], 1);
      spoil(cluster);
      await refuses(unseal(cluster.command()), hazard);
      assert.deepEqual(cluster.events, []);
    });

  for (const [name, config, entries] of [
    [
      "that a migration by restore has not stopped yet",
      { carry: "restore", snapshot: { file: "a.snap", from: "source" } },
      [["stop", "act"]],
    ],
    [
      "that stays on Raft because the rollback only goes back to one node",
      {},
      [
        ["rollback-stop", "done"],
        ["rollback-begin", "act", { way: "one-node" }],
      ],
    ],
  ] as const)
    it(`unseals a server ${name}`, async () => {
      const cluster = restarted([0], 1).journal(...entries);
      await unseal(cluster.command(config));
      assert.deepEqual(cluster.events, ["key 0"]);
    });

  const BEFORE_SCALE = [
    ["unseal-0", "done"],
    ["rollback-begin", "act", { way: "keep-writes" }],
    ["rollback-stop", "act"],
  ] as const;

  it("unseals a server that a rollback has not stopped yet, and waits until it leads", async () => {
    const cluster = restarted([0], 1).journal(...BEFORE_SCALE);
    cluster.onEvent = () => {
      Object.assign(cluster.server(0), { isLeader: false, health: 429 });
      setTimeout(() => cluster.setSealed(0, false), 800);
    };
    await sendsKeysTo(cluster, [0]);
  });

  for (const [name, spoil] of [
    ["after a rollback has stopped it", (one) => one.journal(...BEFORE_SCALE, ["rollback-stop", "done"])],
    ["that a rollback has scaled to 0", (one) => one.fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } })],
    [
      "that has started on the out-of-date file storage before the rollback's stop",
      (one) => (one.apply("2.4.0", { storage: "file" }).start(0).server(0).seal["storage_type"] = "file"),
    ],
  ] satisfies [string, (one: OperatedCluster) => unknown][])
    it(`sends no key to a server ${name}`, async () => {
      const cluster = restarted([0], 1).journal(...BEFORE_SCALE);
      spoil(cluster);
      await refuses(unseal(cluster.command()), "F72");
      assert.deepEqual(cluster.events, []);
    });

  it("sends no key if the journal cannot be read", async () => {
    const cluster = restarted();
    cluster.fixture.kube.answer("get", JOURNAL, () => assert.fail("forbidden"));
    await assert.rejects(unseal(cluster.command()), /the journal: .* could not be read/);
    assert.deepEqual(cluster.events, []);
  });

  it("sends no key to a follower that stage replicas is still adding", async () => {
    const cluster = restarted([2]).journal(["follower-2", "act"]);
    await refuses(unseal(cluster.command()), "F43", /stage replicas decides/);
    assert.deepEqual(cluster.events, []);
  });

  it("sends no key to a server with auto-unseal, and points to its log if it stays sealed", async () => {
    const cluster = restarted([0], 1);
    Object.assign(cluster.server(0).seal, { type: "transit", recovery_seal: true });
    await assert.rejects(
      unseal(cluster.command()),
      prints(/has auto-unseal/, /logs openbao-0/, /NOT available/),
    );
    assert.deepEqual(cluster.events, []);
  });

  it("sends no key if the pod's postStart hook unseals the server in time", async () => {
    const cluster = restarted([1]);
    cluster.fixture.patch(podPath(1), {
      spec: { containers: [{ name: "openbao", lifecycle: { postStart: {} } }] },
    });
    setTimeout(() => cluster.setSealed(1, false), 500);
    await sendsKeysTo(cluster, []);
  });

  it("asks the key holders, and sends no key itself, once stage harden has given them shares", async () => {
    const cluster = restarted([1]).journal(...LANDED, ["harden-shares", "done"]);
    await assert.rejects(unseal(cluster.command()), /for the key holders to unseal openbao-1/);
    assert.match(cluster.said.join(), /exec -it openbao-1 -c openbao -- bao operator unseal/);
    assert.deepEqual(cluster.events, []);
  });

  it("shows how to unseal by hand if the key is missing", async () => {
    const cluster = restarted([1]);
    cluster.overrides = { keys: () => Promise.reject(new NoKey("no key file")) };
    await refuses(unseal(cluster.command()), "F25", /openbao-1 -- bao operator unseal/);
  });
});
