// Without a CA in the kubeconfig, kubectl uses loadSystemRoots of Go's crypto/x509/root_unix.go: the file SSL_CERT_FILE,
// and every file in the folders of SSL_CERT_DIR, whatever its name.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { KubeTransport } from "../../../components/cluster/kubeTransport.ts";
import type { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { openPodSocket } from "../../../components/cluster/podSocket.ts";
import { readTrustedCertificates } from "../../../components/cluster/systemTrust.ts";
import { listen } from "../../support/cleanUp.ts";
import { configOf } from "../../support/fakes/apiServer.ts";
import { TestCertificates } from "../../support/fixtures/testCertificates.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

describe("an API server whose CA is not in the kubeconfig", () => {
  keepEnvironment("SSL_CERT_FILE", "SSL_CERT_DIR", "NODE_EXTRA_CA_CERTS");
  let [folder, file, port] = ["", "", 0];
  let identity: https.ServerOptions;
  let server: https.Server;
  before(async () => {
    const certificates = new TestCertificates();
    folder = tempFolder("trust");
    file = join(folder, "any name");
    writeFileSync(
      file,
      `-----BEGIN CERTIFICATE-----\ndamaged\n-----END CERTIFICATE-----\n${certificates.ca}`,
    );
    mkdirSync(join(folder, "a folder"));
    symlinkSync("missing", join(folder, "a broken link"));
    identity = certificates.signed("api", "IP:127.0.0.1,DNS:localhost");
    server = https.createServer(identity, (_request, response) => response.end("answer"));
    server.on("upgrade", (_request, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
    port = await listen(server);
  });

  function configWith(cluster: object = {}): KubeConfig {
    const clusters = [{ name: "c", server: `https://127.0.0.1:${port}`, skipTLSVerify: false, ...cluster }];
    return Object.assign(configOf(server), { clusters });
  }

  /** Asserts the outcome of a read, a write and a port-forward. */
  async function assertOutcome(
    config: KubeConfig,
    expected = /^answer$|server response: 403/,
  ): Promise<void> {
    const transport = new KubeTransport(config);
    const requests = ["GET", "PUT"].map((method) => transport.send({ method, path: "/" }));
    const all = [...requests, openPodSocket(config, "openbao", "openbao-0", 8200).then(() => "open")];
    const outcomes = await Promise.all(all.map((one) => one.catch((error: Error) => error.message)));
    transport.close();
    for (const outcome of outcomes) assert.match(outcome, expected);
  }

  it("is not trusted by default", () => assertOutcome(configWith(), /certificate/));

  for (const variable of ["SSL_CERT_FILE", "SSL_CERT_DIR", "NODE_EXTRA_CA_CERTS"])
    it(`is trusted through ${variable}`, () => {
      process.env[variable] = variable === "SSL_CERT_DIR" ? `${folder}/missing:${folder}` : file;
      return assertOutcome(configWith());
    });

  it("is not trusted if the kubeconfig names another CA", () => {
    process.env["SSL_CERT_FILE"] = file;
    const caData = Buffer.from(new TestCertificates().ca).toString("base64");
    return assertOutcome(configWith({ caData }), /certificate/);
  });

  for (const scheme of ["http", "https"])
    it(`is trusted through SSL_CERT_FILE behind an ${scheme} proxy too`, async () => {
      process.env["SSL_CERT_FILE"] = file;
      const proxy: http.Server = scheme === "http" ? http.createServer() : https.createServer(identity);
      proxy.on("connect", (_request, socket) => {
        socket.write("HTTP/1.1 200 OK\r\n\r\n");
        pipeline(socket, connect(port, "127.0.0.1"), socket, () => undefined);
      });
      await assertOutcome(configWith({ proxyUrl: `${scheme}://localhost:${await listen(proxy)}` }));
    });

  const bundle = "/etc/ssl/certs/ca-certificates.crt";
  needs([bundle, existsSync(bundle)]).it("may have a certificate from any CA in the system's bundle", () => {
    const trusted = readTrustedCertificates({}).join().replace(/\s/g, "");
    for (const one of readFileSync(bundle, "utf8").match(/BEGIN CERTIFICATE-----[^-]+/g) ?? [])
      assert.ok(trusted.includes(one.replace(/\s/g, "")));
  });
});
