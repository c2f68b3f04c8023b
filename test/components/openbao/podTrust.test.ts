import assert from "node:assert/strict";
import * as http from "node:http";
import * as https from "node:https";
import { connect } from "node:net";
import {
  openBaoOver,
  OpenBaoUnreachable,
  type OpenBaoReply,
} from "../../../components/openbao/openBaoClient";
import { startTls, streamAgent } from "../../../components/cluster/podSocket";
import { podTrust } from "../../../components/openbao/podTrust";
import { tlsSchema } from "../../../components/config/platformConfig";
import { FakeKube } from "../../support/fakes/fakeKube";
import { TestCertificates, type TestPair } from "../../support/fixtures/testCertificates";
import { listen } from "../../support/cleanUp";
import { rejection } from "../../support/refuses";

const POD = "openbao-1";
const NAME = "openbao-1.openbao-internal";
const SECRET = "/api/v1/namespaces/openbao/secrets/bao-ca";
const tls = tlsSchema.parse({ caSecret: "bao-ca" });

describe("OpenBao behind a TLS listener (hazard F61)", () => {
  let pki: TestCertificates;
  let other: TestCertificates;
  before(() => {
    pki = new TestCertificates();
    other = new TestCertificates();
  });

  const answer: http.RequestListener = (_request, response) => response.end('{"sealed":false}');
  const withTls = (pair: TestPair) => listen(https.createServer({ ...pair }, answer));

  /** Asks as the program does, with a plain socket in place of the port-forward. */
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

  it("answers when the CA of the Secret signed a certificate with the pod's own name", async () => {
    assert.deepEqual(await ask(await withTls(pki.signed("pod", `DNS:${NAME}`))), { sealed: false });
  });

  it("answers by a wildcard for the servers' names, as bao takes it, and Node alone does not", async () => {
    const port = await withTls(pki.signed("all", "DNS:*.openbao-internal,DNS:localhost"));
    assert.deepEqual(await ask(port), { sealed: false });
    await refused(
      await withTls(pki.signed("more", "DNS:*.openbao-internal.openbao")),
      /altnames: DNS:\*\.openbao-internal\.openbao \[F61\]/,
    );
  });

  it("shows the names in its certificate, by which the other servers will be judged (I53)", async () => {
    const { certificateNames } = await reply(await withTls(pki.signed("two", `DNS:${NAME},DNS:b.example`)));
    assert.equal(certificateNames, `DNS:${NAME}, DNS:b.example`);
  });

  it("answers when another CA has signed the one of the Secret, as for bao and retry_join", async () => {
    const issuing = new TestCertificates(pki);
    const port = await withTls(issuing.signed("pod", `DNS:${NAME}`));
    assert.deepEqual(await ask(port, tls, issuing.ca), { sealed: false });
  });

  it("answers by the configured name where the certificate has none of the pod", async () => {
    const port = await withTls(pki.signed("service", "DNS:bao.example"));
    await refused(port, /TLS with the server "openbao-1\.openbao-internal" failed: .*altnames.*\[F61\]/);
    assert.deepEqual(await ask(port, { ...tls, serverName: "bao.example" }), { sealed: false });
  });

  it("gives no answer from a server that another CA signed", async () => {
    await refused(
      await withTls(other.signed("stranger", `DNS:${NAME}`)),
      /unable to get local issuer certificate/,
    );
  });

  it("gives no answer from a server whose certificate has ended", async () => {
    await refused(await withTls(pki.signed("ended", `DNS:${NAME}`, -1)), /expired/);
  });

  it("checks the certificate though the environment says not to", async () => {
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

  it("names the Secret when it holds no certificate", async () => {
    await refused(1, /key "ca\.crt" of Secret openbao\/bao-ca contains no certificate/, tls, "no PEM");
  });

  it("reads the CA again after a failure, and once for all connections otherwise", async () => {
    const kube = new FakeKube();
    const trust = podTrust(kube, { namespace: "openbao", release: "openbao", tls }, POD)!;
    await assert.rejects(trust(), { status: 404 });
    kube.put(SECRET, { data: { "ca.crt": Buffer.from(pki.ca).toString("base64") } });
    assert.deepEqual(await trust(), { ca: pki.ca, servername: NAME });
    await trust();
    assert.equal(kube.reads.filter((path) => path === SECRET).length, 2);
  });

  it("speaks no TLS where the config does not ask for it", () => {
    const server = { namespace: "openbao", release: "openbao" };
    assert.equal(podTrust(new FakeKube(), server, POD), undefined);
  });
});
