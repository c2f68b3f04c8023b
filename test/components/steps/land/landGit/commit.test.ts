import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { land } from "../../../../../components/checkout/landing.ts";
import { networkPolicyObject } from "../../../../../components/cluster/raftPolicyObjects.ts";
import { Refused } from "../../../../../components/run/step.ts";
import { landGit } from "../../../../../components/steps/land/landGit.ts";
import {
  LOCAL_FOLDERS,
  PLATFORM_TREE,
  RAFT_POLICY_FILE,
  REPLICA_FLOOR_FILE,
} from "../../../../../rehearsal/source/platformFiles.ts";
import { LandingCheckout } from "../../../../support/fixtures/landingCheckout.ts";
import { RELEASE } from "../../../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../../../support/fixtures/stepContext.ts";
import { refusesToAct, rejection } from "../../../../support/refuses.ts";
import { logTo } from "../../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../../components/release/flux/helmRelease.ts";
import { fluxLanding } from "../../../../../components/release/flux/fluxLanding.ts";
import { gitValuesOf } from "../../../../../components/checkout/gitValues.ts";

const NETPOL = "/apis/networking.k8s.io/v1/namespaces/openbao/networkpolicies/openbao-raft";
const { spec } = networkPolicyObject({ namespace: "openbao", release: "openbao" }, ["Ingress", "Egress"]);

describe("step land-git in a platform repository (hazards F69, H4)", () => {
  let made: LandingCheckout;
  let fixture: StepFixture;
  const said: string[] = [];

  before(async () => {
    made = await LandingCheckout.make();
    const { checkout, branch, helmRelease, variables, replicasVariable } = made.plan;
    const { values } = await land(made.plan);
    made.git("switch", "--quiet", "main");
    made.git("branch", "--quiet", "-D", branch);
    fixture = await new StepFixture("land-git").onRaft().release(values).done("services");
    const git = {
      checkout,
      branch,
      helmRelease,
      variables,
      replicasVariable,
      push: false,
      networkPolicy: RAFT_POLICY_FILE,
      replicaFloor: REPLICA_FLOOR_FILE,
    };
    Object.assign(fixture.context, { log: logTo(said) });
    Object.assign(fixture.context.input, { git });
  });

  const run = () => fixture.run(landGit);

  it("refuses, and creates no branch, if somebody has changed Raft's NetworkPolicy in the cluster", async () => {
    fixture.kube.put(NETPOL, { spec: { ...spec, ingress: [{}] } });
    await assert.rejects(run(), (error: unknown) => error instanceof Refused && error.hazard === "F69");
    assert.equal(made.git("branch", "--list", "openbao-raft"), "");
  });

  it("commits everything but the NetworkPolicy, and says so, if the cluster does not have that policy", async () => {
    fixture.kube.drop(NETPOL);
    const { observed } = await run();
    assert.equal((observed["commits"] as string[]).length, 3);
    assert.ok(said.some((line) => line.startsWith("the cluster has no network policy openbao-raft")));
    assert.ok(!existsSync(join(made.plan.checkout, RAFT_POLICY_FILE)));
  });

  it("commits the NetworkPolicy that the cluster has, and says in the pull request that it is already applied", async () => {
    fixture.kube.put(NETPOL, { spec });
    const { observed } = await run();
    assert.deepEqual(observed["commits"], [
      "feat(openbao): let its nodes reach each other on the Raft ports",
    ]);
    const [, file = ""] = /^The clone's (.*) describes the pull request\.$/m.exec(said.join("\n")) ?? [];
    const text = readFileSync(join(made.plan.checkout, file), "utf8");
    assert.match(text, /NetworkPolicy openbao-raft; already applied in the cluster/);
    assert.ok(text.includes(`- \`${RAFT_POLICY_FILE}\``) && text.includes(REPLICA_FLOOR_FILE));
  });

  it("warns at the top of the pull request about another overlay that reads the changed files, and records those files (F121)", async () => {
    for (const folder of LOCAL_FOLDERS)
      cpSync(join(PLATFORM_TREE, folder), join(made.plan.checkout, folder), { recursive: true });
    made.git("add", ".");
    made.commitAll();
    const { observed } = await run();
    const text = made.read(".git/openbao-raft-pull-request.md");
    assert.match(
      text,
      /^# .*\n\n\*\*This changes other clusters, too\.\*\*\n\n- .*helm-release\.yaml.*providers\/docker/,
    );
    assert.ok((observed["files"] as string[]).includes(made.plan.helmRelease));
  });

  it("commits the values that step service-values has added", async () => {
    await fixture.done("service-values", { added: ["server.service.publishNotReadyAddresses"] });
    fixture.kube.patch(RELEASE, {
      spec: { values: { server: { service: { publishNotReadyAddresses: false } } } },
    });
    await run();
    assert.match(made.read(made.plan.helmRelease), /service:\n +publishNotReadyAddresses: false/);
  });
});

