import { join } from "node:path";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { raftLayer } from "../../components/release/values/raftLayer.ts";
import { valuesRecord } from "../../components/release/values/originalValues.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import type { AnyContext } from "../../components/run/step.ts";
import { pause } from "../../components/steps/cutover/pause.ts";
import { PAUSED_ANNOTATION } from "../../components/release/release.ts";
import { EmptyStoreFixture } from "../support/fixtures/emptyStoreFixture.ts";
import { FakeHelm } from "../support/fakes/fakeHelm.ts";
import { fakeServer, intercepted, peer } from "../support/fakes/fakeOpenBao.ts";
import { revisionPath } from "../support/fixtures/helmRelease.ts";
import { HelmFixture, STANDALONE } from "../support/fixtures/helmFixture.ts";
import { LandedFixture, OWNER as LANDED_OWNER } from "../support/fixtures/landedFixture.ts";
import { bounded, obeyed, type Path } from "../support/fixtures/obeyedFixture.ts";
import { OWNER, ownedRelease } from "../support/fixtures/ownedRelease.ts";
import {
  JOBS,
  RELEASE,
  RAFT_VALUES,
  StepFixture,
  STATEFUL_SET,
  SCALE,
  SECRETS,
  raftValues,
  PODS,
} from "../support/fixtures/stepContext.ts";
import { follower } from "../../components/steps/replicas/follower.ts";
import { FollowerFixture } from "../support/fixtures/followerFixture.ts";
import { annotated, moved, noServer, OLD_VALUES } from "../support/fixtures/rollbackFixture.ts";
import { VotersFixture } from "../support/fixtures/votersFixture.ts";
import { copyingPods } from "../support/fakes/copyingPods.ts";
import { jobsEnd } from "../support/fakes/jobsEnd.ts";
import { carryFixtures, scriptOf, fixtures, withServiceValues } from "../support/fixtures/stepFixtures.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { UPGRADE_ANNOTATION, fluxRelease } from "../../components/release/flux/helmRelease.ts";
import { ArgocdFixture, RAFT_LAYER } from "../support/fixtures/argocdFixture.ts";
import { CHART_REVISION } from "../../components/cluster/copyContainer.ts";

type Make = (fixture: StepFixture) => StepFixture | Promise<StepFixture>;

/**
 * Fixtures in which a step gets to its later writes. The test of the permissions needs only the first call of
 * each kind.
 */
