import assert from "node:assert/strict";
import { checkSealedFollower } from "../../../../components/steps/replicas/sealedFollower.ts";
import { fakeServer } from "../../../support/fakes/fakeOpenBao.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";

const NS = "/api/v1/namespaces/openbao";
const POD = "openbao-1";

/** A sealed follower, whose probe has already failed once while its server was starting. */
function sealedFollower(routing: string[], isProbedAgain = true): StepFixture {
  const fixture = new StepFixture("follower-1").pod(POD, "uid");
  const server = fakeServer("raft", "token");
  fixture.servers[POD] = { ...server, seal: { ...server.seal, sealed: true } };
  for (const name of ["openbao", "openbao-ui", "openbao-internal"]) {
    fixture.kube.put(`${NS}/services/${name}`, { spec: {} });
    fixture.kube.put(`/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/${name}`, {
      metadata: { labels: { "kubernetes.io/service-name": name } },
      endpoints: [{ targetRef: { name: POD }, conditions: { ready: routing.includes(name) } }],
    });
  }
  let count = 0;
  fixture.kube.answer("get", `${NS}/pods/${POD}`, () => {
    if (count === 0 || isProbedAgain) count++;
    const event = {
      type: "Warning",
      involvedObject: { uid: "uid" },
      message: "Readiness probe failed: ",
      count,
    };
    fixture.kube.put(`${NS}/events/probe`, event);
    return undefined;
  });
  return fixture;
}

const check = (fixture: StepFixture, podTimeoutSeconds = 20) =>
  checkSealedFollower(fixture.with({ podTimeoutSeconds }), POD);

describe("the check that a sealed follower gets no traffic", () => {
  it("passes if the follower's readiness probe has failed and only the headless Service lists it", async () =>
    assert.equal(await check(sealedFollower(["openbao-internal"])), "no-traffic"));

  it("names a Service that routes to the sealed follower", async () => {
    const fixture = sealedFollower(["openbao-ui"]);
    assert.equal(await check(fixture), "gets-traffic");
    assert.match(fixture.said.join(), /from Service openbao-ui,/);
  });

  it("still reports traffic if a Service avoids the follower only because this program has temporarily pointed it at the leader", async () => {
    const fixture = sealedFollower([]);
    fixture.kube.patch(`${NS}/services/openbao`, {
      metadata: { annotations: { "openbao-raft-migration/leader-only": "true" } },
      spec: { publishNotReadyAddresses: true },
    });
    assert.equal(await check(fixture), "gets-traffic");
  });

  it("gives no verdict before the readiness probe has run against the sealed server", async () =>
    assert.equal(await check(sealedFollower([], false), 1), "not-seen"));

  it("gives no verdict about a follower that has unsealed itself", async () => {
    const fixture = sealedFollower(["openbao"]);
    fixture.servers[POD] = fakeServer("raft", "token");
    assert.equal(await check(fixture), "not-seen");
  });
});
