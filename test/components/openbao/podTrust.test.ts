import assert from "node:assert/strict";
import * as http from "node:http";
import * as https from "node:https";
import { connect } from "node:net";
import {
  openBaoOver,
  OpenBaoUnreachable,
  type OpenBaoReply,
} from "../../../components/openbao/openBaoClient.ts";
import { startTls, streamAgent } from "../../../components/cluster/podSocket.ts";
import { podTrust } from "../../../components/openbao/podTrust.ts";
import { tlsSchema } from "../../../components/config/platformConfig.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { TestCertificates, type TestPair } from "../../support/fixtures/testCertificates.ts";
import { listen } from "../../support/cleanUp.ts";
import { rejection } from "../../support/refuses.ts";

const POD = "openbao-1";
const NAME = "openbao-1.openbao-internal";
const SECRET = "/api/v1/namespaces/openbao/secrets/bao-ca";
const tls = tlsSchema.parse({ caSecret: "bao-ca" });

describe("a request to a server with a TLS listener (hazard F61)", () => {
  let pki: TestCertificates;
  let other: TestCertificates;
  before(() => {
    pki = new TestCertificates();
    other = new TestCertificates();
  });

  const answer: http.RequestListener = (_request, response) => response.end('{"sealed":false}');
  const withTls = (pair: TestPair) => listen(https.createServer({ ...pair }, answer));

  /** Sends a request as the program does, with a plain socket instead of the port-forward. */
  async function ask(...asked: Parameters<typeof reply>): Promise<unknown> {
    return (await reply(...asked)).body;
  }

  async function reply(port: number, serverTls = tls, ca = pki.ca): Promise<OpenBaoReply> {
    const kube = new FakeKube().put(SECRET, { data: { "ca.crt": Buffer.from(ca).toString("base64") } });
    const trust = podTrust(kube, { namespace: "openbao", release: "openbao", tls: serverTls }, POD)!;
    const agent = streamAgent(POD, async () => {
      const known = await trust();
      return startTls(connect(port, "127.0.0.1"), known);
    });
    const bao = openBaoOver(agent, POD);
    try {
      return await bao.request("GET", "/v1/sys/seal-status", { timeoutMs: 5000 });
    } finally {
      bao.close();
    }
  }

  async function refused(port: number, why: RegExp, ...more: [typeof tls?, string?]): Promise<void> {
    const error = await rejection(ask(port, ...more));
    assert.ok(error instanceof OpenBaoUnreachable, String(error));
    assert.match(error.message, why);
  }

  it("succeeds if the Secret's CA signed a certificate with the pod's own name", async () => {
    assert.deepEqual(await ask(await withTls(pki.signed("pod", `DNS:${NAME}`))), { sealed: false });
  });

  it("accepts the wildcard *.openbao-internal, as bao does and Node by default does not", async () => {
    const port = await withTls(pki.signed("all", "DNS:*.openbao-internal,DNS:localhost"));
    assert.deepEqual(await ask(port), { sealed: false });
    await refused(
      await withTls(pki.signed("more", "DNS:*.openbao-internal.openbao")),
      /altnames: DNS:\*\.openbao-internal\.openbao \[F61\]/,
    );
  });

  it("returns the names in the certificate, against which the other servers' names are checked (I53)", async () => {
    const { certificateNames } = await reply(await withTls(pki.signed("two", `DNS:${NAME},DNS:b.example`)));
    assert.equal(certificateNames, `DNS:${NAME}, DNS:b.example`);
  });

  it("succeeds if the Secret has an intermediate CA, as bao and retry_join do", async () => {
    const issuing = new TestCertificates(pki);
    const port = await withTls(issuing.signed("pod", `DNS:${NAME}`));
    assert.deepEqual(await ask(port, tls, issuing.ca), { sealed: false });
  });

  it("succeeds only with the configured serverName if the certificate lacks the pod's name", async () => {
    const port = await withTls(pki.signed("service", "DNS:bao.example"));
    await refused(port, /TLS with the server "openbao-1\.openbao-internal" failed: .*altnames.*\[F61\]/);
    assert.deepEqual(await ask(port, { ...tls, serverName: "bao.example" }), { sealed: false });
  });

  it("fails if another CA signed the server's certificate", async () => {
    await refused(
      await withTls(other.signed("stranger", `DNS:${NAME}`)),
      /unable to get local issuer certificate/,
    );
  });

  it("fails if the server's certificate has expired", async () => {
    await refused(await withTls(pki.signed("ended", `DNS:${NAME}`, -1)), /expired/);
  });

  it("verifies the certificate even with NODE_TLS_REJECT_UNAUTHORIZED=0", async () => {
    process.env["NODE_TLS_REJECT_UNAUTHORIZED"] = "0";
    try {
      await refused(
        await withTls(other.signed("stranger", `DNS:${NAME}`)),
        /unable to get local issuer certificate/,
      );
    } finally {
      delete process.env["NODE_TLS_REJECT_UNAUTHORIZED"];
    }
  });

  it("never falls back to http when the server has no TLS", async () => {
    let asked = 0;
    const port = await listen(
      http.createServer((request, response) => {
        asked++;
        answer(request, response as never);
      }),
    );
    await refused(port, /TLS with the server "openbao-1\.openbao-internal"/);
    assert.equal(asked, 0);
  });

  it("fails with the Secret's name if that Secret contains no certificate", async () => {
    await refused(1, /key "ca\.crt" of Secret openbao\/bao-ca contains no certificate/, tls, "no PEM");
  });

  it("reads the CA again after a failed read, and otherwise only once for all connections", async () => {
    const kube = new FakeKube();
    const trust = podTrust(kube, { namespace: "openbao", release: "openbao", tls }, POD)!;
    await assert.rejects(trust(), { status: 404 });
    kube.put(SECRET, { data: { "ca.crt": Buffer.from(pki.ca).toString("base64") } });
    assert.deepEqual(await trust(), { ca: pki.ca, servername: NAME });
    await trust();
    assert.equal(kube.reads.filter((path) => path === SECRET).length, 2);
  });

  it("uses no TLS if the stack's config has no tls settings", () => {
    const server = { namespace: "openbao", release: "openbao" };
    assert.equal(podTrust(new FakeKube(), server, POD), undefined);
  });
});
