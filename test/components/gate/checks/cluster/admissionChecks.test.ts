import assert from "node:assert/strict";
import type { V1Job, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { checks } from "../../../../../components/gate/checks/checks.ts";
import { podNeeds, quotaView, shortages } from "../../../../../components/cluster/quota.ts";
import { readClusterState } from "../../../../../components/gate/read/clusterState.ts";
import { startProbes } from "../../../../../components/steps/network/probeRun.ts";
import { testVolumes } from "../../../../../components/steps/auditVolumes.ts";
import { podOfSet } from "../../../../../components/server/nextPod.ts";
import { withImageUser } from "../../../../../components/jobs/podSecurity.ts";
import { probePods } from "../../../../../components/jobs/probePods.ts";
import { fileCopy } from "../../../../../components/steps/backup/fileCopy.ts";
import { refuse } from "../planted/admissionHazards.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";
import {
  configOf,
  journalled,
  NS,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { StepFixture, JOBS } from "../../../../support/fixtures/stepContext.ts";
import { node, statefulSet } from "../../../../support/fixtures/workloadObjects.ts";

/** Returns the pods and Jobs that the gate sends as dry runs. */
async function dryRuns(fixture: GateFixture, values: Record<string, unknown> = {}) {
  await fixture.readState(configOf(values));
  const sent = fixture.kube.writes.filter(
    ({ path, query }) => /\/(pods|jobs)$/.test(path) && query?.["dryRun"] === "All",
  );
  return sent.map(({ body }) => body as V1Pod | V1Job);
}

const nameOf = ({ metadata }: V1Pod | V1Job) => metadata?.name ?? metadata?.generateName;

describe("the gate's dry runs (F59)", () => {
  it("cover every pod and Job that the stages will create, and store none of them", async () => {
    const fixture = standaloneFixture();
    const sent = await dryRuns(fixture);
    assert.deepEqual(
      sent
        .map((one) => `${one.kind} ${nameOf(one)}`)
        .filter((what) => what !== "Pod openbao-0")
        .sort(),
      [
        ...[0, 1, 2].flatMap((n) => [`Pod openbao-raft-probe-${n}`, `Pod openbao-raft-probe-client-${n}`]),
        ...["file-copy", "key-proof", "trial", "carry"].flatMap((name) => [
          `Job openbao-raft-${name}`,
          `Pod openbao-raft-${name}-`,
        ]),
        ...[0, 1, 2].flatMap((n) => [
          `Job openbao-raft-audit-volume-${n}`,
          `Pod openbao-raft-audit-volume-${n}-`,
        ]),
        "Pod openbao-1",
        "Pod openbao-0-next",
        "Pod openbao-raft-start-test-0",
      ].sort(),
    );
    assert.equal(fixture.kube.peek(`${NS}/pods/openbao-raft-probe-0`), undefined);
  });

  for (const [carry, names] of [
    ["restore", ["final-snapshot", "set-aside"]],
    ["reseed", ["set-aside"]],
    ["none", ["node-id"]],
  ] as const) {
    it(`cover exactly the Jobs of the migration method ${carry}`, async () => {
      const more = carry === "reseed" ? { reseed: { jobs: [{ kind: "Job", name: "seed" }] } } : {};
      const snapshot = carry === "reseed" ? {} : { snapshot: { file: "/tmp/one.snap" } };
      const sent = await dryRuns(standaloneFixture(), { carry, ...more, ...snapshot });
      assert.deepEqual(
        sent
          .filter((one) => one.kind === "Job")
          .map(nameOf)
          .filter((name) => !name?.includes("audit-volume")),
        names.map((name) => `openbao-raft-${name}`),
      );
    });
  }

  it("send exactly the Job that step file-copy creates", async () => {
    const { kube, context } = new StepFixture("file-copy");
    kube.put(STATEFUL_SET, statefulSet(1));
    let made: unknown;
    kube.answer("create", JOBS, (_path, _query, body) => {
      made = body;
      throw new Error("seen");
    });
    const input = { ...context.input, copyTimeoutSeconds: configOf().copyTimeoutSeconds };
    await assert.rejects(fileCopy.act({ ...context, input }), /seen/);
    const fixture = standaloneFixture().patch(`${NS}/pods/openbao-0`, { spec: { nodeName: "node-1" } });
    const sent = (await dryRuns(fixture)).find((one) => nameOf(one) === "openbao-raft-file-copy");
    assert.deepEqual(sent, made);
  });

  it("send exactly the Jobs that step services creates on the servers' audit volumes", async () => {
    const { kube, context } = new StepFixture("services");
    const set = { metadata: { name: "openbao" }, ...statefulSet(3) };
    kube.put(STATEFUL_SET, set).put(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": 'storage "raft" {}' },
    });
    const made: unknown[] = [];
    kube.answer("create", JOBS, (_path, _query, body) => {
      made.push(body);
      throw new Error("seen");
    });
    const input = { ...context.input, podTimeoutSeconds: configOf().podTimeoutSeconds };
    await assert.rejects(testVolumes({ ...context, input }, set as never), /seen/);
    const fixture = standaloneFixture().patch(`${NS}/pods/openbao-0`, { spec: { nodeName: "node-1" } });
    const sent = await dryRuns(fixture);
    assert.deepEqual(
      sent.filter((one) => one.kind === "Job" && nameOf(one)!.includes("audit-volume")),
      made,
    );
  });

  it("send no Job for an audit volume that is ReadWriteOncePod, or that does not exist", async () => {
    const modes = { metadata: { name: "audit" }, spec: { accessModes: ["ReadWriteOncePod"] } };
    for (const volumeClaimTemplates of [[modes], []]) {
      const fixture = standaloneFixture().patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
      assert.equal((await gateRow(fixture, "verify-jobs-admitted", { stage: "verify" })).outcome, "NONE");
    }
  });

  it("send exactly the probe pods that step network-probe creates", async () => {
    const { kube, context } = new StepFixture("network-probe");
    kube.waitFor = () => Promise.resolve(undefined);
    const set = await withImageUser(kube, {
      metadata: { name: "openbao" },
      ...statefulSet(1),
    } as V1StatefulSet);
    await startProbes(context, probePods(set, [node(0), node(1), node(2)], 3));
    const servers = kube.writes
      .map(({ body }) => body as V1Pod)
      .filter((pod) => /probe-\d$/.test(nameOf(pod)!));
    const sent = (await dryRuns(standaloneFixture())).filter((pod) => /probe-\d$/.test(nameOf(pod)!));
    assert.equal(servers.length, 3);
    assert.deepEqual(sent, servers);
  });

  it("build a follower's pod as the StatefulSet controller does, with all labels that a policy may select by", () => {
    const set = { metadata: { name: "openbao" }, ...statefulSet(1) };
    const { metadata, spec } = podOfSet(set as never, 1);
    assert.deepEqual(metadata?.labels, {
      "app.kubernetes.io/name": "openbao",
      "app.kubernetes.io/instance": "openbao",
      component: "server",
      "controller-revision-hash": "rev-1",
      "statefulset.kubernetes.io/pod-name": "openbao-1",
      "apps.kubernetes.io/pod-index": "1",
    });
    assert.deepEqual(
      spec?.volumes?.map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName),
      ["data-openbao-1", "audit-openbao-1"],
    );
    assert.deepEqual([spec?.hostname, spec?.subdomain], ["openbao-1", "openbao-internal"]);
  });

  it("count the answer AlreadyExists as admitted, because the API server checks the name after admission", async () => {
    const fixture = refuse(standaloneFixture(), /^openbao-raft-probe-0$/, "exists", {
      status: 409,
      reason: "AlreadyExists",
    });
    assert.equal((await gateRow(fixture, "probe-pods-admitted")).outcome, "PASS");
  });

  it("have an unknown outcome after a server error, a conflict or no answer", async () => {
    for (const [status, reason] of [
      [500, "InternalError"],
      [409, "Conflict"],
      [0, "NoAnswer"],
    ] as const) {
      const fixture = refuse(standaloneFixture(), /^openbao-raft-carry$/, "failed", { status, reason });
      assert.equal((await gateRow(fixture, "cutover-jobs-admitted")).outcome, "UNKNOWN", reason);
    }
  });

  it("hide the value of a server's environment variable if the API server's refusal quotes it", async () => {
    const fixture = standaloneFixture();
    const env = [{ name: "TOKEN", value: "canary-in-a-variable" }];
    const containers = [{ name: "openbao", image: "quay.io/openbao/openbao:2.4.0", env }];
    fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    refuse(fixture, /^openbao-1$/, 'env[0]: Invalid value: "canary-in-a-variable"', {
      status: 422,
      reason: "Invalid",
    });
    const row = await gateRow(fixture, "followers-admitted");
    assert.match(row.found, /Invalid value: "\.\.\."$/);
  });

  it("can be waived if a webhook does not support dry runs", async () => {
    const fixture = refuse(standaloneFixture(), /^openbao-raft-carry$/, "does not support dry run", {
      status: 400,
      reason: "BadRequest",
    });
    const waivers = [{ check: "cutover-jobs-admitted", reason: "mesh", expires: "2026-12-31" }];
    assert.equal((await gateRow(fixture, "cutover-jobs-admitted", { waivers })).outcome, "WAIVED");
  });

  it("no longer apply once the step that creates the pod or Job is done", async () => {
    const fixture = refuse(standaloneFixture(), /./, "no");
    assert.equal(
      (await gateRow(journalled(fixture, "network-probe", {}), "probe-pods-admitted")).outcome,
      "NONE",
    );
    assert.equal((await gateRow(journalled(fixture, "carry", {}), "cutover-jobs-admitted")).outcome, "NONE");
    const tried = journalled(fixture, "services", {});
    assert.equal((await gateRow(tried, "verify-jobs-admitted", { stage: "verify" })).outcome, "NONE");
  });

  it("end with a timeout if an admission webhook hangs (F11)", async () => {
    const fixture = standaloneFixture();
    const kube = Object.create(fixture.kube) as typeof fixture.kube;
    kube.create = (path, body, query) =>
      path.endsWith("/pods") ? new Promise<never>(() => undefined) : fixture.kube.create(path, body, query);
    const state = await readClusterState(configOf(), { ...fixture.access, kube, groupTimeoutMs: 30 });
    assert.deepEqual(state.admission, {
      known: false,
      why: "the dry runs of pods and Jobs: no answer within 120 ms",
      failure: "timeout",
    });
  });
});