describe("step land-git for a store with large entries (hazard I13)", () => {
  it("commits the max_entry_size that the server runs with, even if this release would choose a larger one", async () => {
    const made = await LandingCheckout.make();
    const { checkout, branch, helmRelease, variables, replicasVariable } = made.plan;
    const { values } = await land({ ...made.plan, raft: { maxEntrySize: 2_097_152 } });
    made.git("switch", "--quiet", "main");
    made.git("branch", "--quiet", "-D", branch);
    const fixture = await new StepFixture("land-git").onRaft().release(values).done("services");
    await fixture.done("file-copy", { largest: 2_000_000 });
    const git = { checkout, branch, helmRelease, variables, replicasVariable, push: false };
    Object.assign(fixture.context.input, { git });
    await fixture.run(landGit);
    assert.match(made.git("show", `${branch}:${helmRelease}`), /max_entry_size = "2097152"/);
  });
});

describe("step land-git, if the server config uses Flux variables that are not defined in the checkout (hazard F69),", () => {
  const FLUX = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/infra";
  const SOURCE = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/git";
  const MORE = "/api/v1/namespaces/flux-system/configmaps/more";

  it("takes their values from the cluster for its comparison, and commits none of those values", async () => {
    const made = await LandingCheckout.make();
    const { checkout, branch, helmRelease, variables, replicasVariable } = made.plan;
    const text = made.read(helmRelease);
    writeFileSync(
      made.release,
      text.replace(/^( *)ui = true$/m, '$&\n$1api_addr = "${SCHEME:=http}://${DOMAIN}"'),
    );
    made.commitAll();
    const { values } = await land({
      ...made.plan,
      moreVariables: { SCHEME: "https", DOMAIN: "canary.example" },
    });
    made.git("switch", "--quiet", "main");
    made.git("branch", "--quiet", "-D", branch);
    const fixture = await new StepFixture("land-git").onRaft().release(values).done("services");
    const git = { checkout, branch, helmRelease, variables, replicasVariable, push: false };
    Object.assign(fixture.context.input, { git });
    const group = "kustomize.toolkit.fluxcd.io";
    const labels = { [`${group}/name`]: "infra", [`${group}/namespace`]: "flux-system" };
    const release = await fixture.kube.mergePatch<HelmRelease>(RELEASE, { metadata: { labels } });
    const substituteFrom = [
      { kind: "ConfigMap", name: "more" },
      { kind: "Secret", name: "more" },
    ];
    const sourceRef = { kind: "GitRepository", name: "git" };
    fixture.kube.put(FLUX, { spec: { sourceRef, postBuild: { substituteFrom } } });
    fixture.kube.put(MORE, { data: { SCHEME: "http" } });
    await assert.rejects(fixture.run(landGit), /differ: server\.ha\.raft\.config \(different\)/);
    fixture.kube.put(MORE, { data: { SCHEME: "https", openbao_replicas: "3" } });
    const { observed } = await fixture.run(landGit);
    assert.ok(!made.git("log", "-p", branch).includes("canary.example"));
    const artifact = { revision: `main@sha1:${String(observed["head"])}` };
    fixture.kube.put(SOURCE, { spec: { suspend: true }, status: { artifact } });
    assert.equal(
      await fluxLanding.whyGitIsOutdated(
        fixture.context,
        fluxRelease(release),
        gitValuesOf(fixture.context.input),
      ),
      undefined,
      "nor is the merge held against it",
    );
    const before = { revision: `main@sha1:${made.git("rev-parse", "main")}` };
    fixture.kube.put(SOURCE, { spec: { suspend: true }, status: { artifact: before } });
    await assert.rejects(
      fluxLanding.whyGitIsOutdated(fixture.context, fluxRelease(release), gitValuesOf(fixture.context.input)),
      /Resume that source, or it will not fetch/,
    );
  });
});

