import assert from "node:assert/strict";
import { clientChecks } from "../../../../../components/gate/checks/raft/clientChecks.ts";
import { configOf, standaloneFixture } from "../../../../support/fixtures/gateFixture.ts";
import { printed } from "../../../../support/printed.ts";
import { withTls } from "../planted/raftStartHazards.ts";

const BY_IP = "https://$(POD_IP):8200";
const SERVICE = "DNS:localhost, DNS:openbao.openbao.svc, IP Address:127.0.0.1";
const POD_NAMES = [0, 1, 2].map((n) => `DNS:openbao-${n}.openbao-internal.openbao.svc`);

async function judged(names: string, address: string, values: object = {}) {
  const fixture = standaloneFixture();
  withTls(fixture, names, address);
  const config = configOf({ stage: "network", tls: { caSecret: "bao-tls" }, ...values });
  const row = (await fixture.gate(config, clientChecks)).report.rows.find(
    ({ check }) => check.id === "leader-address",
  )!;
  const fix = printed(row.remedy);
  return { ...row.judgement, fix, advised: /apiAddr: (\S+)/.exec(fix)?.[1] ?? "" };
}

describe("the address to which standbys redirect clients (F113)", () => {
  for (const [title, names, needsName] of [
    ["only the Service's names", SERVICE, true],
    ["the pods' short names, which other namespaces cannot resolve", "DNS:*.openbao-internal", true],
    ["the name of only one pod", POD_NAMES[0]!, true],
    ["a namespace whose name only begins like this one", "DNS:*.openbao-internal.openbao-old.svc", true],
    ["each pod's name", POD_NAMES.join(", "), false],
    [
      "a wildcard in another cluster domain",
      `${SERVICE}, DNS:*.openbao-internal.openbao.svc.k8s.corp`,
      false,
    ],
  ] as const)
    it(`is reported with a remedy that makes the check pass, for a certificate with ${title}`, async () => {
      const { verdict, fix, advised } = await judged(names, BY_IP);
      const added = /Add the DNS name (\S+) to the certificate/.exec(fix)?.[1];
      assert.deepEqual([verdict, added !== undefined], ["fail", needsName]);
      assert.equal((await judged(names, advised)).verdict, needsName ? "fail" : "pass");
      if (needsName) assert.equal((await judged(`${names}, DNS:${added}`, advised)).verdict, "pass");
    });

  it("has a remedy that offers the Service's name as the clients' BAO_TLS_SERVER_NAME", async () =>
    assert.match((await judged(SERVICE, BY_IP)).fix, / BAO_TLS_SERVER_NAME=openbao\.openbao\.svc /));

  it("is not reported for a single node, or if all servers share one address", async () => {
    assert.equal((await judged(SERVICE, BY_IP, { replicas: 1 })).verdict, "not-applicable");
    assert.equal((await judged(SERVICE, "https://bao.example.com")).verdict, "pass");
  });
});
