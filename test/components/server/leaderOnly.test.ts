import assert from "node:assert/strict";
import type { V1Service } from "@kubernetes/client-node";
import { OUR_MANAGERS, ownersOf } from "../../../components/cluster/fieldOwners.ts";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import {
  endLeaderOnly,
  withLeaderOnly,
  withoutSealedServers,
} from "../../../components/server/leaderOnly.ts";
import { rollbackBegin } from "../../../components/steps/rollback/rollbackBegin.ts";
import { managedBy } from "../../support/fakes/fakeFields.ts";
import { PODS, SERVER_LABELS, StepFixture } from "../../support/fixtures/stepContext.ts";
import { fixtures } from "../../support/fixtures/stepFixtures.ts";
import { at } from "../../../components/cluster/fields.ts";
import { resumeSelfHeal } from "../../../components/release/external/selfHeal.ts";
import { APPLICATION, application, ExternalFixture } from "../../support/fixtures/externalFixture.ts";
import { logTo } from "../../support/printed.ts";
import { underLease } from "../../../components/access/underLease.ts";

const SERVICE = "/api/v1/namespaces/openbao/services/openbao";
const ALL = { component: "server" };
const LEADER = { ...ALL, "openbao-active": "true" };
const OWNERS = [
  managedBy("helm", "Apply", "2026-11-24T08:00:00Z", [["spec", "ports"]]),
  managedBy(OUR_MANAGERS.calls, "Update", "2026-11-24T08:00:00Z", [["spec", "selector"]]),
];

function served(selector: object = ALL, active = "true", fixture = new StepFixture("follower-1")) {
  fixture.kube.put(SERVICE, { metadata: { name: "openbao" }, spec: { selector } });
  const labels = { ...SERVER_LABELS, "openbao-active": active };
  fixture.kube.put(`${PODS}/openbao-1`, { metadata: { name: "openbao-1", labels } });
  const now = () => fixture.kube.peek<V1Service>(SERVICE)?.spec?.selector;
  return { fixture, ctx: fixture.context, now, during: () => Promise.resolve(now()) };
}

/** Returns the state that a run leaves if it is killed while the Service selects only the leader. */
async function killed(fixture?: StepFixture) {
  const one = served(ALL, "true", fixture);
  await new Promise((begun) => void withLeaderOnly({ ...one.ctx }, () => new Promise(() => begun(true))));
  assert.deepEqual(one.now(), LEADER);
  return one;
}

describe("the servers' Service, while a server is added or restarted,", () => {
  it("selects only the leader, and afterwards all servers again, even after a failure", async () => {
    const { ctx, now, during } = served();
    assert.deepEqual([await withLeaderOnly(ctx, during), now()], [LEADER, ALL]);
    await assert.rejects(
      withLeaderOnly(ctx, () => Promise.reject(new Error("no follower"))),
      /no follower/,
    );
    assert.deepEqual(now(), ALL);
  });

  it("does not keep this program as the field manager of its selector, which would make Helm 4 refuse an upgrade", async () => {
    const { fixture, ctx, during } = served();
    await withLeaderOnly(ctx, () => {
      fixture.kube.patch(SERVICE, { metadata: { managedFields: OWNERS } });
      return during();
    });
    const service = fixture.kube.peek(SERVICE);
    assert.deepEqual(
      [ownersOf(service, ["spec", "selector"]), ownersOf(service, ["spec", "ports"]).length],
      [[], 1],
    );
  });

  it("is not changed if no server has the active label, or if it already selects only the leader", async () => {
    for (const [selector, active] of [
      [ALL, "false"],
      [LEADER, "true"],
    ] as const) {
      const { fixture, ctx, during } = served(selector, active);
      assert.deepEqual(await withLeaderOnly(ctx, during), selector);
      assert.deepEqual(fixture.kube.writesTo(SERVICE), []);
    }
  });

  it("stays as it is if the user may not patch it, and the work continues with a warning", async () => {
    const { ctx, during } = served();
    const said: string[] = [];
    const kube = Object.create(ctx.kube) as typeof ctx.kube;
    kube.mergePatch = () => Promise.reject(new KubeError("forbidden", 403, "Forbidden"));
    assert.deepEqual(await withLeaderOnly({ ...ctx, kube, log: logTo(said) }, during), ALL);
    assert.match(said.join(), /HTTP 403.*Service openbao-active/);
  });

  it("gets its selector back from the next run if a run was killed", async () => {
    const { ctx, now, during } = await killed();
    assert.deepEqual([await withLeaderOnly(ctx, during), now()], [LEADER, ALL]);
  });

  it("gets its selector back from a rollback after a killed run, so that it reaches the server on file storage", async () => {
    const { fixture, now } = await killed(await fixtures["paused"]!(new StepFixture("rollback-begin")));
    await fixture.run(rollbackBegin);
    assert.deepEqual(now(), ALL);
  });

  it("is not changed by a run that has lost its Lease", async () => {
    const { ctx, now } = await killed();
    const fence = { ...ctx.lease, assertHeld: () => Promise.reject(new Error("lost")) };
    await assert.rejects(endLeaderOnly(underLease(ctx, fence)), /lost/);
    assert.deepEqual(now(), LEADER);
  });

  it("keeps its managedFields if the run has lost its Lease", async () => {
    const { fixture, ctx } = served();
    fixture.kube.patch(SERVICE, { metadata: { managedFields: OWNERS } });
    const fence = { ...ctx.lease, assertHeld: () => Promise.reject(new Error("lost")) };
    await assert.rejects(endLeaderOnly(underLease(ctx, fence)), /lost/);
    assert.deepEqual(fixture.kube.writesTo(SERVICE), []);
  });
});

