import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../../components/run/step.ts";
import { pause } from "../../../../../components/steps/cutover/pause.ts";
import { landGit } from "../../../../../components/steps/land/landGit.ts";
import { resume } from "../../../../../components/steps/land/resume.ts";
import { compareLandedValues } from "../../../../../components/steps/land/landedValues.ts";
import { readRelease } from "../../../../../components/release/releaseReader.ts";
import { followGit } from "./followGit.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { StepFixture, RELEASE, pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";
import { awaitsMerge, refusesToAct } from "../../../../support/refuses.ts";
import { NoAnswer, OpenBaoUnreachable } from "../../../../../components/openbao/openBaoClient.ts";
import { fakeServer, intercepted, peer } from "../../../../support/fakes/fakeOpenBao.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";
import { logTo } from "../../../../support/printed.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../../../../components/chart/modes.ts";
import { readState } from "../../../../../components/run/state/readState.ts";

const OWNER = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/infra";
const SOURCE = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system";
const FLUX = "kustomize.toolkit.fluxcd.io";
const [OLD, NEW] = ["0".repeat(40), "1".repeat(40)];
const CONFIG = 'storage "raft" {\n  path = "/openbao/data"\n}\n';
const SECRET = "hunter2hunter2";
const raft = (config = CONFIG) => ({
  standalone: { enabled: false },
  ha: { enabled: true, replicas: 3, raft: { enabled: true, setNodeId: true, config } },
});

interface Seen {
  readonly spec: { readonly suspend?: boolean; readonly values: { readonly server: object } };
}

