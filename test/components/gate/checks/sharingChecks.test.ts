import assert from "node:assert/strict";
import { stringify } from "yaml";
import { parseConfig } from "../../../../components/config/readConfig.ts";
import { decisionsOf } from "../../../../components/gate/approval/decisions.ts";
import { patchChecks } from "../../../../components/gate/checks/git/patchChecks.ts";
import { sharingChecks } from "../../../../components/gate/checks/git/sharingChecks.ts";
import { APPLICATION } from "../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../support/fixtures/argocdFixture.ts";
import {
  configOf,
  helmFixture,
  JOURNAL,
  journalOf,
  OWNER,
  raftFixtureAfter,
  RELEASE,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { BASE, fluxKustomization, overlayRepository } from "../../../support/fixtures/overlayRepository.ts";
import { printed } from "../../../support/printed.ts";

type Files = Record<string, string | undefined>;

const PATCH = "apps/staging/openbao-raft-patch.yaml";
const WAIVER = { check: "shared-files", reason: "Production is disposable", expires: "2026-12-01" };
const HARDEN = { seal: { stanza: "seal.hcl" }, keepKeyIn: "old-key" };

interface Case {
  readonly fixture?: GateFixture;
  readonly files?: Files;
  readonly git?: object;
  readonly config?: object;
  /** The path of the Kustomization that applies the HelmRelease. */
  readonly path?: string;
}

async function judge({
  fixture = standaloneFixture(),
  files,
  git,
  config,
  path = "./apps/staging",
}: Case = {}) {
  if (fixture.kube.peek(OWNER) !== undefined) fixture.patch(OWNER, fluxKustomization(path, "infra"));
  const { checkout } = overlayRepository(files);
  const values = { stage: "network", git: { checkout, helmRelease: BASE, ...git }, ...config };
  const gate = await fixture.gate(configOf(values), [...sharingChecks, ...patchChecks]);
  const [shared, patch, unseen] = ["shared-files", "patch-applied", "unseen-readers"].map((id) => {
    const { outcome, judgement, remedy } = gate.report.rows.find(({ check }) => check.id === id)!;
    return { outcome, found: judgement.found, remedy: printed(remedy) };
  });
  return { shared: shared!, patch: patch!, unseen: unseen!, decisions: decisionsOf(gate) };
}

/** Returns a cluster with three voters, whose journal ends with this entry of step land-git. */
function afterLandGit(observed: Record<string, unknown>): GateFixture {
  const fixture = raftFixtureAfter("verify");
  const entry = { time: "2026-11-24T08:59:00.000Z", holder: "me", step: "land-git", beat: "done", observed };
  return fixture.patch(JOURNAL, {
    data: { "2026-11-24T085900.000Z.0.land-git.done": JSON.stringify(entry) },
  });
}

describe("the check shared-files (F121)", () => {
  it("fails in the first preview if another overlay reads the HelmRelease's file, and proposes a patch in this cluster's overlay", async () => {
    const { shared } = await judge();
    assert.equal(shared.outcome, "FAIL");
    assert.match(shared.found, /^apps\/base\/release\.yaml is also read by .*apps\/production$/);
    assert.ok(shared.remedy.includes(`git.patch ${PATCH}`), shared.remedy);
  });

  it("passes once the proposed patch is configured", async () => {
    const { shared, patch } = await judge({ git: { patch: PATCH } });
    assert.deepEqual([shared.outcome, patch.outcome], ["PASS", "PASS"]);
  });

  it("passes for a repository with one cluster", async () => {
    const { shared, patch, unseen } = await judge({
      files: { "apps/production/kustomization.yaml": undefined },
    });
    assert.deepEqual([shared.outcome, patch.outcome, unseen.outcome], ["PASS", "NONE", "NONE"]);
  });

  it("proposes the overlay's existing patch of the HelmRelease, if it has one", async () => {
    const patchOf = (name: string) =>
      stringify({ apiVersion: "helm.toolkit.fluxcd.io/v2", kind: "HelmRelease", metadata: { name } });
    const files = {
      "apps/staging/kustomization.yaml":
        "resources: [../base]\npatches: [{ path: bao.yaml, target: { name: openbao } }, { path: other.yaml }, { path: similar.yaml }, { path: all.yaml, target: { kind: HelmRelease } }]\n",
      "apps/staging/bao.yaml": patchOf("openbao"),
      "apps/staging/other.yaml": patchOf("velero"),
      "apps/staging/all.yaml": patchOf("openbao"),
      "apps/staging/similar.yaml": patchOf("bao"),
    };
    assert.match((await judge({ files })).shared.remedy, /git\.patch apps\/staging\/bao\.yaml/);
  });

  describe("where this cluster's overlay has a folder for OpenBao", () => {
    const files = {
      "apps/staging/kustomization.yaml": "resources: [openbao]\n",
      "apps/staging/openbao/kustomization.yaml": "resources: [../../base]\n",
    };

    it("accepts a new patch in the overlay's top folder", async () => {
      const { shared, patch } = await judge({ files, git: { patch: PATCH } });
      assert.deepEqual([shared.outcome, patch.outcome], ["PASS", "PASS"]);
    });

    it("proposes the existing patch in the overlay's top folder, which would override a patch in OpenBao's folder", async () => {
      const outer = {
        "apps/staging/kustomization.yaml": "resources: [openbao]\npatches: [{ path: bao.yaml }]\n",
        "apps/staging/bao.yaml":
          "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: { name: openbao }\n",
      };
      const { shared } = await judge({ files: { ...files, ...outer } });
      assert.match(shared.remedy, /git\.patch apps\/staging\/bao\.yaml/);
    });
  });

  describe("where two clusters have the same path and no overlay", () => {
    const files = {
      "apps/staging/kustomization.yaml": undefined,
      "apps/production/kustomization.yaml": undefined,
      "clusters/staging/infra.yaml": stringify(fluxKustomization("./apps/base", "infra")),
      "clusters/production/infra.yaml": stringify(fluxKustomization("./apps/base", "infra")),
    };

    it("shows how to make an overlay", async () => {
      const { shared } = await judge({ files, path: "./apps/base" });
      assert.equal(shared.outcome, "FAIL");
      assert.match(shared.remedy, /resources:\n.*BASE[^]*spec\.path of Kustomization flux-system\/infra/);
      assert.doesNotMatch(shared.remedy, /kubectl/);
    });

    it("also shows how to change the paused Kustomization after the cutover", async () => {
      const { shared } = await judge({ files, path: "./apps/base", fixture: raftFixtureAfter("verify") });
      assert.match(shared.remedy, /kubectl .*patch kustomizations\S* infra/);
    });
  });

  it("also names the shared files of the network policy, the replica floor and the variables, with a remedy for each", async () => {
    const files = {
      "apps/base/kustomization.yaml": "resources: [release.yaml, floor.yaml, variables.yaml]\n",
      "apps/base/floor.yaml": "kind: ClusterPolicy\n",
      "apps/base/variables.yaml": "kind: ConfigMap\n",
    };
    const git = {
      patch: PATCH,
      networkPolicy: "apps/base/policy.yaml",
      replicaFloor: "apps/base/floor.yaml",
      variables: "apps/base/variables.yaml",
    };
    const { shared } = await judge({ files, git });
    assert.match(
      shared.found,
      /variables\.yaml and .*base\/kustomization\.yaml and .*floor\.yaml are also read by/,
    );
    assert.match(shared.remedy, /git\.networkPolicy apps\/staging\/openbao-raft-network-policy\.yaml/);
    assert.match(shared.remedy, /git\.replicaFloor apps\/staging\/openbao-raft-floor\.yaml/);
    assert.match(shared.remedy, /The copy overrides the original in this cluster/);
    assert.match(shared.remedy, /config rm .*git\.variables/);
  });

  it("ignores a shared replica floor file in a migration to one node, which does not edit it", async () => {
    const files = {
      "apps/base/kustomization.yaml": "resources: [release.yaml, floor.yaml]\n",
      "apps/base/floor.yaml": "{}\n",
    };
    const git = { patch: PATCH, replicaFloor: "apps/base/floor.yaml" };
    assert.equal((await judge({ files, git, config: { replicas: 1 } })).shared.outcome, "PASS");
  });

  it("names both overlays that read a values file with plain Helm, where nothing shows which belongs to this cluster", async () => {
    const files = {
      "apps/base/kustomization.yaml": "configMapGenerator: [{ name: values, files: [values.yaml] }]\n",
      "apps/base/values.yaml": "{}\n",
    };
    const git = { helmRelease: undefined, values: "apps/base/values.yaml" };
    const { shared } = await judge({ fixture: helmFixture(), files, git, config: { delivery: "helm" } });
    assert.match(shared.found, /read by several installations: .*apps\/production.*apps\/staging/);
    assert.match(
      shared.remedy,
      /pass it to every Helm upgrade of this cluster, after apps\/base\/values\.yaml/,
    );
  });

  it("asks for a values file of this cluster's own if two Argo CD Applications read the same one", async () => {
    const application = (name: string) =>
      stringify({
        apiVersion: "argoproj.io/v1alpha1",
        kind: "Application",
        metadata: { name },
        spec: { source: { path: "chart" }, destination: { name, namespace: "openbao" } },
      });
    const files = {
      "chart/Chart.yaml": "name: a\n",
      "chart/values.yaml": "{}\n",
      "a.yaml": application("a"),
      "b.yaml": application("b"),
    };
    const git = { helmRelease: undefined, values: "chart/values.yaml" };
    const { shared } = await judge({ fixture: argocdSource(), files, git, config: { delivery: "argocd" } });
    assert.equal(shared.outcome, "FAIL");
    assert.match(shared.remedy, /helm\.valueFiles, only in Application openbao\.[^]*git\.values VALUE/);
    assert.match(shared.remedy, /relative to the chart's folder[^]*pull it into your checkout/);
  });

  it("accepts a waiver as the user's consent", async () => {
    assert.equal((await judge({ config: { waivers: [WAIVER] } })).shared.outcome, "WAIVED");
  });

  it("blocks only stage land if the migration is already past the cutover", async () => {
    const outcomeOf = async (stage: string) =>
      (await judge({ fixture: raftFixtureAfter("cutover"), config: { stage } })).shared.outcome;
    assert.deepEqual([await outcomeOf("verify"), await outcomeOf("land")], ["WARN", "FAIL"]);
  });

  for (const [title, observed, outcome] of [
    [
      "only warns if release 1.4.0 of this program has made the commits, which wait for their merge",
      { branch: "b" },
      "WARN",
    ],
    ["only warns if the shared file has been committed already", { branch: "b", files: [BASE] }, "WARN"],
    [
      "blocks if an earlier run committed to a patch, and this run would edit the shared file",
      { branch: "b", files: [PATCH] },
      "FAIL",
    ],
    [
      "blocks if an earlier run of stage land had no checkout, and only printed the values",
      { values: "on the screen" },
      "FAIL",
    ],
  ] as const) {
    it(title, async () => {
      const { shared } = await judge({ fixture: afterLandGit(observed), config: { stage: "land" } });
      assert.equal(shared.outcome, outcome);
    });
  }

  it("does not apply after stage land, until stage harden has values to commit", async () => {
    const outcomeOf = async (config: object) =>
      (await judge({ fixture: raftFixtureAfter("land"), config })).shared.outcome;
    assert.equal(await outcomeOf({ stage: "land" }), "NONE");
    assert.equal(await outcomeOf({ stage: "harden", harden: HARDEN }), "FAIL");
  });

  it("only warns if stage harden waits for its merge", async () => {
    const { data } = journalOf(["seal-values", "refused", { merge: { stage: "harden" } }]);
    const fixture = raftFixtureAfter("land").patch(JOURNAL, { data });
    assert.equal(
      (await judge({ fixture, config: { stage: "harden", harden: HARDEN } })).shared.outcome,
      "WARN",
    );
  });

  it("does not apply if the checkout is missing, which another check reports", async () => {
    assert.equal((await judge({ git: { checkout: "/nonexistent" } })).shared.outcome, "NONE");
  });
});

describe("the check unseen-readers (F121)", () => {
  const files = {
    "apps/production/kustomization.yaml": undefined,
    "fleet/templates/bao.yaml":
      "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata:\n  name: {{ .Values.env }}-bao\nspec:\n  path: apps/base\n",
  };

  it("asks the user once, and a yes records a waiver", async () => {
    const { unseen, decisions } = await judge({ files });
    assert.equal(unseen.outcome, "FAIL");
    assert.match(unseen.found, /who else reads apps\/base\/release\.yaml: fleet\/templates\/bao\.yaml/);
    assert.deepEqual(
      decisions.map(({ id }) => id),
      ["only-reader"],
    );
    assert.match(JSON.stringify(decisions[0]!.effect), /"waivers\[0\]\.check":"unseen-readers"/);
    const answered = await judge({ files, config: { waivers: [{ ...WAIVER, check: "unseen-readers" }] } });
    assert.deepEqual([answered.unseen.outcome, answered.decisions], ["WAIVED", []]);
  });

  it("still refuses a reader that is found after that answer", async () => {
    const { shared } = await judge({ config: { waivers: [{ ...WAIVER, check: "unseen-readers" }] } });
    assert.equal(shared.outcome, "FAIL");
  });

  it("does not ask about a patch to which the template cannot lead", async () => {
    assert.equal((await judge({ files, git: { patch: PATCH } })).unseen.outcome, "NONE");
  });

  it("blocks only stage land after the cutover, and nothing after that stage", async () => {
    const outcomeOf = async (done: "cutover" | "land", stage: string) =>
      (await judge({ files, fixture: raftFixtureAfter(done), config: { stage } })).unseen.outcome;
    assert.deepEqual(
      [
        await outcomeOf("cutover", "verify"),
        await outcomeOf("cutover", "land"),
        await outcomeOf("land", "land"),
      ],
      ["WARN", "FAIL", "NONE"],
    );
  });
});

describe("the check patch-applied (F69)", () => {
  const patchWith = (server: object, name = "openbao") =>
    stringify({
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      metadata: { name },
      spec: { values: { server } },
    });
  const NO_HA = patchWith({ ha: { enabled: false } });
  const operation = {
    target: { kind: "HelmRelease" },
    patch: "[{ op: add, path: /spec/values/server/ha, value: {} }]",
  };
  const overlayWith = (fields: object, more: Files = {}): Files => ({
    "apps/staging/kustomization.yaml": stringify({ resources: ["../base"], ...fields }),
    [PATCH]: patchWith({}),
    ...more,
  });
  const ours = { path: "openbao-raft-patch.yaml" };

  for (const [title, fields, outcome] of [
    ["a later patch that sets server.ha", { patches: [ours, { patch: NO_HA }] }, "FAIL"],
    ["a later JSON patch that replaces server.ha", { patches: [ours, operation] }, "FAIL"],
    ["patchesJson6902, which comes after a new entry", { patchesJson6902: [operation] }, "FAIL"],
    ["an earlier patch that sets server.ha", { patches: [{ patch: NO_HA }, ours] }, "PASS"],
    ["a patch that a new entry will follow", { patches: [{ patch: NO_HA }] }, "PASS"],
    ["a later patch of other values", { patches: [ours, { patch: patchWith({ volumes: [] }) }] }, "PASS"],
    [
      "a later patch of another release",
      { patches: [ours, { patch: patchWith({ ha: null }, "vault") }] },
      "PASS",
    ],
  ] as const)
    it(`${outcome === "FAIL" ? "refuses" : "accepts"} ${title}`, async () => {
      const { patch } = await judge({ files: overlayWith(fields), git: { patch: PATCH } });
      assert.equal(patch.outcome, outcome, patch.found);
    });

  it("refuses a patch in the Flux Kustomization that sets server.ha", async () => {
    const fixture = standaloneFixture().patch(OWNER, { spec: { patches: [operation] } });
    const { patch } = await judge({ fixture, git: { patch: PATCH } });
    assert.match(patch.found, /^spec\.patches of Kustomization infra sets server\.ha\.enabled/);
  });

  it("proposes the overlay's patch as git.patch if it overrides the HelmRelease's file", async () => {
    const { patch } = await judge({ files: overlayWith({ patches: [ours] }, { [PATCH]: NO_HA }) });
    assert.equal(patch.outcome, "FAIL");
    assert.ok(patch.remedy.includes(`git.patch ${PATCH}`), patch.remedy);
  });

  it("refuses stage harden if a later patch sets a list that it changes", async () => {
    const volumes = [{ name: "key", secret: { secretName: "openbao-unseal" } }];
    const fixture = raftFixtureAfter("land").patch(RELEASE, {
      spec: { values: { server: { volumes, ha: { raft: { config: 'storage "raft" {}\n' } } } } },
    });
    const files = overlayWith({ patches: [ours, { patch: patchWith({ volumes }) }] });
    const config = { stage: "harden", harden: { ...HARDEN, seal: { stanza: 'seal "static" {}' } } };
    const { patch } = await judge({ fixture, files, git: { patch: PATCH }, config });
    assert.equal(patch.outcome, "FAIL");
    assert.match(patch.found, /^a patch in apps\/staging\/kustomization\.yaml sets server\.volumes/);
  });

  const other = stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name: "other" },
    spec: {
      source: { path: "openbao", helm: { valueFiles: ["../staging.yaml"] } },
      destination: { name: "other" },
    },
  });
  for (const [title, valueFiles, manifest, outcome] of [
    ["refuses the cutover if the Application does not list git.values", [], undefined, "FAIL"],
    ["passes if the Application lists git.values", ["../staging.yaml"], undefined, "PASS"],
    ["does not advise the Application to read another cluster's values file", [], other, "NONE"],
  ] as const) {
    it(title, async () => {
      const fixture = argocdSource().patch(APPLICATION, { spec: { source: { helm: { valueFiles } } } });
      const files = {
        "openbao/Chart.yaml": "name: a\n",
        "openbao/values.yaml": "{}\n",
        "staging.yaml": "{}\n",
        "other.yaml": manifest,
      };
      const git = { helmRelease: undefined, values: "staging.yaml" };
      const { patch } = await judge({
        fixture,
        files,
        git,
        config: { delivery: "argocd", stage: "cutover" },
      });
      assert.equal(patch.outcome, outcome, patch.found);
    });
  }

  it("refuses a patch in the other cluster's overlay, even if shared files are waived", async () => {
    const { patch } = await judge({
      git: { patch: "apps/production/raft.yaml" },
      config: { waivers: [WAIVER] },
    });
    assert.equal(patch.outcome, "FAIL");
    assert.ok(patch.remedy.includes(`git.patch ${PATCH}`), patch.remedy);
  });

  it("refuses a patch in an overlay that this cluster does not read yet", async () => {
    assert.equal((await judge({ git: { patch: PATCH }, path: "./apps/base" })).patch.outcome, "FAIL");
  });

  it("refuses a patch whose nearest kustomization does not include the HelmRelease", async () => {
    const files = {
      "apps/staging/kustomization.yaml": "resources: [../base, extra]\n",
      "apps/staging/extra/kustomization.yaml": "resources: []\n",
    };
    assert.equal(
      (await judge({ files, git: { patch: "apps/staging/extra/raft.yaml" } })).patch.outcome,
      "FAIL",
    );
  });
});

describe("the config key git.patch", () => {
  const findings = (values: object) => JSON.stringify(parseConfig({ stage: "network", ...values }));

  it("must differ from the file that it overrides", () => {
    assert.match(
      findings({ git: { checkout: ".", helmRelease: "a.yaml", patch: "./a.yaml" } }),
      /a second file/,
    );
  });

  it("is refused with Argo CD, where git.values names the cluster's own file", () => {
    const git = { checkout: ".", values: "a.yaml", patch: "b.yaml" };
    assert.match(findings({ delivery: "argocd", git }), /git\.patch.*because delivery is argocd/);
  });
});