describe("narrowing the Service to the leader, under a tool that reverts changes,", () => {
  const AUTOMATED = { prune: true, selfHeal: true };
  const automatedOf = ({ kube }: StepFixture) =>
    at(kube.peek(APPLICATION), "spec", "syncPolicy", "automated");
  function underArgoCd(automated: object = AUTOMATED): StepFixture {
    const fixture = new ExternalFixture("failover-drill");
    fixture.kube.put(APPLICATION, application({ automated }));
    return fixture;
  }

  it("switches Argo CD's self-heal off, and on again afterwards", async () => {
    const { fixture, ctx } = served(ALL, "true", underArgoCd());
    const during = await withLeaderOnly(ctx, () => Promise.resolve(automatedOf(fixture)));
    assert.deepEqual([during, automatedOf(fixture)], [{ prune: true, selfHeal: false }, AUTOMATED]);
    assert.doesNotMatch(JSON.stringify(fixture.kube.peek(SERVICE)), /openbao-raft-migration/);
  });

  it("switches the whole automatic sync off below a parent that would restore self-heal, also after a killed run", async () => {
    const below = underArgoCd();
    below.kube.put(`${APPLICATION}-parent`, {
      metadata: { name: "openbao-parent", namespace: "argocd" },
      spec: { syncPolicy: { automated: AUTOMATED } },
      status: { resources: [{ kind: "Application", name: "openbao", namespace: "argocd" }] },
    });
    const { fixture, ctx } = await killed(below);
    assert.deepEqual(automatedOf(fixture), { ...AUTOMATED, enabled: false });
    await endLeaderOnly(ctx);
    assert.deepEqual(automatedOf(fixture), AUTOMATED);
  });

  it("switches self-heal on again if a killed run left it off", async () => {
    const { fixture, ctx, during } = await killed(underArgoCd());
    await withLeaderOnly(ctx, during);
    assert.deepEqual(automatedOf(fixture), AUTOMATED);
  });

  it("switches on neither a self-heal that was off, nor an automatic sync that the user has switched off since", async () => {
    const plain = served(ALL, "true", underArgoCd({}));
    await withLeaderOnly(plain.ctx, plain.during);
    assert.deepEqual(plain.fixture.kube.writesTo(APPLICATION), []);
    const { fixture, ctx } = await killed(underArgoCd());
    fixture.kube.put(APPLICATION, application({}));
    await endLeaderOnly(ctx);
    assert.equal(automatedOf(fixture), undefined);
  });

  it("leaves self-heal as it is once the Lease is lost", async () => {
    const lost = { holder: "tester", value: 1, assertHeld: () => Promise.reject(new Error("lost")) };
    const before = served(ALL, "true", underArgoCd());
    await assert.rejects(withLeaderOnly(underLease(before.ctx, lost), before.during), /lost/);
    assert.deepEqual(before.fixture.kube.writes, []);
    const { fixture, ctx } = await killed(underArgoCd());
    await assert.rejects(resumeSelfHeal(underLease(ctx, lost), SERVICE, fixture.kube.peek(SERVICE)!), /lost/);
    assert.deepEqual(automatedOf(fixture), { prune: true, selfHeal: false });
  });

  it("is repeated by a nested call if the selector was reverted, and lasts until the outer call ends", async () => {
    const { fixture, ctx, now, during } = served();
    await withLeaderOnly(ctx, async () => {
      fixture.kube.patch(SERVICE, { spec: { selector: { "openbao-active": null } } });
      assert.deepEqual([await withLeaderOnly(ctx, during), now()], [LEADER, LEADER]);
    });
    assert.deepEqual(now(), ALL);
  });
});

describe("keeping clients away from sealed servers", () => {
  const STATUS = { exec: { command: ["bao", "status"] } };
  for (const [what, publishNotReadyAddresses, readinessProbe, selector] of [
    ["does not change a Service that routes only to ready pods", false, STATUS, ALL],
    ["narrows a Service to the leader if it also routes to pods that are not ready", true, STATUS, LEADER],
    [
      "narrows the Service to the leader if a sealed server passes the readiness probe",
      false,
      { tcpSocket: { port: 8200 } },
      LEADER,
    ],
  ] as const)
    it(what, async () => {
      const { fixture, ctx, during } = served();
      fixture.kube.patch(SERVICE, { spec: { publishNotReadyAddresses } });
      fixture
        .noPod()
        .kube.patch(`${PODS}/openbao-1`, { spec: { containers: [{ name: "openbao", readinessProbe }] } });
      assert.deepEqual(await withoutSealedServers(ctx, during), selector);
    });
});
