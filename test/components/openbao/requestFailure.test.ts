import assert from "node:assert/strict";
import * as http from "node:http";
import * as https from "node:https";
import { connect } from "node:net";
import { PassThrough } from "node:stream";
import { startTls, streamAgent, type PodTls } from "../../../components/cluster/podSocket.ts";
import { openBaoOver } from "../../../components/openbao/openBaoClient.ts";
import { sealStatus } from "../../../components/openbao/openBaoStatus.ts";
import { classifyFailure } from "../../../components/openbao/requestFailure.ts";
import { listen } from "../../support/cleanUp.ts";
import { TestCertificates } from "../../support/fixtures/testCertificates.ts";

/** Requests the seal status from a real listener on loopback, and returns the classified failure. */
async function silenceAt(server: http.Server, trust?: PodTls) {
  const port = await listen(server);
  const agent = streamAgent("the test's server", async () => {
    const raw = connect(port, "127.0.0.1");
    return trust === undefined ? raw : startTls(raw, trust);
  });
  const bao = openBaoOver(agent, "openbao-0");
  return sealStatus(bao)
    .then(() => assert.fail("it answered"), classifyFailure)
    .finally(() => bao.close());
}

describe("the classification of a failed request", () => {
  let ours: TestCertificates;
  before(() => void (ours = new TestCertificates()));
  const trust = () => ({ ca: ours.ca, servername: "openbao" });

  it("lists the DNS names of a certificate that lacks the expected name", async () => {
    const pair = ours.signed("other", "DNS:Safe.example.org,DNS:*.safe,IP:127.0.0.1");
    assert.deepEqual(await silenceAt(https.createServer(pair), trust()), {
      kind: "certificate-name",
      dnsNames: ["safe.example.org", "*.safe"],
    });
  });

  it("reports a certificate from another CA as untrusted, without its names", async () => {
    const pair = new TestCertificates().signed("foreign", "DNS:other");
    assert.deepEqual(await silenceAt(https.createServer(pair), trust()), { kind: "certificate-untrusted" });
  });

  it("recognises an expired certificate", async () => {
    const pair = ours.signed("expired", "DNS:openbao", -1);
    assert.deepEqual(await silenceAt(https.createServer(pair), trust()), { kind: "certificate-expired" });
  });

  it("reports a timeout if the server froze before the TLS handshake, and closing the client closes that connection", async () => {
    const frozen = new PassThrough().pause();
    frozen._write = (_chunk, _encoding, done) => done();
    const bao = openBaoOver(
      streamAgent("a frozen server", (closed) => startTls(frozen, trust(), closed)),
      "openbao-0",
    );
    const requestFailure = await bao
      .request("GET", "/v1/sys/health", { timeoutMs: 50 })
      .catch(classifyFailure);
    assert.deepEqual([requestFailure, frozen.destroyed], [{ kind: "timeout" }, false]);
    bao.close();
    assert.equal(frozen.destroyed, true);
  });

  it("recognises a listener without TLS", async () => {
    assert.deepEqual(await silenceAt(http.createServer(), trust()), { kind: "listener-has-no-tls" });
  });

  it("treats status 400 as Go's answer to plain HTTP on a TLS port", async () => {
    const server = http.createServer((_request, response) => response.writeHead(400).end());
    assert.deepEqual(await silenceAt(server), { kind: "listener-has-tls" });
  });
});