describe("stage land without a Git checkout", () => {
  let fixture: StepFixture;
  let told: string[];
  /** The newest commit of Flux's source, and the server values that it sets. */
  let git: { commit: string; applies: object };

  /** Prepares a cluster after stage verify. @param owned whether a Kustomization applies the HelmRelease */
  async function moved(server: object = raft(), owned = true): Promise<void> {
    fixture = new StepFixture("pause");
    told = [];
    git = { commit: OLD, applies: { standalone: { enabled: true }, ha: { enabled: false } } };
    const labels: Record<string, string> = owned
      ? { [`${FLUX}/name`]: "infra", [`${FLUX}/namespace`]: "flux-system" }
      : {};
    const values = { server: { ...server, logLevel: "debug" } };
    fixture.kube
      .put(RELEASE, {
        metadata: { name: "openbao", namespace: "openbao", generation: 1, labels },
        spec: { values },
        status: { observedGeneration: 999, conditions: [{ type: "Ready", status: "True" }] },
      })
      .put(OWNER, {
        metadata: { name: "infra", generation: 1 },
        spec: { sourceRef: { kind: "GitRepository", name: "flux-system" } },
        status: {
          lastAppliedRevision: `main@sha1:${OLD}`,
          conditions: [{ type: "Ready", status: "True", observedGeneration: 1 }],
        },
      })
      .put(SOURCE, { spec: {}, status: { artifact: { revision: `main@sha1:${OLD}` } } })
      .put(revisionPath(3), releaseSecret({ revision: 3, values }));
    await fixture.run(pause);
    fixture.threeVoters().statefulSet(3);
    await fixture.done("services");
    followGit(fixture.kube, { source: SOURCE, owner: OWNER, release: RELEASE }, () => git);
  }

  const context = (step: string, more: Partial<AnyContext["input"]> = {}): AnyContext => ({
    ...fixture.context,
    input: { ...fixture.context.input, ...more, step },
    log: logTo(told),
  });
  const peek = (path: string) => fixture.kube.peek<Seen>(path)!;

  it("prints the Helm values that the migration changed, and no others, as YAML that can be pasted", async () => {
    await moved();
    await runPhases(landGit, context("land-git"));
    const [, yaml = ""] = /:\n( {2}[^]*)/.exec(told.join("\n")) ?? [];
    assert.deepEqual(parse(yaml), { server: raft() });
    assert.match(yaml, /config: \|\n/);
  });

  it("warns once that the values are only for migrated servers, whether it prints them or writes them to a file", async () => {
    await moved();
    for (const input of [{}, { valuesFile: join(tempFolder("kept-values"), "values.yaml") }]) {
      await runPhases(landGit, context("land-git", input));
      assert.equal(told.splice(0).join("\n").split(ONLY_FOR_MIGRATED_SERVERS).length - 1, 1);
    }
  });

  it("does not print a server config that contains a credential, and writes it only to the private file that valuesFile names", async () => {
    const dir = tempFolder("kept-values");
    const valuesFile = join(dir, "values.yaml");
    const config = `${CONFIG}seal "transit" {\n  token = "${SECRET}"\n}\n`;
    await moved(raft(config));
    await runPhases(landGit, context("land-git"));
    await runPhases(landGit, context("land-git", { valuesFile }));
    assert.ok(!told.join().includes(SECRET));
    assert.match(told[0]!, /contains a credential\. Set "openbao-migration:valuesFile"/);
    assert.deepEqual(parse(readFileSync(valuesFile, "utf8")), { server: raft(config) });
    assert.equal(statSync(valuesFile).mode & 0o777, 0o600);
  });

  it("resumes the HelmRelease at once if no Kustomization applies it", async () => {
    await moved(raft(), false);
    await fixture.done("land-git");
    assert.equal((await runPhases(resume, context("resume"))).result, "done");
    assert.equal(peek(RELEASE).spec.suspend, undefined);
  });

  for (const [pod, change, words, problem] of [
    [
      0,
      { peers: [peer(0), peer(1), peer(2, { voter: false })] },
      /openbao-2 is not a voter/,
      "a follower has no vote",
    ],
    [0, { peers: undefined }, /the Raft configuration: HTTP/, "the Raft peers cannot be read"],
    [0, { isLeader: false }, /no node reports that it is the active node/, "there is no leader"],
    [0, { applied: 9 }, /openbao-1 has applied index 1 of 9/, "a follower lags behind"],
    [
      0,
      { held: new Set(), healthy: { "openbao-2": false } },
      /reports openbao-2 as unhealthy/,
      "the leader reports a follower as unhealthy",
    ],
    [
      1,
      { seal: { ...fakeServer("raft", "").seal, sealed: true } },
      /openbao-1 is not unsealed/,
      "a follower is sealed",
    ],
    [2, { up: false }, /openbao-2 does not answer/, "a follower is down"],
  ] as const)
    it(`resumes nothing while ${problem}, and succeeds once the cluster has recovered (F43)`, async () => {
      await moved();
      await fixture.done("land-git");
      git = { commit: NEW, applies: raft() };
      Object.assign(fixture.servers[`openbao-${pod}`]!, change);
      await assert.rejects(runPhases(resume, context("resume")), new RegExp(`${words.source}.*\\[F43\\]`));
      assert.deepEqual([peek(OWNER).spec.suspend, peek(RELEASE).spec.suspend], [true, true]);
      assert.notEqual((await readState(fixture.context)).phase.name, "landed");
      fixture.threeVoters();
      assert.equal((await runPhases(resume, context("resume"))).result, "done");
    });

  it("waits for a follower that is too busy to answer the first request", async () => {
    await moved(raft(), false);
    await fixture.done("land-git");
    const ctx = context("resume");
    let asked = 0;
    const bao = intercepted(ctx, ({ pod, path }) => {
      if (pod === "openbao-2" && path === "/v1/sys/seal-status" && asked++ === 0)
        throw new OpenBaoUnreachable("openbao-2: silent", { cause: new NoAnswer("late") });
      return undefined;
    });
    assert.equal((await runPhases(resume, { ...ctx, bao })).result, "done");
    assert.ok(asked > 1);
  });

  it("finishes even on a degraded cluster if an interrupted run has passed the point of no return", async () => {
    await moved(raft(), false);
    await fixture.done("land-git");
    await fixture.wrote("resume", "act", {});
    fixture.servers["openbao-2"]!.up = false;
    assert.equal((await runPhases(resume, context("resume"))).result, "done");
  });

  it("refuses before it resumes anything if a live object differs from Helm's manifest (I39)", async () => {
    await moved(raft(), false);
    await fixture.done("land-git");
    const manifest =
      "{ apiVersion: apps/v1, kind: StatefulSet, metadata: { name: openbao }, spec: { replicas: 5 } }";
    fixture.kube.put(revisionPath(3), releaseSecret({ revision: 3, values: {}, manifest }));
    await assert.rejects(runPhases(resume, context("resume")), /spec\.replicas \(different\).*\[I39\]/);
    assert.equal(peek(RELEASE).spec.suspend, true);
    assert.notEqual((await readState(fixture.context)).phase.name, "landed");
  });

  it("leaves Flux suspended, and prints the values again, while Flux's source has no newer commit (F69)", async () => {
    await moved();
    await fixture.done("land-git");
    await awaitsMerge(runPhases(resume, context("resume")), /has nothing newer than main@sha1:0{40}/);
    assert.equal(peek(OWNER).spec.suspend, true);
    assert.match(told.join("\n"), /spec\.values/);
  });

  it("restores the values for Raft and suspends Flux again if a newer commit still has the old values (F69, I1)", async () => {
    await moved();
    await fixture.done("land-git");
    git.commit = NEW;
    await awaitsMerge(runPhases(resume, context("resume")), /still differ.*server\.standalone\.enabled/);
    assert.deepEqual([peek(OWNER).spec.suspend, peek(RELEASE).spec.suspend], [true, true]);
    assert.deepEqual(peek(RELEASE).spec.values.server, { ...raft(), logLevel: "debug" });
    assert.match(told.join("\n"), /keep these values/);
  });

  it("resumes the Kustomization and the HelmRelease once Git has the values for Raft", async () => {
    await moved();
    await fixture.done("land-git");
    git = { commit: NEW, applies: raft() };
    assert.equal((await runPhases(resume, context("resume"))).result, "done");
    assert.deepEqual([peek(OWNER).spec.suspend, peek(RELEASE).spec.suspend], [undefined, undefined]);
  });

  it("refuses, and keeps the HelmRelease suspended, if an interrupted run let Flux write the old values into it (F5, I1)", async () => {
    await moved();
    await fixture.done("land-git");
    const now = fixture.kube.peek<Seen & Record<string, unknown>>(RELEASE)!;
    const values = { server: { standalone: { enabled: true } } };
    fixture.kube.put(RELEASE, { ...now, spec: { ...now.spec, values } });
    await assert.rejects(
      runPhases(resume, context("resume")),
      /written values into the HelmRelease that differ.*\[F69\]/,
    );
    assert.equal(peek(RELEASE).spec.suspend, true);
  });

  it("reports drift at the end if the HelmRelease no longer selects Raft", async () => {
    await moved();
    const look = async () =>
      compareLandedValues(context("zero-drift"), await readRelease(fixture.kube, fixture.context.input));
    assert.deepEqual(await look(), { drift: [], compared: "none", besides: [] });
    fixture.release({ server: { standalone: { enabled: true } } });
    assert.match((await look()).drift[0]!.how, /not Raft with 3 node/);
  });
});

describe("step resume refuses before it writes anything", () => {
  it("if step land-git has not run, because Flux would restore the old values (hazard F69)", () =>
    refusesToAct(resume, pausedOnRaft("resume"), "F69"));
});
