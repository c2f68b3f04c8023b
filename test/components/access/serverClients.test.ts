import assert from "node:assert/strict";
import { proveTarget } from "../../../components/access/provenTarget.ts";
import { serverClient, statusClient } from "../../../components/access/serverClients.ts";
import { tlsSchema } from "../../../components/config/platformConfig.ts";
import { PortForward } from "../../../components/cluster/kubernetesLibrary.ts";
import { classifyFailure } from "../../../components/openbao/requestFailure.ts";
import { unseal } from "../../../components/openbao/openBaoStatus.ts";
import { restoreConnections, serveCluster } from "../../support/fakes/servedCluster.ts";
import { NS, ownedBy, standaloneFixture, UNSEAL_KEY } from "../../support/fixtures/gateFixture.ts";
import { TestCertificates } from "../../support/fixtures/testCertificates.ts";

const SERVER = { namespace: "openbao", release: "openbao" };
const [OURS, OUR_JOB] = [ownedBy("StatefulSet", "openbao"), ownedBy("Job", "trial", "started")];

describe("the OpenBao client that sends unseal keys", () => {
  restoreConnections();

  /** Tries to unseal the pod, and returns the bytes that the pod has received. */
  async function sendKey(pod: string, metadata: object, ca?: string): Promise<string> {
    const { kube, bao } = standaloneFixture();
    kube
      .put(`${NS}/pods/${pod}`, { metadata })
      .put(`${NS}/secrets/ca`, { data: { "ca.crt": btoa(ca ?? "") } });
    const received = await serveCluster(kube, () => bao("openbao-0"));
    const tls = ca === undefined ? undefined : tlsSchema.parse({ caSecret: "ca" });
    const client = serverClient(await proveTarget(kube, { ...SERVER, tls }), pod, {
      startedJobs: new Set(["started"]),
    });
    await unseal(client, UNSEAL_KEY).catch(() => undefined);
    client.close();
    return received[pod] ?? "";
  }

  it("sends the key directly to a server's pod, and not through a Service (F50)", async () =>
    assert.ok((await sendKey("openbao-1", OURS)).includes(UNSEAL_KEY)));

  for (const [what, pod, metadata] of [
    ["a copy of a server's pod", "debug-copy", {}],
    ["a copy of a server's pod that still names the StatefulSet as its owner", "debug-copy", OURS],
    ["a pod that has a server's name, but no owner", "openbao-1", {}],
    ["a pod of another StatefulSet", "openbao-1", ownedBy("StatefulSet", "other")],
    ["a pod of a ReplicaSet that has the StatefulSet's name", "openbao-1", ownedBy("ReplicaSet", "openbao")],
    ["the test server of another run", "trial-x7k2p", ownedBy("Job", "trial", "earlier")],
  ] as const)
    it(`sends nothing to ${what}`, async () => assert.equal(await sendKey(pod, metadata), ""));

  it("sends the key without TLS only to a test server that this run has started, if TLS is configured (F61)", async () => {
    const { ca } = new TestCertificates();
    assert.ok((await sendKey("trial-x7k2p", OUR_JOB, ca)).includes(UNSEAL_KEY));
    const handshake = await sendKey("openbao-0", OURS, ca);
    assert.ok(handshake.includes("openbao-0.openbao-internal") && !handshake.includes(UNSEAL_KEY));
    assert.equal(await sendKey("debug-copy", {}, ca), "");
  });

  it("cannot be replaced by the status client, which sends no key even if a cast silences the compiler", async () => {
    const { kube, bao } = standaloneFixture();
    const received = await serveCluster(kube, bao);
    kube.patch(`${NS}/pods/openbao-0`, { metadata: { ownerReferences: null } });
    const client = statusClient(kube, SERVER, "openbao-0");
    await unseal(client as never, UNSEAL_KEY).catch(() => undefined);
    client.close();
    assert.ok(received["openbao-0"]?.startsWith("GET ") && !received["openbao-0"].includes(UNSEAL_KEY));
  });
});

describe("an OpenBao client, if the server's listener has proxy_protocol_behavior deny_unauthorized", () => {
  restoreConnections();

  /** Returns the number of port-forwards that a request opens, and the kind of its failure. */
  async function askStatus(list: string, isInSecret = false): Promise<[number, string | undefined]> {
    const { kube, bao } = standaloneFixture();
    const listener = `listener "tcp" {
      address = "[::]:8200"
      proxy_protocol_behavior = "deny_unauthorized"
      proxy_protocol_authorized_addrs = "${list}"
    }`;
    kube.put(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": isInSecret ? "" : listener },
    });
    if (isInSecret) {
      const volumeMounts = [{ name: "more", mountPath: "/more" }];
      kube.put(`${NS}/secrets/more`, { data: { "a.hcl": btoa(listener) } }).patch(`${NS}/pods/openbao-0`, {
        spec: {
          containers: [{ name: "openbao", args: ["bao server -config=/more/a.hcl"], volumeMounts }],
          volumes: [{ name: "more", secret: { secretName: "more" } }],
        },
      });
    }
    await serveCluster(kube, bao);
    const { portForward } = PortForward.prototype;
    let opened = 0;
    PortForward.prototype.portForward = function (...args) {
      opened++;
      return portForward.apply(this, args);
    };
    const client = statusClient(kube, SERVER, "openbao-0");
    const failure = await client.request("GET", "/v1/sys/seal-status").then(() => undefined, classifyFailure);
    client.close();
    return [opened, failure?.kind];
  }

  it("opens no port-forward if the authorized addresses do not include the loopback address", async () =>
    assert.deepEqual(await askStatus("10.0.0.0/8"), [0, "loopback-denied"]));

  it("opens no port-forward if an additional config file has that listener, and does not authorize the loopback address", async () =>
    assert.deepEqual(await askStatus("10.0.0.0/8", true), [0, "loopback-denied"]));

  it("connects if the authorized addresses include the loopback address", async () =>
    assert.deepEqual(await askStatus("127.0.0.1"), [1, undefined]));
});
