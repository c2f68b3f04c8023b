import assert from "node:assert/strict";
import { servicesOfUnsealers } from "../../../components/gate/unsealers";
import {
  BATCH,
  configOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../support/fixtures/gateFixture";
import { job } from "./checks/planted/hazardParts";

const servicesIn = async (fixture: GateFixture) => servicesOfUnsealers(await fixture.snapshot(configOf({})));
const ALL = ["openbao", "openbao-active", "openbao-standby", "openbao-ui"];

describe("the Services that unsealers need", () => {
  for (const [host, services] of [
    ["openbao.openbao.svc", ["openbao"]],
    ["openbao-ui", ["openbao-ui"]],
    ["openbao-internal", []],
    ["openbao-0.openbao-internal", []],
    ["$FROM_A_SECRET", ALL],
  ] as const)
    it(`are [${services.join(", ")}] for the host ${host}, before and after the migration`, async () => {
      for (const fixture of [standaloneFixture(), raftFixture()]) {
        const spec = job({ command: ["bao", "operator", "unseal", `-address=http://${host}:8200`] });
        fixture.kube.put(`${BATCH}/cronjobs/opener`, { spec: { suspend: true, jobTemplate: { spec } } });
        assert.deepEqual(await servicesIn(fixture), services);
      }
    });

  it("are none if a permission is missing", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/batch/v1/cronjobs", 403, "Forbidden");
    assert.deepEqual(await servicesIn(fixture), []);
  });

  it("are all if the search failed", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", `${BATCH}/cronjobs`, 500, "etcd is down");
    assert.deepEqual(await servicesIn(fixture), ALL);
  });
});