describe("the calculation of the room in ResourceQuotas (F59)", () => {
  const quota = (hard: Record<string, string>, spec: object = {}) =>
    quotaView({ metadata: { name: "q" }, spec, status: { hard, used: {} } });
  const pod = (resources: object, more: object = {}) =>
    podNeeds({ spec: { containers: [{ resources }], ...more } });
  const cpu = (amount: string) => pod({ requests: { cpu: amount }, limits: { cpu: amount } });

  it("counts the default requests that a LimitRange adds in the dry run", async () => {
    const fixture = standaloneFixture();
    fixture.kube
      .put(`${NS}/resourcequotas/cpu`, {
        status: { hard: { "requests.cpu": "1" }, used: { "requests.cpu": "500m" } },
      })
      .answer("create", `${NS}/pods`, (_path, _query, body) => {
        const made = structuredClone(body) as V1Pod;
        for (const one of made.spec!.containers) one.resources = { requests: { cpu: "300m" } };
        return made;
      });
    const row = await gateRow(fixture, "followers-quota");
    assert.equal(row.found, "cpu: requests.cpu, 0.5 left, 0.6 needed");
  });

  it("accepts a quota with exactly the needed amount, and reports one with slightly less", () => {
    assert.deepEqual(shortages([quota({ cpu: "1" })], [cpu("500m"), cpu("500m")]), []);
    assert.deepEqual(shortages([quota({ cpu: "999m" })], [cpu("500m"), cpu("500m")]), [
      "q: cpu, 0.999 left, 1 needed",
    ]);
  });

  it("uses the larger request of init containers and containers, and adds the requests of sidecars", () => {
    const [small, large] = [{ requests: { cpu: "1" } }, { requests: { cpu: "3" } }];
    assert.equal(pod(small, { initContainers: [{ resources: large }] }).amounts["cpu"], 3);
    const stays = { initContainers: [{ resources: large, restartPolicy: "Always" }] };
    assert.equal(pod(small, stays).amounts["cpu"], 4);
  });

  it("applies a quota with scopes only to the pods that match those scopes", () => {
    const none = { pods: "0" };
    const scoped = (...scopes: string[]) => quota(none, { scopes });
    const high = { scopeName: "PriorityClass", operator: "In", values: ["high"] };
    const classes = quota(none, { scopeSelector: { matchExpressions: [high] } });
    const effort = pod({});
    assert.equal(shortages([scoped("BestEffort")], [effort]).length, 1);
    assert.equal(shortages([scoped("NotBestEffort"), scoped("Terminating"), classes], [effort]).length, 0);
    assert.equal(shortages([scoped("NotBestEffort", "NotTerminating")], [cpu("1")]).length, 1);
    assert.equal(shortages([classes], [pod({}, { priorityClassName: "high" })]).length, 1);
  });

  it("requires no room for servers that already exist", async () => {
    const fixture = raftFixture();
    fixture.kube.put(`${NS}/resourcequotas/all`, {
      status: {
        hard: { pods: "3", persistentvolumeclaims: "6" },
        used: { pods: "3", persistentvolumeclaims: "6" },
      },
    });
    const config = configOf();
    const judgement = checks
      .find(({ id }) => id === "followers-quota")!
      .judge(await fixture.readState(config), config);
    assert.equal(judgement.verdict, "pass");
  });
});