const further: Readonly<Record<string, Make>> = {
  oneReplica: (fixture) => fixture.release(raftValues(1), true).rendered("file").carriedOver(),
  /** Somebody started the old server after step carry. */
  served: async (fixture) => {
    fixture.release(RAFT_VALUES, true).rendered("file").statefulSet(1, "rev-2");
    return (await fixture.done("carry", { generation: 0 })).done("flip");
  },
  sealed: async (fixture) => {
    fixture.release(RAFT_VALUES, true).onRaft({ sealed: true }).rendered("raft");
    return fixture.done("set-aside");
  },
  sealedFile: (fixture) => {
    Object.assign(fixture.servers["openbao-0"]!.seal, { sealed: true });
    return fixture.release(OLD_VALUES, true).rendered("file");
  },
  follows: (fixture) => {
    const ordinal = Number(fixture.context.input.step.at(-1));
    fixture.release(raftValues(3), true).onRaft();
    fixture.servers["openbao-0"]!.peers = peers().map((one) => ({ ...one, voter: one.leader }));
    for (let n = 1; n < ordinal; n++)
      fixture.servers[`openbao-${n}`] = { ...fakeServer("raft", "test-token"), isLeader: false, health: 429 };
    return fixture.statefulSet(ordinal || 3);
  },
  voters: async (fixture) => {
    fixture.release(raftValues(3), true).onRaft().statefulSet(3);
    for (const n of [0, 1, 2]) {
      fixture.servers[`openbao-${n}`] = {
        ...fakeServer("raft", "test-token"),
        isLeader: n === 0,
        peers: peers(),
      };
    }
    Object.assign(fixture.context.input, { cleanup: { fileData: "data-openbao-0" } });
    if (!fixture.context.input.step.startsWith("cleanup")) return fixture;
    await fixture.done("resume");
    return fixture.done("compare-verify", { lost: 0, regressed: 0 });
  },
  beforeEnding: (fixture) => (fixture.context.input.step === "ending" ? fixture.done("resume") : fixture),
  /** The migration has landed, and openbao-0 is still the pod that copied the data. */
  copiedInPod: (fixture) => {
    if (fixture.context.input.step !== "hand-back") return fixture;
    fixture.kube.patch(`${PODS}/openbao-0`, { metadata: { annotations: { [CHART_REVISION]: "rev-2" } } });
    return fixture.done("resume");
  },
  /** A killed run has left its Job. */
  earlierJob: (fixture) => {
    fixture.kube.put(`${JOBS}/openbao-raft-file-copy`, {});
    return fixture;
  },
  /** One node, with an audit volume. */
  audited: (fixture) => {
    fixture.release(RAFT_VALUES, true).onRaft().rendered("raft");
    const volumeClaimTemplates = [{ metadata: { name: "audit" } }];
    fixture.kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
    return fixture;
  },
  /** The joining follower was unsealed twice at once. */
  joins: (fixture) => {
    fixture.kube.answer("text", /log$/, () => "core: vault is unsealed\n".repeat(2));
    return further["follows"]!(fixture);
  },
  /** No node reports that it is the leader. */
  leaderless: (fixture) => {
    fixture.release(RAFT_VALUES, true).onRaft();
    Object.assign(fixture.servers["openbao-0"]!, { isLeader: false });
    return fixture;
  },
  begins: (fixture) => fixture.release(OLD_VALUES).stopped(),
  servesFiles: async (fixture) => {
    for (const n of [1, 2]) {
      fixture.kube.put(`/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-${n}`, {});
    }
    fixture.release(OLD_VALUES, true).rendered("file");
    await fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { [UPGRADE_ANNOTATION]: null } } });
    return fixture.wrote("rollback-begin", "act");
  },
  reseeds: async (fixture) => {
    fixture.release(RAFT_VALUES, true).onRaft();
    const batch = "/apis/batch/v1/namespaces/openbao";
    const spec = { template: { spec: { containers: [] } } };
    fixture.kube.put(`${batch}/cronjobs/fill`, { spec: { jobTemplate: { spec } } });
    fixture.kube.put(`${batch}/jobs/seed`, { spec });
    // The Jobs of an earlier run have failed.
    const status = { conditions: [{ type: "Failed", status: "True" }] };
    for (const name of ["0-fill", "1-seed"])
      fixture.kube.put(`${batch}/jobs/openbao-reseed-${name}`, { status });
    for (const step of ["set-aside", "init", "restore"]) await fixture.done(step);
    return fixture;
  },
  /** The HelmRelease is applied by a Kustomization that sets the replica count in its own spec. */
  landedOwned: async (fixture) => {
    await LandedFixture.make(true, fixture);
    if (fixture.context.input.step !== "resume") return fixture;
    fixture.threeVoters();
    const marks = { [PAUSED_ANNOTATION]: "tester" };
    const path = LANDED_OWNER;
    for (const at of [RELEASE, path]) {
      const object = fixture.kube.peek<KubeObject & { spec: object }>(at)!;
      fixture.kube.put(at, {
        ...object,
        metadata: { ...object.metadata, annotations: marks },
        spec: {
          ...object.spec,
          suspend: true,
          ...(at === path && { postBuild: { substitute: { openbao_replicas: "1" } } }),
        },
      } as never);
    }
    const { lastAppliedRevision } = fixture.kube.peek<{ status: { lastAppliedRevision: string } }>(
      path,
    )!.status;
    fixture.kube.put("/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system", {
      spec: { suspend: true },
      status: { artifact: { revision: lastAppliedRevision } },
    } as never);
    return fixture;
  },
  goesBack: async (fixture) => {
    fixture.onRaft().release(RAFT_VALUES, true).rendered("raft").statefulSet(3);
    annotated(fixture, valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })));
    return fixture.wrote("rollback-begin", "act");
  },
  wentBack: async (fixture) => {
    fixture.release(RAFT_VALUES, true).rendered("raft").stopped();
    annotated(fixture, valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })));
    await fixture.wrote("rollback-begin", "act");
    return fixture.done("rollback-swap");
  },
  owned: (fixture) => {
    fixture.kube.put(
      RELEASE,
      ownedRelease({ values: fixture.context.input.step === "pause" ? {} : RAFT_VALUES }),
    );
    fixture.kube.put(OWNER, { metadata: { name: "apps" }, spec: {} });
    fixture.kube.put("/apis/batch/v1/namespaces/openbao/cronjobs/backup", { spec: {} });
    return fixture;
  },
  ownedPaused: async (fixture) => {
    fixture.kube.put(RELEASE, ownedRelease({ values: raftValues(3) }));
    fixture.kube.put(OWNER, { metadata: { name: "apps" }, spec: {} });
    fixture.kube.put("/apis/batch/v1/namespaces/openbao/cronjobs/backup", { spec: {} });
    const labels = { "openbao-raft-migration/inventory": "cutover" };
    fixture.kube.put("/api/v1/namespaces/openbao/secrets/openbao-raft-migration-inventory-cutover", {
      metadata: { labels },
    });
    const input = { ...fixture.context.input, step: "pause" };
    await runPhases(pause, { ...fixture.context, input });
    fixture.onRaft().statefulSet(3);
    if (fixture.context.input.step === "resume") fixture.threeVoters();
    return fixture.done("land-git");
  },
  /** The Kustomization applies the old values when it is resumed. */
  takesBack: async (fixture) => {
    await further["ownedPaused"]!(fixture);
    fixture.kube.onWrite(({ path, body }) => {
      if (path !== OWNER || (body as { spec: object }).spec === undefined) return;
      if ((body as { spec: { suspend?: boolean } }).spec.suspend === true) return;
      const release = fixture.kube.peek<KubeObject & { spec: object }>(RELEASE)!;
      fixture.kube.put(RELEASE, { ...release, spec: { ...release.spec, values: OLD_VALUES } } as never);
    });
    return fixture;
  },
};

