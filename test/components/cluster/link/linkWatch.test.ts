import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { kubeClient, type KubeClient } from "../../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { leasePath, withLease } from "../../../../components/cluster/lease.ts";
import { watchLink } from "../../../../components/cluster/link/leaseProbe.ts";
import { openBaoAt } from "../../../../components/openbao/openBaoClient.ts";
import { until } from "../../../../components/run/until.ts";
import { listen } from "../../../support/cleanUp.ts";
import { configOf } from "../../../support/fakes/apiServer.ts";

const JOBS = "/apis/batch/v1/namespaces/n/jobs";
const JOB = `${JOBS}/a`;
const NAMED: KubeObject = { metadata: { name: "a" } };

/** An API server whose connection breaks right after the first request about a Job has taken effect. */
class BreakingLink {
  readonly objects = new Map<string, KubeObject>();
  readonly said: string[] = [];
  /** The methods of the requests about Jobs that have arrived. */
  readonly arrived: string[] = [];
  lossMs = 300;
  /** If true, the request during which the connection breaks hangs instead of failing. */
  hangs = false;
  meanwhile = (): void => undefined;
  private backAt = 0;
  private version = 0;

  async run<T>(
    work: (kube: KubeClient) => Promise<T>,
    { isOutage = true, patienceMs = 60_000 } = {},
  ): Promise<T> {
    const server = createServer((request, response) => {
      void text(request).then(
        (body) => {
          if (performance.now() < this.backAt) return void response.destroy();
          const path = request.url!.split("?")[0]!;
          const [status, answer = {}] = this.apply(
            request.method!,
            path,
            JSON.parse(body || "{}") as KubeObject,
          );
          if (!path.startsWith(JOBS) || this.arrived.push(request.method!) > 1)
            return void response.writeHead(status).end(JSON.stringify(answer));
          this.backAt = performance.now() + this.lossMs;
          this.meanwhile();
          if (!this.hangs) response.destroy();
        },
        () => undefined,
      );
    });
    await listen(server);
    const kube = kubeClient(configOf(server));
    const options = { report: (line: string) => void this.said.push(line), intervalMs: 40, patienceMs };
    return watchLink(kube.config, "n", options, (link) => {
      link.isOutage = isOutage;
      return withLease(kube, "n", "me", () => work(kube));
    }).finally(() => kube.close());
  }

  private apply(method: string, path: string, body: KubeObject): [number, (KubeObject | undefined)?] {
    const key = method === "POST" ? `${path}/${body.metadata?.name}` : path;
    const live = this.objects.get(key);
    if ((method === "POST") === (live !== undefined)) return [live === undefined ? 404 : 409];
    if (![undefined, live?.metadata?.resourceVersion].includes(body.metadata?.resourceVersion)) return [409];
    const metadata = { ...body.metadata, resourceVersion: String(++this.version) };
    if (method === "DELETE") this.objects.delete(key);
    else if (method !== "GET") this.objects.set(key, { ...live, ...body, metadata });
    return [200, this.objects.get(key)];
  }
}

describe("a step whose connection to the API server is lost", () => {
  const guarded = { metadata: { resourceVersion: "old" }, spec: { suspend: true } };
  let link: BreakingLink;
  beforeEach(() => {
    link = new BreakingLink();
    link.objects.set(JOB, { metadata: { resourceVersion: "old" } });
  });

  it("reports the loss and the return, and during an outage of OpenBao waits without using up its timeouts", async () => {
    link.lossMs = 3_000;
    let polls = 0;
    await link.run((kube) =>
      until("a second look", 2, () =>
        kube.get(JOB).then(() => (++polls === 2 ? { value: true } : { seen: "" })),
      ),
    );
    assert.match(link.said.join("\n"), /^.* is lost\..* waits up to 1 min.*\n.* is back after \d+ s\.$/);
  });

  it("completes a read from OpenBao once the connection is back", async () => {
    await link.run(async ({ config }) => {
      const bao = openBaoAt(config.getCurrentCluster()!.server);
      assert.equal((await bao.request("GET", JOB).finally(() => bao.close())).status, 200);
    });
  });

  it("does not keep waiting for a hanging request once the connection is back", async () => {
    link.hangs = true;
    const started = performance.now();
    await link.run((kube) => kube.get(JOB));
    assert.ok(performance.now() - started < 10_000);
  });

  const writes: Record<string, (kube: KubeClient) => Promise<unknown>> = {
    create: (kube) => kube.create(JOBS, { metadata: { name: "b" } }),
    replace: (kube) => kube.replace(JOB, guarded),
    patch: (kube) => kube.mergePatch(JOB, guarded),
    remove: (kube) => kube.remove(JOB),
  };
  for (const [verb, write] of Object.entries(writes))
    it(`repeats a ${verb} whose reply was lost, and succeeds although the first attempt had taken effect`, async () => {
      await link.run(write);
      assert.equal(link.arrived[1], link.arrived[0]);
    });

  it("reports a conflict, and not a success, if the object that it tries to create is somebody else's", () =>
    assert.rejects(
      link.run((kube) => kube.create(JOBS, NAMED)),
      { status: 409 },
    ));

  it("reports a conflict if somebody else has changed the object meanwhile", async () => {
    link.meanwhile = () => void link.objects.set(JOB, NAMED);
    await assert.rejects(link.run(writes["patch"]!), { status: 409 });
  });

  it("does not repeat the creation of an object with a generated name", async () => {
    await assert.rejects(
      link.run((kube) => kube.create(JOBS, {})),
      { reason: "NoAnswer" },
    );
    assert.deepEqual(link.arrived, ["POST"]);
  });

  for (const lossMs of [300, 0])
    it(`does not repeat a write if another run has taken the Lease while the connection was lost for ${lossMs} ms`, async () => {
      link.lossMs = lossMs;
      const taken = { metadata: {}, spec: { holderIdentity: "colleague", leaseTransitions: 2 } };
      link.meanwhile = () => void link.objects.set(leasePath("n"), taken);
      await assert.rejects(link.run(writes["remove"]!), /lost the Lease .* to colleague/);
      assert.deepEqual(link.arrived, ["DELETE"]);
    });

  for (const [when, options] of [
    ["if OpenBao is not in an outage", { isOutage: false }],
    ["once its time limit for waiting has passed", { patienceMs: 200 }],
  ] as const)
    it(`reports the loss, and lets requests fail ${when}`, async () => {
      link.lossMs = Infinity;
      await link.run(async (kube) => {
        await assert.rejects(kube.mergePatch(JOB, guarded), /no answer from the API server/);
        await assert.rejects(kube.get(JOB), /no answer from the API server/);
      }, options);
      assert.match(link.said.join("\n"), /^.* is lost\..*$/);
    });
});
