import assert from "node:assert/strict";
import type { V1StatefulSet, V1Job } from "@kubernetes/client-node";
import { services } from "../../../../components/steps/verify/services.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { logsOnVolume } from "../../../../components/steps/auditVolumes.ts";
import { StepFixture, JOBS } from "../../../support/fixtures/stepContext.ts";
import { statefulSet } from "../../../support/fixtures/workloadObjects.ts";
import { STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { fakeServer, intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { jobPassesDeadline, podOfJob, fileOfJob } from "../../../support/fakes/jobsEnd.ts";
import { logTo } from "../../../support/printed.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const LOG = "audit.log";
const NS = "/api/v1/namespaces/openbao";

describe("step services (I34)", () => {
  const lookup = (statuses: number[], mounts = 404) => {
    const fixture = new StepFixture("services").onRaft();
    const { context } = fixture;
    const bao = intercepted(context, ({ path }) => {
      if (path.endsWith("/lookup-self")) return { status: statuses.shift() ?? 500, body: {} };
      return path.endsWith("/sys/mounts") ? { status: mounts, body: {} } : undefined;
    });
    return services.act({ ...context, bao });
  };

  it("retries a read that a node answers with HTTP 503, as it does before it has found the new active node", () =>
    lookup([503, 200]));

  it("fails, and suspects a full audit volume, if a node answers every audited read with HTTP 500", async () =>
    assert.rejects(lookup([]), /is an audit volume full\? \[I34\].*HTTP 500/));

  it("reads sys/mounts instead if the token may not look itself up (F27)", () => lookup([403], 200));

  it("fails without a retry if the server does not know the token", async () =>
    assert.rejects(lookup([403]), /HTTP 403/));
});

describe("step services, when it checks the active Service (I34),", () => {
  const SLICES = "/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices";

  it("does without it if the server's own Service is reachable from outside", async () => {
    const { kube, context } = new StepFixture("services").onRaft();
    kube.put(`${NS}/services/openbao`, { spec: { type: "NodePort" } });
    assert.deepEqual(await services.verify(context, {}), { replicas: 3 });
  });

  it("counts a pod once if it is in both an IPv4 and an IPv6 EndpointSlice", async () => {
    const { kube, context } = new StepFixture("services").onRaft();
    for (const family of ["ipv4", "ipv6"])
      kube.put(`${SLICES}/openbao-active-${family}`, {
        metadata: { labels: { "kubernetes.io/service-name": "openbao-active" } },
        endpoints: [{ targetRef: { name: "openbao-1" } }],
      });
    assert.deepEqual((await services.verify(context, {}))["endpoints"], ["openbao-1"]);
  });

  it("names the Service and its chart value if there is no EndpointSlice", async () => {
    const { kube, context } = new StepFixture("services").onRaft();
    kube.serve(SLICES);
    const input = { ...context.input, podTimeoutSeconds: 1 };
    await assert.rejects(
      services.verify({ ...context, input }, {}),
      /no EndpointSlice: is there a Service openbao-active \(chart value server\.service\.active\.enabled\)/,
    );
  });
});

describe("step services, when it tests the servers' volumes,", () => {
  const CLAIMS = [0, 1, 2].map((n) => `audit-openbao-${n}`);
  const CONFIG = `storage "raft" {}
audit "file" "file/" { options { file_path = "/openbao/audit/${LOG}" } }
audit "file" "out/" { options { file_path = "stdout" } }`;

  /**
   * Three nodes. The Job on each node's volume ends as `ends` says; without an entry, it is never scheduled.
   */
  function cluster(ends: readonly (readonly [exitCode: number, facts: object])[], accessModes?: string[]) {
    const fixture = new StepFixture("services").onRaft();
    const set = statefulSet(3) as unknown as V1StatefulSet;
    if (accessModes !== undefined)
      for (const one of set.spec!.volumeClaimTemplates!) Object.assign(one.spec!, { accessModes });
    fixture.kube.put(STATEFUL_SET, set as never);
    fixture.kube.put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": CONFIG } });
    for (const n of [0, 1, 2]) {
      fixture.servers[`openbao-${n}`] = { ...fakeServer("raft", "test-token"), isLeader: n === 1 };
      fixture.kube.put(`${NS}/pods/openbao-${n}`, { spec: { nodeName: `node-${n}` } });
    }
    fixture.kube.put("/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/a", {
      metadata: { labels: { "kubernetes.io/service-name": "openbao-active" } },
      endpoints: [{ targetRef: { name: "openbao-1" } }],
    });
    fixture.kube.onWrite(({ verb, path, body }) => {
      if (verb !== "create" || path !== JOBS) return;
      const name = (body as KubeObject).metadata?.name ?? "";
      const end = ends[Number(name.at(-1))];
      if (end === undefined) return void setTimeout(() => jobPassesDeadline(fixture.kube, name), 50);
      const [exitCode, facts] = end;
      podOfJob(fixture.kube, name, { exitCode, message: JSON.stringify(facts) });
    });
    return fixture;
  }
  const made = ({ kube }: StepFixture) => kube.writesTo(JOBS, "create").map(({ body }) => body as V1Job);
  const left = ({ kube }: StepFixture) => kube.list(JOBS);
  const well = [0, { logs: 1 }] as const;

  it("runs a Job on each server's node with its audit and data volumes, and records them in the journal (F35, F36)", async () => {
    const fixture = cluster([well, well, well]);
    const { observed } = await fixture.run(services);
    assert.deepEqual(observed["auditVolumes"], CLAIMS);
    assert.deepEqual(
      observed["dataVolumes"],
      CLAIMS.map((claim) => claim.replace("audit", "data")),
    );
    const pods = made(fixture).map(({ spec }) => spec!.template.spec!);
    const claims = pods.map(({ volumes }) => volumes![0]!.persistentVolumeClaim?.claimName);
    assert.deepEqual(claims.sort(), CLAIMS);
    for (const { containers, volumes, affinity } of pods) {
      const [audit, data] = containers[0]!.volumeMounts!;
      assert.equal(audit!.mountPath, "/openbao/audit");
      const ordinal = volumes![0]!.persistentVolumeClaim!.claimName.at(-1);
      assert.deepEqual(data, { name: "data", mountPath: "/openbao/data", readOnly: true });
      assert.equal(volumes![1]!.persistentVolumeClaim!.claimName, `data-openbao-${ordinal}`);
      assert.deepEqual(containers[0]!.env!.at(-1), { name: "DATA", value: data.mountPath });
      assert.match(JSON.stringify(affinity), new RegExp(`"node-${ordinal}"`));
    }
    assert.equal(fileOfJob(made(fixture)[2], "logs"), `${LOG}\n`);
    assert.deepEqual(await left(fixture), []);
  });

  for (const [what, end, says] of [
    [
      "audit volume is full",
      [24, { freeKiB: 5 }],
      /audit-openbao-2 is full, .*Free up space on the volume, or enlarge it .*"freeKiB":5.*\[F35\]$/,
    ],
    [
      "audit volume accepts no new file",
      [25, {}],
      /cannot create a file on the audit volume audit-openbao-2.*\[F36\]$/,
    ],
    [
      "audit volume has a folder in place of the log",
      [26, { problem: "folder-in-place-of-log" }],
      /the server cannot open its log \(audit\.log\) on the audit volume audit-openbao-2.*If openbao-2 becomes the active node.*\[F36\]$/,
    ],
    [
      "data volume is nearly full",
      [27, { freeKiB: 5 }],
      /^the data volume data-openbao-2 has less than 32 MiB left.*Enlarge its PersistentVolumeClaim, .*"freeKiB":5.*\[F34\]$/,
    ],
  ] as const)
    it(`refuses, and leaves no Job behind, if a follower's ${what} (F35, F36)`, async () => {
      const fixture = cluster([well, well, end]);
      await assert.rejects(fixture.run(services), { name: "Refused", message: says });
      assert.equal(await resultOf(fixture.context, "services"), undefined);
      assert.deepEqual([made(fixture).length, await left(fixture)], [3, []]);
    });

  it("continues if creating the Jobs is forbidden, and records that the volumes were not tested", async () => {
    const fixture = cluster([well, well, well]);
    fixture.kube.fail("create", JOBS, 403, "Forbidden");
    const { observed } = await fixture.run(services);
    assert.match(String(observed["auditVolumes"]), /^3 of 3 not tried: .*403/);
  });

  it("continues if one Job is never scheduled before its deadline, and records that its volume was not tested (I41, F35)", async () => {
    const { observed } = await runPhases(services, cluster([well, well]).context);
    assert.match(
      String(observed["auditVolumes"]),
      /^1 of 3 not tried: Job openbao-raft-audit-volume-2 never ran before its deadline: its pod did not start$/,
    );
  });

  it("fails if the API server answers the creation of a Job with HTTP 500 (F12)", async () => {
    const fixture = cluster([well, well, well]);
    fixture.kube.fail("create", JOBS, 500, "InternalError");
    await assert.rejects(fixture.run(services), /500/);
  });

  it("names all faulty audit volumes in one error (F35, F36)", () =>
    assert.rejects(
      runPhases(services, cluster([[26, {}], well, [24, {}]]).context),
      /audit-openbao-0: .*\[F36\]; .*audit-openbao-2 .*\[F35\]$/,
    ));

  it("runs no Job if the StatefulSet has no claim template, and records that there are no audit volumes", async () => {
    const fixture = cluster([]);
    fixture.kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates: [] } });
    const { observed } = await fixture.run(services);
    assert.deepEqual([observed["auditVolumes"], made(fixture)], ["none", []]);
  });

  it("still tests the data volumes for free space if there are no audit volumes (F34)", async () => {
    const fixture = cluster([well, well, well]);
    const volumeClaimTemplates = [{ metadata: { name: "data" } }];
    fixture.kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
    const { observed } = await fixture.run(services);
    assert.deepEqual([observed["auditVolumes"], made(fixture).length], ["none", 3]);
    const { volumeMounts } = made(fixture)[0]!.spec!.template.spec!.containers[0]!;
    assert.deepEqual(volumeMounts![0], { name: "data", mountPath: "/openbao/data", readOnly: true });
    assert.equal(fileOfJob(made(fixture)[0], "logs"), undefined);
  });

  it("skips ReadWriteOncePod volumes, which no Job can mount, and prints a command to check them by hand (F35)", async () => {
    const fixture = cluster([], ["ReadWriteOncePod"]);
    const lines: string[] = [];
    const context = { ...fixture.context, log: logTo(lines) };
    const { observed } = await runPhases(services, context);
    assert.deepEqual([observed["auditVolumes"], made(fixture)], ["not tried: ReadWriteOncePod", []]);
    assert.match(
      lines.join("\n"),
      /audit-openbao-2\) are ReadWriteOncePod.*they were not tested\n.*\n {2}kubectl .* exec openbao-0 -- df/,
    );
  });

  it("finds the audit logs that are on the audit volume, wherever the server mounts it", () => {
    const mounted = (mountPath: string) =>
      ({
        spec: {
          template: {
            spec: { containers: [{ name: "openbao", volumeMounts: [{ name: "audit", mountPath }] }] },
          },
        },
      }) as unknown as V1StatefulSet;
    const config = CONFIG.replaceAll("/openbao/audit/", "/logs/bao/");
    assert.deepEqual(logsOnVolume(mounted("/logs"), config), [`bao/${LOG}`]);
    assert.deepEqual(logsOnVolume(mounted("/logs/bao/"), config), [LOG]);
    assert.deepEqual(logsOnVolume(mounted("/log"), config), []);
  });
});
