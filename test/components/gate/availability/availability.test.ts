import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { statusJson } from "../../../../components/gate/status/status.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import {
  BATCH,
  configOf,
  NS,
  raftFixtureAfter,
  SECRET,
  STATEFUL_SET,
  withServices,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { sealed } from "../../../support/fixtures/movedStates.ts";
import { withLog } from "../diagnosis/realLogs.ts";

const NOT_READY = { status: { conditions: [] } };
const WEAK_PROBE = { httpGet: { path: "/v1/sys/health?standbyok=true&sealedcode=204" } };
const landed = (publishes: boolean, probe?: object) =>
  withServices(raftFixtureAfter("land"), publishes, probe);
const sealFollower = (fixture: GateFixture) =>
  sealed(fixture, "openbao-2").patch(`${NS}/pods/openbao-2`, NOT_READY);

async function statusIn(fixture: GateFixture, values: Record<string, unknown> = {}) {
  fixture.kube.drop(SECRET);
  const status = await readStatus(configOf({ stage: "land", ...values }), fixture.access, "prod");
  return { ...JSON.parse(statusJson(status)), text: statusLines(status).join(" ") };
}

describe("the status command's report on availability, without a token,", () => {
  it("says that one of three healthy servers may fail, and reads no Secret", async () => {
    const fixture = landed(false);
    const { text, availability } = await statusIn(fixture);
    assert.match(
      text,
      /3 of 3 servers are working, so 1 server may fail\. The Services send clients only to/,
    );
    assert.deepEqual([availability.failuresTolerated, availability.fix], [1, undefined]);
    assert.ok(!fixture.kube.reads.some((path) => path.includes("/secrets")));
  });

  it("names a sealed follower in the headline", async () =>
    assert.match(
      (await statusIn(sealFollower(landed(false)))).text,
      /OpenBao is available, but openbao-2 is sealed\./,
    ));

  it("says that no server may fail until the leader has given the followers their votes", async () => {
    const members = (...suffrages: string[]) => {
      const servers = suffrages.map(
        (one, n) => `{Suffrage:${one} ID:id${n} Address:openbao-${n}.openbao-internal:8201}`,
      );
      return `2027-01-08T22:00:00.000Z [INFO]  storage.raft: updating configuration: command=AddVoter servers="[${servers.join(" ")}]"\n`;
    };
    const joined = members("Voter", "Nonvoter", "Nonvoter");
    const { text, availability } = await statusIn(withLog(landed(false), 0, joined));
    assert.match(text, /has not given a vote to openbao-1 and openbao-2 yet\. Stop no server/);
    assert.equal(availability.failuresTolerated, 0);
    const promoted = withLog(landed(false), 0, joined + members("Voter", "Voter", "Voter"));
    assert.match((await statusIn(promoted)).text, /so 1 server may fail/);
  });

  for (const [what, plant] of Object.entries<(fixture: GateFixture) => unknown>({
    "is sealed": sealFollower,
    "does not answer": ({ servers }) => (servers["openbao-2"]!.up = false),
    "belongs to another cluster": ({ servers }) => (servers["openbao-2"]!.seal["cluster_id"] = "other"),
    "was removed by scaling down": (fixture) =>
      fixture.patch(STATEFUL_SET, { spec: { replicas: 2 } }).kube.drop(`${NS}/pods/openbao-2`),
  }))
    it(`says that no more server may fail while a follower ${what}`, async () => {
      const fixture = landed(false);
      plant(fixture);
      const { text, clients } = await statusIn(fixture);
      assert.match(
        text,
        /2 of 3 servers are working, so NO more server may fail\. The Services send clients only/,
      );
      assert.equal(clients.served, true);
    });

  it("names the Services that send clients to a sealed server, the Helm values that prevent it, and the command unseal", async () => {
    const { text, availability } = await statusIn(sealFollower(landed(true)));
    const pods = ["openbao-0", "openbao-1", "openbao-2"];
    assert.deepEqual(availability.services, [
      { name: "openbao", pods, protectsClients: false, failingPods: ["openbao-2"] },
      { name: "openbao-active", pods: ["openbao-0"], protectsClients: false, failingPods: [] },
      { name: "openbao-ui", pods, protectsClients: false, failingPods: ["openbao-2"] },
    ]);
    assert.match(
      text,
      /server: +service: +publishNotReadyAddresses: false +ui: +publishNotReadyAddresses: false Let Flux/,
    );
    assert.match(text, /To unseal openbao-2: +npm run unseal -- prod/);
  });

  it("says that the active Service is empty while the leader's pod is not ready", async () => {
    const { text } = await statusIn(landed(false).patch(`${NS}/pods/openbao-0`, NOT_READY));
    assert.match(text, /Requests FAIL now: Service openbao-active has no ready pod/);
  });

  it("says that the active Service still sends clients to a former leader that hangs", async () => {
    const hung = { ...NOT_READY, metadata: { labels: { "openbao-active": "true" } } };
    const fixture = landed(true).patch(`${NS}/pods/openbao-1`, hung);
    fixture.servers["openbao-1"]!.up = false;
    assert.match((await statusIn(fixture)).text, /Service openbao-active sends some to openbao-1/);
  });

  it("advises only a stricter readiness probe and a restart if a sealed server's pod is Ready", async () => {
    const { text, availability } = await statusIn(sealed(landed(false, WEAK_PROBE), "openbao-2"));
    assert.match(text, /Service openbao sends some to openbao-2/);
    assert.match(
      availability.fix,
      /:\n +server:\n +readinessProbe:\n +path: \/v1\/sys\/health\?standbyok=true\nLet[^]*restart -- prod$/,
    );
  });

  for (const [cause, make] of Object.entries({
    "Helm value publishNotReadyAddresses": () => landed(true),
    "readiness probe": () => landed(false, WEAK_PROBE),
  }))
    it(`does not advise to change the ${cause} if an unsealer could then no longer reach sealed servers through the Service`, async () => {
      const fixture = make();
      const containers = [
        { name: "u", command: ["sh", "-c", "bao operator unseal -address=http://openbao:8200 $KEY"] },
      ];
      fixture.kube.put(`${BATCH}/cronjobs/opener`, {
        spec: { jobTemplate: { spec: { template: { spec: { containers } } } } },
      });
      const { fix } = (await statusIn(fixture)).availability;
      assert.match(fix, /could cut off the unsealer CronJob openbao\/opener/);
      assert.doesNotMatch(fix, /publishNotReady|path:/);
    });

  it("advises no Helm value if the config key keepServices is set", async () =>
    assert.match(
      (await statusIn(landed(true), { keepServices: true })).availability.fix,
      /^[^:]*keepServices[^:]*$/,
    ));

  it("advises no change before stage land, and is absent before the followers are voters", async () => {
    assert.equal(
      (await statusIn(withServices(raftFixtureAfter("verify"), true))).availability.fix,
      undefined,
    );
    assert.equal((await statusIn(raftFixtureAfter("cutover"))).availability, undefined);
  });
});