const peers = () => [0, 1, 2].map((n) => peer(n));

/** The set-up for one run of a step. `end` removes its files. */
export interface FenceFixture {
  readonly name: string;
  /** Whether it changes this process's PATH, so that no other such fixture may run at the same time. */
  readonly alone?: boolean;
  make(): Promise<Made>;
}

interface Made {
  readonly context: AnyContext;
  /** Returns how often another program, such as helm, has changed the cluster. */
  outside?(): number;
  end?(): void;
}

/** Returns all fixtures for a step of this migration method. */
export function fenceFixtures(step: string, method: Path): FenceFixture[] {
  const all: Record<string, Make> = {
    ...fixtures,
    ...(!method.copiesEntries && carryFixtures),
    ...further,
  };
  return [
    ...Object.entries(all).map(([name, make]) => ({
      name: `carry ${method.name}, ${name}`,
      make: async () => ({ context: obeyed(await make(new StepFixture(step)), method) }),
    })),
    ...(step === "restore" || step === "init" ? EMPTY.map((state) => emptyStore(step, state)) : []),
    ...(method.copiesEntries && BY_HELM.includes(step) ? HELM.map((one) => byHelm(step, one)) : []),
    ...(method.copiesEntries && step in BY_ARGO_CD ? [byArgoCd(step)] : []),
    ...(method.copiesEntries && ["stop", "carry", "flip"].includes(step) ? [byPodRestart(step)] : []),
    ...(step === "final-snapshot" ? [copied()] : []),
    ...(step === "follower-2" ? [failing()] : []),
    ...(step === "rollback-one-voter" ? [ledByFollower()] : []),
    ...(step === "rollback-swap" ? [notCarriedBack()] : []),
    ...(step === "restore-issuer" || step === "rollback-issuer" ? [withoutIssuer(step)] : []),
  ];
}

function byPodRestart(step: string): FenceFixture {
  const make = async () => {
    const context = obeyed(copyingPods(await fixtures["paused"]!(new StepFixture(step))));
    if (step !== "stop") await (await scriptOf("stop")).act(context);
    return { context };
  };
  return { name: "the pod copies the data", make };
}

/** The copy has lost the issuer of identity tokens, which the journal has recorded. */
function withoutIssuer(step: "restore-issuer" | "rollback-issuer"): FenceFixture {
  const make = async () => {
    const fixture = new StepFixture(step).release(RAFT_VALUES, true).onRaft();
    const record = { issuers: { "": "https://id.example.test" }, files: "" };
    await fixture.done("issuer-record", record);
    await fixture.done("fence-file-storage", { issuerFiles: "" });
    if (step === "rollback-issuer") {
      await fixture.done("rollback-issuer-record", record);
      await fixture.done("rollback-swap", { kept: 7 });
    }
    const bao = intercepted(fixture.context, ({ path }) =>
      path === "/v1/identity/oidc/config" ? { status: 200, body: { data: { issuer: "" } } } : undefined,
    );
    return { context: bounded({ ...fixture.context, bao }) };
  };
  return { name: "the issuer is missing", make };
}

function ledByFollower(): FenceFixture {
  const make = () =>
    Promise.resolve({ context: new VotersFixture("openbao-1").context("rollback-one-voter") });
  return { name: "a follower leads", make };
}

/** The writes cannot be copied back to file storage, so Raft is started again. */
function notCarriedBack(): FenceFixture {
  return {
    name: "the writes cannot go back",
    async make() {
      const fixture = noServer(await moved("rollback-swap").wrote("rollback-begin", "act"));
      fixture.kube.onWrite(({ path }) => path === SCALE && void fixture.pod0("rev-1").onRaft());
      return { context: jobsEnd(fixture, 21, {}).with({ rollbackMode: "keep-writes" }) };
    },
  };
}

