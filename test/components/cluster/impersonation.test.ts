import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { openPodSocket } from "../../../components/cluster/podSocket.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { listen } from "../../support/cleanUp.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("a kubeconfig with user impersonation", () => {
  let folder: string;
  let server: Server;
  let sent: string[];
  keepEnvironment("KUBECONFIG");

  const note = ({ rawHeaders }: IncomingMessage) => {
    const lines = rawHeaders.flatMap((name, at) => (at % 2 === 0 ? [`${name}: ${rawHeaders[at + 1]}`] : []));
    sent = lines
      .filter((line) => /^impersonate/i.test(line))
      .map((line) => Buffer.from(line, "latin1").toString());
  };

  beforeEach(async () => {
    server = createServer((request, response) => (note(request), response.end("{}")));
    server.on("upgrade", (request, socket) => (note(request), socket.end("HTTP/1.1 403 Forbidden\r\n\r\n")));
    await listen(server);
    folder = tempFolder("as");
    process.env["KUBECONFIG"] = join(folder, "config");
    writeFileSync(
      join(folder, "config"),
      `clusters: [{ name: c, cluster: { server: "http://127.0.0.1:${(server.address() as AddressInfo).port}" } }]
users:
  - { name: plain, user: {} }
  - name: sudo
    user:
      as: zoë
      as-uid: "4711"
      as-groups: [admins, "cn=ops,ou=Zürich"]
      as-user-extra: { example.com/reason: [move, ticket 7] }
contexts:
  - { name: plain, context: { cluster: c, user: plain } }
  - { name: sudo, context: { cluster: c, user: sudo } }
current-context: plain
`,
    );
  });

  const ALL = [
    "Impersonate-User: zoë",
    "Impersonate-Uid: 4711",
    "Impersonate-Group: admins",
    "Impersonate-Group: cn=ops,ou=Zürich",
    "Impersonate-Extra-example.com%2Freason: move",
    "Impersonate-Extra-example.com%2Freason: ticket 7",
  ];

  async function requestIn(context?: string): Promise<string[]> {
    const kube = kubeClient(loadKubeConfig(context));
    await kube.get("/version");
    kube.close();
    return sent;
  }

  it("makes a request send the impersonated name, uid, groups and extra fields", async () => {
    assert.deepEqual(await requestIn("sudo"), ALL);
  });

  it("makes a port-forward send the impersonation headers, too", async () => {
    await assert.rejects(openPodSocket(loadKubeConfig("sudo"), "openbao", "openbao-0", 8200));
    assert.deepEqual(sent, ALL);
  });

  it("causes no impersonation headers in a context whose user does not impersonate", async () => {
    assert.deepEqual(await requestIn(), []);
  });
});
