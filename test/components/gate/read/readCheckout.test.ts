import { writeFileSync, rmSync, symlinkSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import assert from "node:assert/strict";
import { checks } from "../../../../components/gate/checks/checks.ts";
import { gitTemplate, type Git, gitIn } from "../../../support/fixtures/gitTemplate.ts";
import {
  raftFixture,
  configOf,
  standaloneFixture,
  RELEASE,
  NS,
} from "../../../support/fixtures/gateFixture.ts";
import { HELM_RELEASE } from "../../../support/fixtures/platformFiles.ts";

const repository = gitTemplate("gate-checkout", (folder, git) => {
  writeFileSync(join(folder, "release.yaml"), "a: 1\n");
  git("add", ".");
  git("commit", "-q", "-m", "first");
});

describe("the gate's checks of the Git checkout (F69):", () => {
  let folder: string;

  beforeEach(() => {
    folder = repository();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const git: Git = (...words) => gitIn(folder)(...words);

  async function look(among = checks, more: object = {}, fixture = raftFixture()) {
    const git = { checkout: folder, helmRelease: "release.yaml", ...more };
    const config = configOf({ stage: "land", git });
    return (await fixture.gate(config, among)).report.rows;
  }
  const outcome = async (id: string, ...more: [object?, ReturnType<typeof raftFixture>?]) =>
    (await look(checks, ...more)).find((row) => row.check.id === id)!;

  /**
   * Returns the row of git-landing in stage network. @param config the server config that the chart has
   * rendered
   */
  async function first(config?: string, more: object = {}, stage = "network") {
    const talos = { nodeSubnets: ["10.0.0.0/24"] };
    const files = { checkout: folder, helmRelease: "release.yaml", ...more };
    const parsed = configOf({ stage, talos, git: files });
    const fixture = standaloneFixture();
    if (config !== undefined) {
      fixture.patch(RELEASE, { spec: { values: { server: { standalone: { config: null } } } } });
      fixture.kube.put(`${NS}/configmaps/openbao-config`, {
        data: { "extraconfig-from-values.hcl": config },
      });
    }
    const { rows } = (await fixture.gate(parsed)).report;
    return rows.find(({ check }) => check.id === "git-landing")!;
  }

  /** Commits a HelmRelease without a server config. Stage land then writes the config that is running. */
  function commitWithoutConfig(): void {
    const release = HELM_RELEASE.replace(/^ {8}config: \|\n(?: {10}.*\n|\n)+/m, "");
    assert.doesNotMatch(release, /storage "file"/);
    writeFileSync(join(folder, "release.yaml"), release);
    git("commit", "-qam", "release");
  }

  it("git-checkout and git-clean pass for a clean checkout that has the HelmRelease's file", async () => {
    assert.equal((await outcome("git-checkout")).outcome, "PASS");
    assert.equal((await outcome("git-clean")).outcome, "PASS");
  });

  const plants: [string, string, () => void, RegExp][] = [
    ["git-checkout", "a missing file", () => git("rm", "-q", "release.yaml"), /release\.yaml: missing/],
    ["git-checkout", "a folder that is gone", () => rmSync(folder, { recursive: true }), /is missing/],
    [
      "git-checkout",
      "a folder that is no Git repository",
      () => rmSync(join(folder, ".git"), { recursive: true }),
      /not a Git repository/,
    ],
    ["git-clean", "a change that is not committed", () => writeFileSync(join(folder, "b"), ""), /^b$/],
    [
      "git-checkout",
      "a link that points outside",
      () => {
        rmSync(join(folder, "release.yaml"));
        symlinkSync("/etc/hostname", join(folder, "release.yaml"));
      },
      /points outside/,
    ],
  ];
  for (const [id, title, plant, found] of plants) {
    it(`${id} fails for ${title}, which no other check reports`, async () => {
      plant();
      const row = await outcome(id);
      assert.equal(row.outcome, "FAIL");
      assert.match(row.judgement.found, found);
      const rest = await look(checks.filter((check) => check.id !== id));
      assert.ok(!rest.some((one) => one.outcome === "FAIL" && found.test(one.judgement.found)));
      mkdirSync(folder, { recursive: true });
    });
  }

  it("git-checkout suggests that git.checkout is wrong only if none of the configured files is in that folder", async () => {
    const key = { replicaFloor: "floor.yaml" };
    const { judgement } = await outcome("git-checkout", key);
    assert.equal(judgement.found, "floor.yaml: missing");
    assert.match(JSON.stringify(judgement.remedy), /pull the commit that adds it/);
    git("rm", "-q", "release.yaml");
    const row = await outcome("git-checkout", key);
    assert.match(JSON.stringify(row.judgement.remedy ?? row.check.remedy), /git\.checkout/);
  });

  it("git-checkout fails if the network policy's file is missing and its folder has no kustomization.yaml", async () => {
    const key = { networkPolicy: "k8s/raft.yaml" };
    const row = await outcome("git-checkout", key);
    assert.equal(row.outcome, "FAIL");
    assert.match(row.judgement.found, /k8s\/kustomization\.yaml: missing/);
    mkdirSync(join(folder, "k8s"));
    writeFileSync(join(folder, "k8s/kustomization.yaml"), "resources: []\n");
    assert.equal((await outcome("git-checkout", key)).outcome, "PASS");
    rmSync(join(folder, "k8s/kustomization.yaml"));
    writeFileSync(join(folder, "k8s/raft.yaml"), "");
    assert.equal((await outcome("git-checkout", key)).outcome, "PASS");
  });

  it("git-landing warns, already in the first stage, about a file that stage land will refuse", async () => {
    const row = await first();
    assert.equal(row.outcome, "WARN");
    assert.match(row.judgement.found, /^release\.yaml: the file has no HelmRelease openbao/);
    commitWithoutConfig();
    assert.equal((await first()).judgement.found, "the files can be edited");
  });

  it("git-landing refuses the cutover for a file that stage land would refuse, or that is missing", async () => {
    assert.equal((await first(undefined, {}, "cutover")).outcome, "FAIL");
    const { outcome, judgement } = await first(undefined, { helmRelease: "typo.yaml" }, "cutover");
    assert.deepEqual([outcome, judgement.found], ["FAIL", "typo.yaml: missing"]);
  });

  it("git-landing refuses the cutover if the file has another server config than the cluster", async () => {
    writeFileSync(
      join(folder, "release.yaml"),
      HELM_RELEASE.replace('storage "file"', 'log_level = "trace"\n          $&'),
    );
    git("commit", "-qam", "release");
    const { outcome, judgement } = await first(undefined, {}, "cutover");
    assert.equal(outcome, "FAIL");
    assert.match(judgement.found, /server\.standalone\.config in the cluster is not what this file has/);
  });

  it("git-landing warns, without printing it, of a credential in the running server config that stage land would commit", async () => {
    commitWithoutConfig();
    const seal = (line: string): string => `storage "file" {}\nseal "transit" {\n  ${line}\n}\n`;
    for (const harmless of ["# The token: see the wiki.", 'token = "env://TOKEN"', 'token = "file:///t"'])
      assert.equal((await first(seal(harmless))).outcome, "PASS", harmless);
    const row = await first(seal('token = "canary"'));
    assert.equal(row.outcome, "WARN");
    assert.match(row.judgement.found, /^release\.yaml:3: .*credential.*env:\/\//);
    assert.doesNotMatch(row.judgement.found, /canary/);
  });

  it("git-landing warns of a Talos file in which the firewall rule would be lost (F44)", async () => {
    writeFileSync(join(folder, "talos.yaml"), "- op: remove\n  path: /machine/env\n");
    git("add", "talos.yaml");
    commitWithoutConfig();
    const { outcome: result, judgement } = await first(undefined, { talosPatch: "talos.yaml" });
    assert.equal(result, "WARN");
    assert.match(judgement.found, /^talos\.yaml:1: the file is a list of JSON patches/);
  });

  it("git-landing warns of a file that is marked as assume-unchanged", async () => {
    commitWithoutConfig();
    git("update-index", "--assume-unchanged", "release.yaml");
    assert.match((await first()).judgement.found, /--no-assume-unchanged/);
  });

  it("git-checkout reports that the file named by git.replicaFloor is missing", async () => {
    const row = await outcome("git-checkout", { replicaFloor: "floor.yaml" });
    assert.match(row.judgement.found, /floor\.yaml: missing/);
  });

  it("git-checkout fails if somebody has changed the rules of the live network policy that stage land would commit", async () => {
    const fixture = raftFixture();
    fixture.kube.put("/apis/networking.k8s.io/v1/namespaces/openbao/networkpolicies/openbao-raft", {
      spec: { podSelector: {}, policyTypes: ["Ingress"] },
    });
    const row = await outcome("git-checkout", { networkPolicy: "release.yaml" }, fixture);
    assert.equal(row.outcome, "FAIL");
    assert.match(row.judgement.found, /openbao-raft: somebody has changed its rules/);
  });
});
