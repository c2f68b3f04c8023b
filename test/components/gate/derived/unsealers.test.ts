import assert from "node:assert/strict";
import { servicesOfUnsealers } from "../../../../components/gate/derived/unsealers.ts";
import {
  BATCH,
  configOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { job } from "../checks/planted/hazardParts.ts";

const servicesIn = async (fixture: GateFixture, config = configOf({})) =>
  servicesOfUnsealers(await fixture.readState(config), config);
const ALL = ["openbao", "openbao-active", "openbao-standby", "openbao-ui"];

describe("the list of Services that unsealers need", () => {
  for (const [host, services] of [
    ["openbao.openbao.svc", ["openbao"]],
    ["openbao-ui", ["openbao-ui"]],
    ["openbao-internal", []],
    ["openbao-0.openbao-internal", []],
    ["$FROM_A_SECRET", ALL],
  ] as const)
    it(`${services.length > 0 ? `consists of ${services.join(", ")}` : "is empty"} for an unsealer that uses the host ${host}, before and after the migration`, async () => {
      for (const fixture of [standaloneFixture(), raftFixture()]) {
        const spec = job({ command: ["bao", "operator", "unseal", `-address=http://${host}:8200`] });
        fixture.kube.put(`${BATCH}/cronjobs/opener`, { spec: { suspend: true, jobTemplate: { spec } } });
        assert.deepEqual(await servicesIn(fixture), services);
      }
    });

  it("is empty if the user may not list the CronJobs of other namespaces", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/batch/v1/cronjobs", 403, "Forbidden");
    assert.deepEqual(await servicesIn(fixture), []);
  });

  it("has all Services if listing other namespaces fails, unless the check is waived or the server uses auto-unseal", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/batch/v1/cronjobs", 500, "etcd is down");
    const config = configOf({});
    const state = await fixture.readState(config);
    assert.deepEqual(servicesOfUnsealers(state, config), ALL);
    const waivers = [{ check: "unsealers", reason: "Key holders unseal by hand", expires: "2026-12-01" }];
    assert.deepEqual(servicesOfUnsealers(state, configOf({ waivers })), []);
    const servers = JSON.parse(
      JSON.stringify(state.servers).replaceAll("shamir", "transit"),
    ) as typeof state.servers;
    assert.deepEqual(servicesOfUnsealers({ ...state, servers }, config), []);
  });

  for (const source of [
    { env: [{ name: "BAO_ADDR", valueFrom: { secretKeyRef: { name: "s", key: "k" } } }] },
    { envFrom: [{ secretRef: { name: "s" } }] },
  ])
    it(`has all Services if an unsealer in another namespace may get its address from a Secret in ${Object.keys(source).join()}`, async () => {
      const fixture = standaloneFixture();
      const spec = job({ command: ["curl ${BAO_ADDR:-http://127.0.0.1}/v1/sys/unseal"], ...source });
      fixture.kube.put("/apis/batch/v1/namespaces/ops/jobs/x", { metadata: { namespace: "ops" }, spec });
      assert.deepEqual(await servicesIn(fixture), ALL);
    });

  it("has all Services if the search in OpenBao's own namespace fails", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", `${BATCH}/cronjobs`, 500, "etcd is down");
    assert.deepEqual(await servicesIn(fixture), ALL);
  });
});
