import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { inspect } from "node:util";
import { kubeClient } from "../../../../components/cluster/kubeClient.ts";
import { isTransient, KubeTransport } from "../../../../components/cluster/kubeTransport.ts";
import { configOf, serverOf } from "../../../support/fakes/apiServer.ts";
import { listen } from "../../../support/cleanUp.ts";

function transportTo(server: Server): KubeTransport {
  return new KubeTransport(configOf(server));
}

describe("a streamed reply of the API server", () => {
  it("is decoded correctly if the bytes of a character arrive in two chunks", async () => {
    const line = Buffer.from('{"note":"Schlüssel 🔑"}\n');
    const cuts = [line.indexOf(0xc3) + 1, line.indexOf(0xf0) + 2];
    const server = await serverOf([
      line.subarray(0, cuts[0]),
      line.subarray(cuts[0], cuts[1]),
      line.subarray(cuts[1]),
    ]);
    const lines: string[] = [];
    await transportTo(server).lines({ method: "GET", path: "/watch" }, (seen) => lines.push(seen) > 0);
    assert.deepEqual(lines, ['{"note":"Schlüssel 🔑"}']);
  });

  it("is delivered line by line, wherever the chunks are split, until the reader asks to stop", async () => {
    const server = await serverOf([Buffer.from("a\nb"), Buffer.from("c\n\nd\n"), Buffer.from("e\n")]);
    const lines: string[] = [];
    await transportTo(server).lines({ method: "GET", path: "/watch" }, (line) => {
      lines.push(line);
      return line !== "d";
    });
    assert.deepEqual(lines, ["a", "bc", "d"]);
  });
});

describe("a kubeconfig whose server URL may have a path, as behind a proxy for several clusters", () => {
  for (const prefix of ["/k8s/clusters/c-x", "/k8s/clusters/c-x/", ""]) {
    it(`${prefix === "" ? "adds no prefix to a request's path if the URL has no path" : `puts the URL's path "${prefix}" before a request's path, with one slash between them`} (F59)`, async () => {
      const asked: string[] = [];
      const server = createServer((request, response) => {
        asked.push(request.url ?? "");
        response.end("{}");
      });
      await listen(server);
      const transport = new KubeTransport(configOf(server, prefix));
      try {
        await transport.send({ method: "GET", path: "/api/v1/nodes", query: { limit: "1" } });
        assert.deepEqual(asked, [`${prefix.replace(/\/$/, "")}/api/v1/nodes?limit=1`]);
      } finally {
        transport.close();
      }
    });
  }
});

describe("a wait for a Kubernetes object", () => {
  /** Answers each list request with the next status, and repeats the last status. */
  async function waitOn(statuses: number[], timeoutSeconds: number): Promise<unknown> {
    const server = createServer((request, response) => {
      request.resume();
      const status = statuses.length > 1 ? statuses.shift()! : statuses[0]!;
      response.writeHead(status).end(JSON.stringify({ items: [{ metadata: { name: "a" } }] }));
    });
    await listen(server);
    const kube = kubeClient(configOf(server));
    const options = { what: "a to be there", timeoutSeconds };
    return await kube.waitFor("/api/v1/pods", "a", (seen) => seen !== undefined, options);
  }

  it("continues if the API server is unavailable for longer than a single read is retried", async () => {
    assert.deepEqual(await waitOn([503, 503, 503, 503, 503, 200], 20), { metadata: { name: "a" } });
  });

  it("ends at its timeout if the API server stays unavailable, and reports the last error", async () => {
    await assert.rejects(waitOn([503], 1), { reason: "Timeout", message: /last seen: .*HTTP 503/ });
  });

  it("fails at once if a permission is missing (HTTP 403)", async () => {
    await assert.rejects(waitOn([403], 20), { status: 403 });
  });
});

describe("a list request to the API server", () => {
  async function listed(answer: object): Promise<unknown[]> {
    const server = await serverOf([Buffer.from(JSON.stringify(answer))]);
    return await kubeClient(configOf(server)).list("/api/v1/namespaces/x/configmaps");
  }

  it("fails if a proxy answers HTTP 200 with something other than a list, instead of returning no items", async () => {
    for (const answer of [{}, { kind: "Status" }, { items: null }, { items: {} }]) {
      await assert.rejects(
        listed(answer),
        /^KubeError: GET \/api\/v1\/namespaces\/x\/configmaps: the response is not a list, so it probably did not come from the API server/,
      );
    }
  });

  it("returns no items if the list's items are null, which is how Go encodes an empty list", async () => {
    assert.deepEqual(await listed({ kind: "ConfigMapList", items: null }), []);
    assert.deepEqual(await listed({ kind: "ConfigMapList", items: [] }), []);
  });
});

describe("a write to the API server (F13)", () => {
  it("uses a new connection, which cannot have gone stale, while reads and dry runs reuse theirs", async () => {
    const ports: (number | undefined)[] = [];
    const server = createServer((request, response) => {
      ports.push(request.socket.remotePort);
      request.resume().on("end", () => response.end("{}"));
    });
    await listen(server);
    const kube = kubeClient(configOf(server));
    try {
      await kube.get("/version");
      await kube.get("/version");
      await kube.mergePatch("/api/v1/x", {});
      await kube.mergePatch("/api/v1/x", {});
      assert.equal(ports[0], ports[1]);
      assert.equal(new Set(ports).size, 3);
      // The gate makes about fifty access reviews and dry runs, which must not each cost a TLS handshake.
      await kube.create("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", {});
      await kube.create("/api/v1/x", {}, { dryRun: "All" });
      assert.equal(new Set(ports).size, 3);
    } finally {
      kube.close();
    }
  });
});

describe("a request whose credential plugin fails", () => {
  it("fails with a transient error, so that waits continue, and does not show the plugin's output (F11)", async () => {
    const server = await serverOf([]);
    const config = configOf(server);
    config.applyToHTTPSOptions = () => Promise.reject(new Error("token hidden has ended"));
    await assert.rejects(
      new KubeTransport(config).send({ method: "GET", path: "/version" }),
      (error: Error) =>
        isTransient(error) &&
        /credentials of the kubeconfig's user "u" cannot be used/.test(error.message) &&
        !/hidden/.test(inspect(error)),
    );
  });
});

describe("a Kubernetes client that is closed", () => {
  it("aborts a hanging request, does not retry it, and leaves no connection open (F11)", async () => {
    let asked = 0;
    const server = createServer(() => asked++);
    await listen(server);
    const client = kubeClient(configOf(server));
    const answer = client.get("/version");
    await once(server, "request");
    client.close();
    await assert.rejects(answer, /the client is closed/);
    assert.equal(asked, 1);
    server.close();
    await once(server, "close");
  });
});
