import assert from "node:assert/strict";
import { parse } from "yaml";
import { helmDelivery } from "../../../../../components/release/helm/helmDelivery.ts";
import { pauseBroken } from "../../../../../components/release/pause/pauseRecord.ts";
import { pauseSecretPath } from "../../../../../components/release/pause/pauseSecret.ts";
import { FakeHelm } from "../../../../support/fakes/fakeHelm.ts";
import { HelmFixture, STANDALONE } from "../../../../support/fixtures/helmFixture.ts";
import { underLease } from "../../../../../components/access/underLease.ts";

/** A paused release that somebody has upgraded with the old values, and with one new value. */
async function overwritten(): Promise<HelmFixture> {
  const fixture = await new HelmFixture("repair-command").carried();
  return fixture
    .has({ revision: 4, values: STANDALONE, status: "superseded" })
    .has({ revision: 5, values: { ...STANDALONE, ui: { enabled: true } } });
}

describe("the repair of a plain Helm release that somebody has upgraded with the old values", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  it("applies the Raft values on top of that upgrade's values, and restores the pause", async () => {
    const fixture = await overwritten();
    assert.notEqual(await pauseBroken(fixture.context), undefined);
    assert.equal(await helmDelivery.reclaim(fixture.context, true), true);
    await helmDelivery.apply(fixture.context, async () => undefined);
    const { server, ui } = parse(helm.calls[0]!.stdin);
    assert.deepEqual([server.standalone.enabled, server.ha.enabled, ui], [false, true, { enabled: true }]);
    assert.equal(await pauseBroken(fixture.context), undefined);
  });

  it("changes nothing if the Lease is lost", async () => {
    const fixture = await overwritten();
    const pause = structuredClone(fixture.kube.peek(pauseSecretPath("openbao")));
    const lease = { ...fixture.context.lease, assertHeld: () => Promise.reject(new Error("lost")) };
    await assert.rejects(helmDelivery.reclaim(underLease(fixture.context, lease), true), /lost/);
    assert.deepEqual([fixture.kube.peek(pauseSecretPath("openbao")), helm.calls], [pause, []]);
  });
});