/** The first follower fails its test restart, in the step of the second. Both are removed again. */
function failing(): FenceFixture {
  return {
    name: "a follower fails",
    async make() {
      const raft = new FollowerFixture();
      raft.faults.set("openbao-1", "fails at a restart");
      await follower.act(raft.context("follower-1"));
      return { context: raft.context("follower-2") };
    },
  };
}

/**
 * The store is fresh, or an interrupted run has initialised it, or the snapshot was lost with an earlier
 * run's machine.
 */
const EMPTY = ["fresh", "begun", "lost"] as const;

function emptyStore(step: "restore" | "init", state: (typeof EMPTY)[number]): FenceFixture {
  return {
    name: `empty, ${state}`,
    async make() {
      const empty = await new EmptyStoreFixture(step === "init" ? "reseed" : "restore").ready();
      if (state === "lost") empty.loseRunner();
      if (state === "begun") {
        const died = bounded(empty.context);
        empty.killAt("after", "PUT /v1/sys/init");
        await runPhases(await scriptOf(step), died).catch(() => undefined);
        empty.server.after.length = 0;
      }
      // The timeout is long enough for three attempts with a wrong key, even on a busy machine.
      return { context: bounded(empty.context, {}, 10) };
    },
  };
}

const BY_HELM = ["flip", "apply-replicas", "resume", "rollback-values"];

/**
 * Helm is idle, or was killed during an earlier run's upgrade, or finishes an upgrade while the step waits.
 */
const HELM = ["rests", "killed", "ends"] as const;

function byHelm(step: string, state: (typeof HELM)[number]): FenceFixture {
  return {
    name: `helm ${state}`,
    alone: true,
    async make() {
      const helm = new FakeHelm();
      const back = step === "rollback-values";
      const fixture = (await new HelmFixture(step).carried()).applying(helm, back ? "file" : "raft");
      if (back) {
        const server = raftLayer('storage "raft" {}', "helm")["server"] as object;
        fixture.has({ revision: 5, values: { server: { ...STANDALONE.server, ...server } }, ours: true });
        fixture.kube.drop(revisionPath(4));
        await fixture.done("rollback-swap");
      }
      if (step === "resume") await fixture.statefulSet(3).threeVoters().done("land-git");
      if (step === "apply-replicas") {
        fixture.layer("replicas", { server: { ha: { replicas: 3 } } });
        fixture.statefulSet(3);
      }
      const next = { revision: back ? 6 : 5, ours: true, values: STANDALONE };
      if (state !== "rests") fixture.has({ ...next, status: "pending-upgrade" });
      if (state === "ends") {
        const { kube } = fixture;
        kube.answer("get", SECRETS, () => {
          // Two reads in a row mean that the step is waiting for the upgrade to end.
          if (kube.reads.at(-2) === SECRETS) fixture.has({ ...next, status: "deployed" });
          return undefined;
        });
      }
      const outside = () => helm.calls.filter(({ args }) => args[0] === "upgrade").length;
      return { context: bounded(fixture.with({ step })), outside, end: () => helm.remove() };
    },
  };
}

/** The state in which each step has work for Argo CD. */
const BY_ARGO_CD: Readonly<Record<string, (fixture: ArgocdFixture) => Promise<ArgocdFixture>>> = {
  pause: (fixture) => Promise.resolve(fixture),
  flip: async (fixture) => (await fixture.paused()).layer("raft", RAFT_LAYER).carriedOver(),
  "service-values": async (fixture) => withServiceValues(await fixture.withAllNodes()),
  resume: async (fixture) => (await fixture.withAllNodes()).threeVoters().merged().done("land-git"),
  "rollback-values": async (fixture) => (await fixture.withAllNodes()).swappedBack(),
  "rollback-resume": async (fixture) => (await fixture.paused()).wrote("rollback-begin", "act"),
};

function byArgoCd(step: string): FenceFixture {
  const make = async () => ({ context: bounded((await BY_ARGO_CD[step]!(new ArgocdFixture(step))).context) });
  return { name: "Argo CD", make };
}

/** A stopped Raft store. A Job will run a test server on a copy of it. */
function copied(): FenceFixture {
  return {
    name: "copied",
    async make() {
      const folder = tempFolder("fence");
      const fixture = await carryFixtures["raftStopped"]!(new StepFixture("final-snapshot"));
      const snapshot = { file: join(folder, "source.snap"), from: "source" as const, maxAgeHours: 24 };
      const context = obeyed(fixture, MIGRATION_METHODS.restore);
      return { context: { ...context, input: { ...context.input, snapshot } as AnyContext["input"] } };
    },
  };
}
