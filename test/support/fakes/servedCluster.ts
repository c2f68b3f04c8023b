// Serves a fake cluster on loopback, so that a test can run the real clients against it.
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { KubeError } from "../../../components/cluster/kubeClient.ts";
import { PortForward } from "../../../components/cluster/kubernetesLibrary.ts";
import type { OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { listen } from "../cleanUp.ts";
import { keepEnvironment } from "../keptEnvironment.ts";
import { tempFolder } from "../tempFolder.ts";
import { configOf } from "./apiServer.ts";
import type { FakeKube } from "./fakeKube.ts";

/** Call this in the suite that uses `serveCluster`. */
export function restoreConnections(): void {
  const { portForward } = PortForward.prototype;
  keepEnvironment("KUBECONFIG");
  afterEach(() => void Object.assign(PortForward.prototype, { portForward }));
}

/**
 * Points KUBECONFIG at the cluster. A plain socket stands in for the WebSocket of a port-forward.
 * @returns the bytes that each pod has received
 */
export async function serveCluster(kube: FakeKube, bao: (pod: string) => OpenBao) {
  const api = serverOf(async (method, url, body) => {
    const [path, query] = [url.pathname, Object.fromEntries(url.searchParams)];
    const send = {
      GET: () => kube.get(path, query),
      POST: () => kube.create(path, body!, query),
      PUT: () => kube.replace(path, body!),
      PATCH: () => kube.mergePatch(path, body!, query),
      DELETE: () => kube.remove(path, body),
    }[method]!;
    return { status: 200, body: await send() };
  });
  await listen(api);
  process.env["KUBECONFIG"] = join(tempFolder("kubeconfig"), "config");
  writeFileSync(process.env["KUBECONFIG"], configOf(api).exportConfig());
  const received: Record<string, string> = {};
  PortForward.prototype.portForward = async (_namespace, pod, _ports, output) => {
    const server = serverOf((method, { pathname, search }, body, token) =>
      bao(pod).request(method, pathname + search, { body, token }),
    );
    const socket = connect(await listen(server), "127.0.0.1").on("data", (bytes) => output.write(bytes));
    const send = (frame: Buffer, done: () => void) => {
      received[pod] = (received[pod] ?? "") + frame.subarray(1).toString();
      socket.write(frame.subarray(1), done);
    };
    return Object.assign(socket, { send, close: () => socket.destroy() }) as never;
  };
  return received;
}

function serverOf(
  answer: (
    method: string,
    url: URL,
    body?: object,
    token?: string,
  ) => Promise<{ status: number; body: unknown }>,
) {
  return createServer((request, response) => {
    const { method = "", url = "", headers } = request;
    void json(request)
      .catch(() => undefined)
      .then((body) =>
        answer(method, new URL(url, "http://fake"), body as object, headers["x-vault-token"] as string),
      )
      .catch(({ status, reason, message }: KubeError) => ({
        status: status || 500,
        body: { reason, message },
      }))
      .then(({ status, body }) => response.writeHead(status).end(JSON.stringify(body ?? {})));
  });
}
