import assert from "node:assert/strict";
import { readAddressTest } from "../../../../components/cli/init/serverAddresses.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";

const rule = (host: string, name: string, path = "/") => ({
  host,
  http: { paths: [{ path, backend: { service: { name } } }] },
});
const GATEWAY = "/apis/gateway.networking.k8s.io";

/** Namespace vault has the servers bao and bao-ui behind one load balancer, and namespace lab has another bao. */
function cluster(): FakeKube {
  const kube = new FakeKube();
  const put = (api: string, resource: string, id: string, fields: object, metadata = {}) => {
    const [namespace, name] = id.split("/");
    kube.put(`${api}/namespaces/${namespace}/${resource}/${name}`, {
      metadata: { namespace, name, ...metadata },
      ...fields,
    });
  };
  for (const [index, id] of ["vault/bao", "vault/bao-ui", "lab/bao"].entries()) {
    const name = id.split("/")[1];
    put(
      "/api/v1",
      "pods",
      `${id}-0`,
      {},
      { labels: { name, app: "openbao" }, ownerReferences: [{ kind: "StatefulSet", name }] },
    );
    put("/api/v1", "services", id, {
      spec: {
        selector: { name },
        clusterIPs: [`10.0.0.${index}`, `fd00::1${index}`],
        ports: [{ port: 8200 + index, nodePort: 30000 + index }],
      },
      status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } },
    });
  }
  put("/api/v1", "services", "vault/bao-internal", { spec: { selector: { name: "bao" } } });
  put("/api/v1", "services", "vault/both", { spec: { selector: { app: "openbao" } } });
  put("/api/v1", "services", "shop/alias", { spec: { externalName: "bao.vault.svc.cluster.local." } });
  const rules = [
    rule("a.test", "bao"),
    rule("a.test", "bao-ui", "/lab"),
    rule("b.test", "bao-ui"),
    rule("b.test", "bao", "/prod(/|$)(.*)"),
    rule("api.test", "bao", "/v1/*"),
  ];
  put("/apis/networking.k8s.io/v1", "ingresses", "vault/all", { spec: { rules } });
  put("/apis/networking.k8s.io/v1", "ingresses", "lab/bao", { spec: { rules: [rule("lab.test", "bao")] } });
  put("/apis/route.openshift.io/v1", "routes", "vault/bao", {
    spec: { host: "route.test", to: { name: "bao" } },
  });
  const route = (host: string, ...backendRefs: object[]) => ({
    spec: { hostnames: [host], rules: [{ backendRefs }] },
  });
  put(`${GATEWAY}/v1`, "httproutes", "edge/bao", route("http.test", { name: "bao", namespace: "vault" }));
  put(`${GATEWAY}/v1`, "httproutes", "vault/split", route("split.test", { name: "bao" }, { name: "bao-ui" }));
  put(`${GATEWAY}/v1alpha2`, "tlsroutes", "vault/bao", route("tls.test", { name: "bao" }));
  return kube
    .put("/api/v1/nodes/a", { status: { addresses: [{ address: "192.0.2.9" }] } })
    .put("/api/v1/namespaces/kube-system/configmaps/coredns", {
      data: { Corefile: ".:53 {\n  kubernetes eu.test in-addr.arpa {\n" },
    });
}

async function leadsHere(address: string, clients: string[] = [], kube = cluster()): Promise<boolean> {
  return (await readAddressTest(kube, { namespace: "vault", release: "bao" }, clients))(`https://${address}`);
}

describe("the addresses that init recognises as leading to the server", () => {
  for (const [what, address] of [
    ["its Service's name with the namespace", "bao.vault:8200"],
    ["its Service's name in upper case, with .svc and a slash", "BAO.vault.svc:8200/"],
    ["its Service's full name with a final dot", "bao.vault.svc.cluster.local.:8200"],
    ["its Service's name in the cluster domain that CoreDNS has", "bao.vault.svc.eu.test:8200"],
    ["its pod's name below the headless Service", "bao-0.bao-internal.vault:8200"],
    ["an ExternalName Service that points to its Service", "alias.shop:8200"],
    ["its Service's IPv4 cluster IP", "10.0.0.0:8200"],
    ["its Service's IPv6 cluster IP", "[fd00::10]:8200"],
    ["its port on a shared load balancer", "192.0.2.1:8200"],
    ["a node's address with its node port", "192.0.2.9:30000"],
    ["an Ingress host whose root path leads to it", "a.test"],
    ["an Ingress path that leads to it and is a regular expression", "b.test/prod"],
    ["an Ingress host that routes only /v1/* to it", "api.test"],
    ["the host of an OpenShift Route to it", "route.test"],
    ["the host of an HTTPRoute to it from another namespace", "http.test"],
    ["the host of a TLSRoute to it", "tls.test:8443"],
  ] as const)
    it(`include ${what} (${address})`, async () => assert.equal(await leadsHere(address), true));

  for (const [what, address] of [
    ["a Service with the same name in another namespace", "bao.lab:8200"],
    ["another server's Service in the same namespace", "bao-ui.vault:8200"],
    ["a Service that also selects another server", "both.vault:8200"],
    ["an external name that only begins like its Service's name", "bao.vault.test"],
    ["its Service's name in another cluster domain", "bao.vault.svc.us.test"],
    ["a URL that has its Service's name only as the user name", "bao.vault@other.test"],
    ["another server's port on a shared load balancer", "192.0.2.1:8201"],
    ["another server's node port", "192.0.2.9:30001"],
    ["an Ingress path that leads to another server", "a.test/lab"],
    ["an Ingress host whose root path leads to another server", "b.test"],
    ["the host of an Ingress to a Service with the same name in another namespace", "lab.test"],
    ["the host of an HTTPRoute that also leads to another server", "split.test"],
    ["text that is not a URL", "no url"],
  ] as const)
    it(`do not include ${what} (${address})`, async () => assert.equal(await leadsHere(address), false));

  it("include a Service name without a namespace only if the client cannot mean another Service", async () => {
    assert.equal(await leadsHere("bao", ["vault"]), true);
    for (const clients of [["lab"], ["lab", "vault"], []])
      assert.equal(await leadsHere("bao", clients), false);
    assert.equal(await leadsHere("bao-internal"), true);
    assert.equal(await leadsHere("bao", [], cluster().fail("get", "/api/v1/services", 403)), false);
  });

  it("include an Ingress host even if the user may read only the server's namespace", async () => {
    assert.equal(await leadsHere("a.test", [], cluster().fail("get", /^(?!.*namespaces\/vault)/, 403)), true);
  });
});