describe("step land-git, if the HelmRelease in Git has no server config (hazard F69),", () => {
  const ours = 'storage "raft" {\n  path = "/openbao/data"\n}\n';

  /**
   * The file in Git has no server config. The cluster runs the one that the cutover derived from the chart's
   * default.
   */
  async function landed(
    config: string,
    then: (made: LandingCheckout, run: () => Promise<unknown>) => Promise<void>,
    elsewhere = false,
  ) {
    const made = await LandingCheckout.make();
    const { checkout, branch, helmRelease, variables, replicasVariable } = made.plan;
    const release = parse(made.read(helmRelease)) as {
      spec: { values?: { server: Record<string, object> }; valuesFrom?: object[] };
    };
    const server = elsewhere ? {} : release.spec.values!.server;
    Object.assign(server, { standalone: {} });
    if (elsewhere) {
      delete release.spec.values;
      release.spec.valuesFrom = [{ kind: "ConfigMap", name: "openbao-values" }];
    }
    writeFileSync(made.release, stringify(release));
    made.commitAll();
    const ha = { enabled: true, replicas: 3, raft: { enabled: true, setNodeId: true, config } };
    const values = { server: { ...server, standalone: { enabled: false }, ha } };
    const fixture = await new StepFixture("land-git").onRaft().release(values).done("services");
    const git = { checkout, branch, helmRelease, variables, replicasVariable, push: false };
    Object.assign(fixture.context.input, { git });
    await then(made, () => fixture.run(landGit));
  }

  it("commits the server config that the cluster runs", () =>
    landed(ours, async (made, run) => {
      await run();
      const text = made.git("show", `${made.plan.branch}:${made.plan.helmRelease}`);
      assert.match(text, /raft:\n(?: +.*\n)*? +config: \|\n +storage "raft" \{\n/);
    }));

  it("adds values to a HelmRelease that has only valuesFrom, and keeps valuesFrom", () =>
    landed(
      ours,
      async (made, run) => {
        await run();
        const text = made.git("show", `${made.plan.branch}:${made.plan.helmRelease}`);
        const { spec } = parse(text) as { spec: Record<string, unknown> };
        assert.deepEqual(spec["valuesFrom"], [{ kind: "ConfigMap", name: "openbao-values" }]);
        const raft = { enabled: true, setNodeId: true, config: ours };
        const ha = { enabled: true, replicas: "${openbao_replicas:=1}", raft };
        assert.deepEqual(spec["values"], { server: { standalone: { enabled: false }, ha } });
      },
      true,
    ));

  it("refuses to commit a server config that contains a credential, and does not print the credential", () =>
    landed(`seal "transit" {\n  token = "hvs.secret"\n}\n${ours}`, async (_, run) => {
      const error = await rejection(run());
      assert.match(error.message, /the running config contains a credential/);
      assert.ok(!error.message.includes("hvs.secret"));
    }));
});

describe("step land-git refuses before it writes anything", () => {
  it("if stage verify has not finished (hazard F69)", () =>
    refusesToAct(landGit, new StepFixture("land-git").onRaft(), "F72"));
});
