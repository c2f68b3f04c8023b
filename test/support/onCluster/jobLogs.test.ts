import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { kubeClient } from "../../../components/cluster/kubeClient.ts";
import { followJobLogs } from "./jobLogs.ts";
import { listen } from "../cleanUp.ts";
import { tempFolder } from "../tempFolder.ts";
import { configOf } from "../fakes/apiServer.ts";

const PODS = "/api/v1/namespaces/openbao/pods";

/** Starts an API server with one Job's pod and its log, and counts the requests. */
async function apiServer() {
  const asked = { lists: 0, logs: 0 };
  const pod = { metadata: { name: "carry-x" }, status: { phase: "Running" } };
  let broken = 0;
  const server = createServer((request, response) => {
    request.resume();
    if (request.url?.startsWith(`${PODS}/carry-x/log`)) {
      asked.logs++;
      response.write("first\n");
      if (broken-- > 0) return void setImmediate(() => response.destroy());
      return void response.end("last\n");
    }
    asked.lists++;
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify({ kind: "PodList", items: [pod] }));
  });
  await listen(server);
  const config = configOf(server);
  const until = async (state: () => boolean): Promise<void> => {
    while (!state()) await new Promise((resolve) => setTimeout(resolve, 10));
  };
  return {
    asked,
    kube: kubeClient(config),
    until,
    end: (breaks = 0) => {
      broken = breaks;
      pod.status.phase = "Succeeded";
    },
    stop: () => void (server.close(), server.closeAllConnections()),
  };
}

describe("the leak scan's copying of the Jobs' logs", () => {
  let folder: string;
  beforeEach(() => (folder = tempFolder("job-logs")));

  it("stops requesting a Job's log once the Job has ended, and has the complete log", async () => {
    const api = await apiServer();
    try {
      const logs = followJobLogs(api.kube, "openbao", folder);
      await api.until(() => api.asked.logs >= 2);
      api.end();
      const { logs: before, lists } = api.asked;
      await api.until(() => api.asked.lists >= lists + 6);
      assert.ok(api.asked.logs - before <= 2, `${api.asked.logs - before} requests after the Job's end`);
      assert.deepEqual(await logs.stop(), { copied: ["carry-x"], missed: [] });
      assert.match(readFileSync(join(folder, "carry-x.log"), "utf8"), /first\nlast\n$/);
    } finally {
      api.stop();
    }
  });

  it("requests a Job's log again if the stream broke, until it has the complete log", async () => {
    const api = await apiServer();
    try {
      api.end(2);
      const logs = followJobLogs(api.kube, "openbao", folder);
      await api.until(() => api.asked.logs >= 3);
      await logs.stop();
      assert.match(readFileSync(join(folder, "carry-x.log"), "utf8"), /first\nlast\n$/);
    } finally {
      api.stop();
    }
  });
});
