import assert from "node:assert/strict";
import { remedyOf, remedyText } from "../../../components/config/remedy.ts";
import { loadInventory, saveInventory } from "../../../components/openbao/inventory/inventoryStore.ts";
import { Refused, type AnyContext, type Step } from "../../../components/run/step.ts";
import { compareCutover } from "../../../components/steps/cutover/compareCutover.ts";
import { cutoverInventory } from "../../../components/steps/cutover/cutoverInventory.ts";
import { compareRestarted } from "../../../components/steps/verify/compareRestarted.ts";
import { failoverDrill } from "../../../components/steps/verify/failoverDrill.ts";
import { served } from "../../support/fakes/comparing.ts";
import { fakeServer, intercepted, peer } from "../../support/fakes/fakeOpenBao.ts";
import { ModelOpenBao, modelContent } from "../../support/fakes/modelOpenBao.ts";
import { OPENBAO_2_7 } from "../../support/fixtures/openBao27.ts";
import { auditFailure, MISSING_PLUGIN } from "../../support/fixtures/setupLogs.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../support/simulatedTime.ts";
import { storeOf } from "../../support/fixtures/inventoryAccess.ts";

const PODS = ["openbao-0", "openbao-1", "openbao-2"];
const FOLLOWERS = PODS.slice(1);

/** Three servers. Their namespace team/ has a secrets engine and an auth method of types that the inventory does not know. */
class Cluster {
  readonly fixture = new StepFixture("failover-drill").statefulSet(3).rendered("raft");
  /** The servers on which `deadPath` gives `deadReply`. */
  deadOn: readonly string[] = [];
  deadPath = "shelf/";
  deadReply: { status: number; body: unknown } = OPENBAO_2_7.mountWithoutPlugin;
  accepted: readonly string[] = [];
  /** The winners of the next elections. Afterwards openbao-0 and openbao-1 take turns. */
  winners: string[] = [];
  /** The time of each step-down. */
  readonly stepDowns: number[] = [];
  private readonly model = new ModelOpenBao({
    ...modelContent(),
    more: { "LIST sys/namespaces": { keys: ["team/"] } },
  });

  constructor() {
    for (const pod of PODS) {
      this.fixture.servers[pod] = { ...fakeServer("raft", "test-token"), peers: PODS.map((_, n) => peer(n)) };
      this.fixture.pod(pod);
    }
    this.leader = "openbao-0";
  }

  get leader(): string {
    return PODS.find((pod) => this.fixture.servers[pod]!.isLeader)!;
  }

  set leader(leader: string) {
    for (const pod of PODS) this.fixture.servers[pod]!.isLeader = pod === leader;
  }

  get context(): AnyContext {
    const context = this.fixture.with({ replicas: 3, accepted: this.accepted });
    const bao = intercepted({ bao: served(context, this.model) }, ({ pod, path, call }) => {
      if (path === "/v1/sys/step-down") {
        this.stepDowns.push(performance.now());
        this.leader = this.winners.shift() ?? (pod === "openbao-0" ? "openbao-1" : "openbao-0");
        return { status: 204, body: {} };
      }
      if (call?.namespace !== "team/") return undefined;
      if (path === `/v1/${this.deadPath}?help=1` && this.deadOn.includes(pod)) return this.deadReply;
      if (path === "/v1/sys/mounts") return { status: 200, body: { data: { "shelf/": { type: "shelf" } } } };
      if (path === "/v1/sys/auth") return { status: 200, body: { data: { "door/": { type: "door" } } } };
      return undefined;
    });
    return { ...context, bao };
  }

  /** @param hasRecord false for the inventory of an earlier release */
  async inventoried(hasRecord = true): Promise<this> {
    await cutoverInventory.act(this.context);
    const { mountsNotWorking, ...inventory } = (await loadInventory(storeOf(this.fixture.kube), "cutover"))!;
    assert.ok(mountsNotWorking);
    if (!hasRecord) await saveInventory(storeOf(this.fixture.kube), "cutover", inventory);
    return this;
  }

  log(pod: string, text: string): void {
    this.fixture.kube.answer("text", `/api/v1/namespaces/openbao/pods/${pod}/log`, () => text);
  }

  /** Runs a step that has to refuse, and records the refusal as a run does. */
  async refusal(step: Step) {
    const error = await step.act(this.context).then(
      () => assert.fail("the step has passed"),
      (thrown: unknown) => thrown,
    );
    if (!(error instanceof Refused)) throw error;
    await this.context.journal.append({ step: step.id, beat: "refused", observed: error.observed ?? {} });
    const remedy = remedyText(remedyOf(error), { stack: "prod", namespace: "openbao" });
    return { message: error.message, remedy, id: /id ([\w-]{8})/.exec(error.message)?.[1] ?? "" };
  }
}

