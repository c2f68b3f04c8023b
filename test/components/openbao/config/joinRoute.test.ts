import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { helmReleaseEdit } from "../../../../components/checkout/helmReleaseEdit.ts";
import { haRaftConfig } from "../../../../components/openbao/config/targetValues.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { raftTarget } from "../../../../components/release/values/raftTarget.ts";
import { variables, withListener, withServer } from "../../gate/checks/planted/followerHazards.ts";
import { server } from "../../gate/checks/planted/hazardParts.ts";
import { NS, RELEASE, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";

const NAMES = { namespace: "openbao", release: "openbao", replicas: 3 };
const PROXY = { HTTP_PROXY: "http://proxy:3128", HTTPS_PROXY: "http://proxy:3128" };
const USUAL = { ...PROXY, NO_PROXY: "localhost,127.0.0.1,.svc,.cluster.local,10.0.0.0/8" };

async function target(fixture: GateFixture, more: object = {}): Promise<string> {
  const release = fluxRelease(fixture.kube.peek(RELEASE)!);
  return (await raftTarget(fixture.kube, { ...NAMES, ...more }, release, {})) as string;
}

const firstJoin = (config: string) => /leader_api_addr = "(.*)"/.exec(config)?.[1];

describe("the names by which followers join (F49)", () => {
  for (const [title, env, domain] of [
    ["no proxy", {}, ""],
    ["the usual NO_PROXY exceptions", USUAL, ".openbao.svc"],
    ["lower-case proxy variables", { http_proxy: "proxy:3128", no_proxy: "localhost, .svc" }, ".openbao.svc"],
    [
      "a NO_PROXY exception for the cluster's domain",
      { ...PROXY, NO_PROXY: ".cluster.local" },
      ".openbao.svc.cluster.local",
    ],
    [
      "a NO_PROXY exception for a custom cluster domain",
      { ...PROXY, NO_PROXY: "*.svc.k8s.corp" },
      ".openbao.svc.k8s.corp",
    ],
    ["a NO_PROXY exception for the short names", { ...PROXY, NO_PROXY: ".svc,.openbao-internal" }, ""],
  ] as const)
    it(`are the shortest that bypass the proxy, with ${title}`, async () => {
      const config = await target(withServer(standaloneFixture(), variables(env)));
      assert.equal(firstJoin(config), `http://openbao-0.openbao-internal${domain}:8200`);
    });

  it("bypass a proxy that a webhook has added to the pod from a ConfigMap", async () => {
    const fixture = standaloneFixture();
    fixture.kube.put(`${NS}/configmaps/proxy`, { data: USUAL });
    const containers = [{ name: "openbao", envFrom: [{ configMapRef: { name: "proxy" } }] }];
    fixture.patch(`${NS}/pods/openbao-0`, { spec: { containers } });
    assert.equal(firstJoin(await target(fixture)), "http://openbao-0.openbao-internal.openbao.svc:8200");
  });

  it("keep the short name as the TLS server name, so that the certificate need not change", async () => {
    const config = 'listener "tcp" { address = "[::]:8200" }\nstorage "file" { path = "/d" }';
    const fixture = withServer(standaloneFixture(), variables(USUAL)).patch(
      RELEASE,
      server({ standalone: { config } }),
    );
    assert.match(
      await target(fixture, { tls: { caFile: "/tls/ca.crt" } }),
      /"https:\/\/openbao-1\.openbao-internal\.openbao\.svc:8200"\s+leader_tls_servername = "openbao-1\.openbao-internal"/,
    );
  });
});

describe("a cluster_address that no other node reaches (I31)", () => {
  for (const address of ["127.0.0.1:8201", "0.0.0.0:9201"])
    it(`is replaced with 0.0.0.0:8201 if it is ${address}`, async () => {
      const fixture = withListener(
        standaloneFixture(),
        `address = "0.0.0.0:8200"\n cluster_address = "${address}"`,
      );
      assert.deepEqual((await target(fixture)).match(/cluster_address.*/g), [
        'cluster_address = "0.0.0.0:8201"',
      ]);
    });
});

describe("a deployed Raft config is generated again unchanged, by a step and for Git,", () => {
  const LOOPBACK = 'address = "0.0.0.0:8200"\n cluster_address = "127.0.0.1:8201"';
  const running: Record<string, (made: string) => string> = {
    "if it has long join names and a replaced cluster_address": (made) => made,
    "if it has short join names and the original cluster_address": (made) =>
      made.replaceAll(".openbao.svc", "").replace("0.0.0.0:8201", "127.0.0.1:8201"),
  };
  for (const [title, change] of Object.entries(running))
    it(title, async () => {
      const fixture = withListener(withServer(standaloneFixture(), variables(USUAL)), LOOPBACK);
      const { values } = fixture.kube.peek<{ spec: { values: object } }>(RELEASE)!.spec;
      const config = change(await target(fixture));
      fixture.patch(RELEASE, server({ ha: { enabled: true, raft: { enabled: true, config } } }));
      assert.equal(await target(fixture), config);
      const options = { ...NAMES, file: "values.yaml", plainValues: true, runningConfig: config };
      assert.equal(haRaftConfig(parse(helmReleaseEdit(stringify(values), options))), config);
    });
});