describe("the failover test with a mount that does not work on some or all servers (F71)", () => {
  simulateTime();

  async function broken(hasRecord = true): Promise<Cluster> {
    return Object.assign(await new Cluster().inventoried(hasRecord), { deadOn: FOLLOWERS });
  }

  for (const deadPath of ["shelf/", "auth/door/"])
    it(`refuses if the mount ${deadPath} does not work on the followers, hands the leadership back, and keeps the path out of the journal`, async () => {
      const cluster = Object.assign(await broken(), { deadPath });
      const { message, remedy } = await cluster.refusal(failoverDrill);
      assert.match(message, /^openbao-1 cannot serve requests to 1 mount .* on to openbao-0.*\[F71\]$/);
      assert.deepEqual(
        [cluster.leader, message.includes("team/"), remedy.includes(`team/${deadPath}`)],
        ["openbao-0", false, true],
      );
    });

  it("hands the leadership back only when the former leader can become active again", async () => {
    const cluster = await broken();
    await cluster.refusal(failoverDrill);
    const [first = 0, second = 0] = cluster.stepDowns;
    assert.ok(second - first >= 11_000, `${second - first} ms`);
  });

  it("says that clients fail now, and how to end that, if the leadership does not return", async () => {
    const cluster = Object.assign(await broken(), { winners: [...FOLLOWERS, ...FOLLOWERS] });
    cluster.log("openbao-2", MISSING_PLUGIN);
    const { message, remedy } = await cluster.refusal(failoverDrill);
    assert.match(message, /failing NOW, because the failover test has made openbao-2 the leader/);
    assert.match(
      remedy,
      /Log of openbao-2: .*no such file.*exec openbao-2 -- mkdir -p \/openbao\/plugins\n.*cp FILE openbao-2:\/openbao\/plugins\/shelf\n.*reload -namespace=team\/ -mounts=shelf\//s,
    );
  });

  for (const hasRecord of [true, false])
    for (const leader of ["openbao-0", "openbao-1"])
      it(`refuses again in the next run while ${leader} leads, ${hasRecord ? "with" : "without"} a record of which mounts worked before the cutover`, async () => {
        const cluster = await broken(hasRecord);
        await cluster.refusal(failoverDrill);
        cluster.leader = leader;
        assert.match((await cluster.refusal(failoverDrill)).message, /^openbao-1 cannot serve/);
      });

  it("passes once the user has accepted the mount's id", async () => {
    const cluster = await broken();
    cluster.accepted = [(await cluster.refusal(failoverDrill)).id];
    assert.equal((await failoverDrill.act(cluster.context)).to, "openbao-1");
  });

  it("passes without a warning if the mount did not work before the cutover either", async () => {
    const cluster = await Object.assign(new Cluster(), { deadOn: PODS }).inventoried();
    await failoverDrill.act(cluster.context);
    assert.doesNotMatch(cluster.fixture.said.join("\n"), /F71/);
  });

  it("only warns if the mount works on no server, and an earlier release has not recorded whether it worked before the cutover", async () => {
    const cluster = Object.assign(await broken(false), { deadOn: PODS });
    await failoverDrill.act(cluster.context);
    assert.match(cluster.fixture.said.join("\n"), /warning: openbao-1 has 1 mount .* not known whether/);
  });

  it("only warns if the mount answers with an unspecific HTTP 500", async () => {
    const deadReply = { status: 500, body: { errors: ["internal error"] } };
    const cluster = Object.assign(await broken(), { deadReply });
    await failoverDrill.act(cluster.context);
    assert.match(cluster.fixture.said.join("\n"), /warning: openbao-1 has 1 mount that gave no clear answer/);
  });
});

describe("the comparison of the content, if a mount has stopped working (F71),", () => {
  simulateTime();

  it("refuses directly after the cutover", async () => {
    const cluster = Object.assign(await new Cluster().inventoried(), { deadOn: PODS });
    assert.match(
      (await cluster.refusal(compareCutover)).message,
      /failing NOW, because openbao-0 is the leader/,
    );
  });

  it("keeps refusing in stage verify until the mount works on the followers, even if openbao-0, on which it works, leads again", async () => {
    const cluster = Object.assign(await new Cluster().inventoried(), {
      deadOn: FOLLOWERS,
      leader: "openbao-1",
    });
    await cluster.refusal(compareRestarted);
    cluster.leader = "openbao-0";
    assert.match((await cluster.refusal(compareRestarted)).message, /^openbao-1 cannot serve/);
    cluster.deadOn = [];
    assert.equal((await compareRestarted.act(cluster.context)).lost, 0);
  });
});

describe("the failover test with a follower that cannot become active (F70)", () => {
  simulateTime();

  for (const winner of ["openbao-0", "openbao-2"])
    it(`names that follower and its cause after one step-down, if ${winner} takes over`, async () => {
      const cluster = Object.assign(new Cluster(), { winners: [winner] });
      cluster.log("openbao-1", auditFailure());
      const { message, remedy } = await cluster.refusal(failoverDrill);
      assert.match(message, new RegExp(`^openbao-1 cannot become active.* ${winner} is the active node now`));
      assert.match(remedy, /exec openbao-1 -- sh -c .* \/openbao\/trail/);
      assert.equal(cluster.stepDowns.length, 1);
    });
});
