import assert from "node:assert/strict";
import { mkdirSync, writeFileSync, readFileSync, rmSync, unlinkSync, symlinkSync, existsSync } from "node:fs";
import { join, dirname } from "node:path";
import { parse } from "yaml";
import { type LandPlan, land, foreignChanges } from "../../../components/checkout/landing.ts";
import {
  VARIABLES_FILE,
  HELM_RELEASE_FILE,
  RAFT_POLICY_FILE,
  REPLICA_FLOOR_FILE,
} from "../../../rehearsal/source/platformFiles.ts";
import { type Direction, networkPolicyObject } from "../../../components/cluster/raftPolicyObjects.ts";
import { kustomizationOf } from "../../../components/checkout/networkPolicyEdit.ts";
import { RECORD_CALLS, armFailpoint, FAILPOINT } from "../../../components/cluster/failpoint.ts";
import { LandingCheckout, putHook } from "../../support/fixtures/landingCheckout.ts";
import { parseRecord } from "../../faults/chooseFaults.ts";

const STEP = "land-git";

const place = { namespace: "openbao", release: "openbao" };

const both: Direction[] = ["Ingress", "Egress"];

const objects = [networkPolicyObject(place, both)];

/** Returns the branch's content and commit subjects, and any uncommitted files. */
function stateOf(checkout: LandingCheckout): object {
  return {
    tree: checkout.git("rev-parse", `${checkout.plan.branch}^{tree}`),
    subjects: checkout.git("log", "--format=%s", "main..openbao-raft"),
    status: checkout.git("status", "--porcelain", "--ignored"),
  };
}

describe("the Git commits of stage land (F69)", () => {
  let made: LandingCheckout;
  let dir: string;
  let checkout: string;
  let plan: LandPlan;

  beforeEach(async () => {
    made = await LandingCheckout.make();
    ({ dir, plan } = made);
    ({ checkout } = plan);
  });

  const git = (...args: string[]) => made.git(...args);
  const commitAll = () => made.commitAll();
  const release = () => made.release;
  const read = (file: string) => made.read(file);

  it("set the replica count first and switch to Raft second, on a branch that leaves main unchanged", async () => {
    const main = git("rev-parse", "main");
    const result = await land(plan);
    assert.equal(git("rev-parse", "main"), main);
    assert.deepEqual(git("log", "--format=%s", "main..openbao-raft").split("\n"), [
      "feat(openbao): run on Raft with 3 nodes",
      "feat(openbao): ask for 3 replicas",
    ]);
    assert.deepEqual(result.changed, [VARIABLES_FILE, HELM_RELEASE_FILE]);
    const server = result.values["server"] as { ha: { replicas: unknown }; standalone: { enabled: unknown } };
    assert.equal(server.ha.replicas, 3);
    assert.equal(server.standalone.enabled, false);
  });

  it("begin with a separate commit that adds the Talos firewall rule to the configured file (F44)", async () => {
    const file = "talos/patches.yaml";
    mkdirSync(join(checkout, "talos"));
    writeFileSync(join(checkout, file), "# patches\n");
    git("add", file);
    commitAll();
    const result = await land({ ...plan, talos: { file, nodeSubnets: ["10.0.0.0/24"] } });
    assert.equal(result.commits[0], "feat(talos): allow traffic between nodes on OpenBao's Raft ports");
    assert.match(readFileSync(join(checkout, file), "utf8"), /^# patches\n.*name: openbao-raft\n/s);
    assert.deepEqual(git("show", "--format=", "--name-only", "HEAD~2"), file);
    assert.deepEqual((await land({ ...plan, talos: { file, nodeSubnets: ["10.0.0.0/24"] } })).commits, []);
  });

  it("change only the values below the dependency's key in a wrapper chart's HelmRelease with another name and namespace", async () => {
    const text = read(HELM_RELEASE_FILE)
      .replace("name: openbao\n  namespace: openbao", "name: secrets-store\n  namespace: flux-system")
      .replace(/\n {2}values:\n([^]*)$/, (_, values: string) => {
        const below = values.replace(/^(?=.)/gm, "  ");
        return `\n  values:\n    database:\n      size: 1Gi\n    vault:\n${below}`;
      });
    writeFileSync(release(), text);
    commitAll();
    const ref = { namespace: "flux-system", name: "secrets-store", dependency: "vault" };
    const { values } = await land({ ...plan, ref });
    assert.equal((values["server"] as { ha: { replicas: unknown } }).ha.replicas, 3);
    const landed = parse(read(HELM_RELEASE_FILE)) as { spec: { values: Record<string, object> } };
    assert.deepEqual(Object.keys(landed.spec.values), ["database", "vault"]);
    assert.deepEqual(Object.keys(landed.spec.values["vault"]!), ["injector", "server", "ui"]);
    await assert.rejects(land(plan), /the file has no HelmRelease openbao for namespace openbao/);
  });

  it("add only the replica count if an object in spec.valuesFrom already selects Raft", async () => {
    const config = 'storage "raft" {}';
    const referred = { server: { ha: { enabled: true, raft: { enabled: true, config } } } };
    const { values } = await land({ ...plan, referred });
    const { ha } = values["server"] as { ha: object };
    assert.deepEqual(ha, { replicas: 3 });
  });

  it("are not made again by a second run", async () => {
    const first = await land(plan);
    const second = await land(plan);
    assert.deepEqual(second.commits, []);
    assert.deepEqual(second.changed, []);
    assert.equal(second.head, first.head);
  });

  it("contain both edits if the HelmRelease and the variables are in the same file", async () => {
    const variables = readFileSync(join(checkout, VARIABLES_FILE), "utf8").replace(/^---\n/, "");
    writeFileSync(release(), `${read(HELM_RELEASE_FILE)}---\n${variables}`);
    commitAll();
    const { values, commits } = await land({ ...plan, variables: HELM_RELEASE_FILE });
    assert.equal(commits.length, 2);
    const server = values["server"] as { ha: { replicas: unknown }; standalone: { enabled: unknown } };
    assert.equal(server.ha.replicas, 3);
    assert.equal(server.standalone.enabled, false);
  });

  it("have the user from Git's config as their author, or the program if no user is configured", async () => {
    const before = { ...process.env };
    for (const key of Object.keys(process.env).filter((name) => /^(GIT_|EMAIL$)/.test(name))) {
      delete process.env[key];
    }
    process.env["GIT_CONFIG_GLOBAL"] = "/dev/null";
    process.env["GIT_CONFIG_NOSYSTEM"] = "1";
    try {
      const author = (): string => git("log", "-1", "--format=%an <%ae>");
      for (const key of ["user.name", "user.email"]) git("config", "--local", key, "");
      await land(plan);
      assert.equal(author(), "openbao-raft-migration <openbao-raft-migration@localhost>");
      git("config", "--local", "user.name", "Ann");
      git("config", "--local", "user.email", "ann@localhost");
      await land({ ...plan, replicas: 5 });
      assert.equal(author(), "Ann <ann@localhost>");
    } finally {
      for (const key of Object.keys(process.env)) delete process.env[key];
      Object.assign(process.env, before);
    }
  });

  it("can be rejected by the user's pre-commit hook, which shows the hook's message and leaves a clean working tree", async () => {
    const hook = putHook(join(checkout, ".git"), "pre-commit", "echo lint says no >&2\nexit 1");
    await assert.rejects(land(plan), { name: "LandRefusal", message: /lint says no/ });
    assert.equal(git("status", "--porcelain"), "");
    rmSync(hook);
    assert.equal((await land(plan)).commits.length, 2);
  });

  it("are refused, and no branch is created, if the configured file has no HelmRelease", async () => {
    writeFileSync(release(), read(HELM_RELEASE_FILE).replace("kind: HelmRelease", "kind: Other"));
    commitAll();
    await assert.rejects(land(plan), { name: "LandRefusal", message: /no HelmRelease/ });
    assert.equal(git("branch", "--list", plan.branch), "");
  });

  it("are refused if the file is a symbolic link on the branch only, and the link's target stays unchanged", async () => {
    git("switch", "--quiet", "--create", plan.branch);
    const outside = join(dir, "outside.yaml");
    const text = readFileSync(join(checkout, VARIABLES_FILE), "utf8");
    writeFileSync(outside, text);
    unlinkSync(join(checkout, VARIABLES_FILE));
    symlinkSync(outside, join(checkout, VARIABLES_FILE));
    commitAll();
    git("switch", "--quiet", "main");
    await assert.rejects(land(plan), { name: "LandRefusal" });
    assert.equal(readFileSync(outside, "utf8"), text);
    assert.equal(git("branch", "--show-current"), "main");
  });

  it("are refused if the checkout's folder does not exist", async () => {
    await assert.rejects(land({ ...plan, checkout: join(dir, "none") }), /there is no such folder/);
  });

  it("are refused if the working tree has uncommitted changes, and the checkout stays on main", async () => {
    writeFileSync(join(checkout, "draft.txt"), "mine");
    await assert.rejects(land(plan), /not committed/);
    assert.equal(git("branch", "--show-current"), "main");
  });

  it("are refused with the file's name if a configured file does not exist", async () => {
    await assert.rejects(
      land({ ...plan, variables: "k8s/none.yaml" }),
      /k8s\/none\.yaml: the checkout has no committed file/,
    );
  });

  it("are refused if a configured file is a symbolic link, which could lead out of the checkout", async () => {
    const outside = join(dir, "outside.yaml");
    writeFileSync(outside, readFileSync(join(checkout, VARIABLES_FILE)));
    unlinkSync(join(checkout, VARIABLES_FILE));
    symlinkSync(outside, join(checkout, VARIABLES_FILE));
    commitAll();
    await assert.rejects(land(plan), /the checkout has no committed file/);
  });

  it("are refused if the folder is not a Git repository", async () => {
    await assert.rejects(land({ ...plan, checkout: dir }), /git finds no repository/);
  });
});

describe("stage land with a network policy and a replica policy in Git (F69, H4)", () => {
  let made: LandingCheckout;
  let plan: LandPlan;
  beforeEach(async () => {
    made = await LandingCheckout.make();
    plan = {
      ...made.plan,
      networkPolicy: { file: RAFT_POLICY_FILE, objects },
      replicaFloor: REPLICA_FLOOR_FILE,
    };
  });
  const git = (...args: string[]) => made.git(...args);
  const path = (file: string) => join(plan.checkout, file);

  it("makes one commit for each topic, with the network policy first and the end of the replica exemption last", async () => {
    const result = await land(plan);
    assert.deepEqual(result.commits, [
      "feat(openbao): let its nodes reach each other on the Raft ports",
      "feat(openbao): ask for 3 replicas",
      "feat(openbao): run on Raft with 3 nodes",
      "feat(policies): end the exemption of openbao from the replica minimum",
    ]);
    assert.deepEqual(git("show", "--format=", "--name-only", "HEAD~3").split("\n"), [
      kustomizationOf(RAFT_POLICY_FILE),
      RAFT_POLICY_FILE,
    ]);
    assert.ok(result.files.includes(kustomizationOf(RAFT_POLICY_FILE)));
    assert.match(result.themes[0]!, /NetworkPolicy openbao-raft; already applied in the cluster/);
    assert.equal(git("status", "--porcelain"), "");
    assert.deepEqual((await land(plan)).commits, []);
  });

  it("removes only OpenBao's exemption and its comment from the replica policy", async () => {
    await land(plan);
    const changed = git("diff", "--unified=0", "main", "openbao-raft", "--", REPLICA_FLOOR_FILE);
    assert.deepEqual(
      changed.split("\n").filter((line) => /^[-+] /.test(line)),
      ["-                # OpenBao on file storage is one node.", "-                - openbao"],
    );
  });

  it("commits no network policy if the migration has created none in the cluster", async () => {
    const { commits } = await land({ ...plan, networkPolicy: { file: RAFT_POLICY_FILE, objects: [] } });
    assert.equal(commits.length, 3);
    assert.ok(!existsSync(path(RAFT_POLICY_FILE)));
  });

  for (const [title, stage] of [
    ["written", () => undefined],
    ["staged", () => git("add", "--all")],
  ] as const) {
    it(`continues after a run that was killed when its new file was ${title}, but not committed`, async () => {
      await land(plan);
      const text = made.read(RAFT_POLICY_FILE);
      git("reset", "--quiet", "--hard", "main");
      mkdirSync(dirname(path(RAFT_POLICY_FILE)), { recursive: true });
      writeFileSync(path(RAFT_POLICY_FILE), text);
      stage();
      // The gate calls this function, and must not block the run that finishes the work.
      assert.deepEqual(await foreignChanges(plan), []);
      assert.equal((await land(plan)).commits.length, 4);
      assert.equal(git("status", "--porcelain"), "");
    });
  }

  it("refuses to overwrite an uncommitted file that has the network policy's file name, but other content", async () => {
    await land(plan);
    git("reset", "--quiet", "--hard", "main");
    writeFileSync(path(RAFT_POLICY_FILE), "# mine\n");
    await assert.rejects(land(plan), /not committed \(.*networkpolicy-raft\.yaml/);
    assert.equal(made.read(RAFT_POLICY_FILE), "# mine\n");
  });

  it("removes its new file again if the user's hook rejects the commit", async () => {
    const hook = putHook(path(".git"), "pre-commit", "echo lint says no >&2\nexit 1");
    await assert.rejects(land(plan), { name: "LandRefusal", message: /lint says no/ });
    assert.equal(git("status", "--porcelain"), "");
    assert.ok(!existsSync(path(RAFT_POLICY_FILE)));
    rmSync(hook);
    assert.equal((await land(plan)).commits.length, 4);
  });

  it("removes its new file again if Git ignores it, and shows Git's message", async () => {
    writeFileSync(path(".git/info/exclude"), "*-raft.yaml\n");
    await assert.rejects(land(plan), { name: "LandRefusal", message: /ignored/ });
    assert.equal(git("status", "--porcelain", "--ignored"), "");
  });

  it("refuses, and leaves the file unchanged, if a Git-ignored file already has the network policy's file name", async () => {
    writeFileSync(path(".git/info/exclude"), "*-raft.yaml\n");
    writeFileSync(path(RAFT_POLICY_FILE), "# mine\n");
    for (const _run of ["first", "second"]) {
      await assert.rejects(land(plan), { name: "LandRefusal", message: /ignore/ });
      assert.equal(made.read(RAFT_POLICY_FILE), "# mine\n");
      assert.equal(git("status", "--porcelain"), "");
    }
  });

  it("keeps a commit that Git made just before Git was killed, and the next run adds only the remaining commits", async () => {
    const hook = putHook(path(".git"), "post-commit", "kill -9 $PPID");
    await assert.rejects(land(plan), { name: "LandRefusal" });
    assert.equal(git("status", "--porcelain"), "");
    rmSync(hook);
    assert.equal((await land(plan)).commits.length, 3);
  });

  it("creates no branch if a configured file is missing or has unexpected content", async () => {
    await assert.rejects(
      land({ ...plan, replicaFloor: "none.yaml" }),
      /none\.yaml: the checkout has no committed file/,
    );
    await assert.rejects(
      land({ ...plan, replicaFloor: RAFT_POLICY_FILE.replace("-raft", "") }),
      /the file has no Kyverno policy\. It has: NetworkPolicy default-deny/,
    );
    await assert.rejects(
      land({ ...plan, networkPolicy: { file: "k8s/none/x.yaml", objects } }),
      /no k8s\/none\/kust/,
    );
    assert.equal(git("branch", "--list", plan.branch), "");
  });
});

describe("stage land with a fault injected before or after any call that changes the checkout (F2, F69)", () => {
  afterEach(() => {
    delete process.env[RECORD_CALLS];
    armFailpoint("none", {});
  });

  it("reaches the same result as an undisturbed run when it is run once more", async () => {
    const clean = await LandingCheckout.make();
    const record = join(clean.dir, "calls");
    process.env[RECORD_CALLS] = record;
    armFailpoint(STEP);
    await land(clean.plan);
    delete process.env[RECORD_CALLS];
    const calls = parseRecord(readFileSync(record, "utf8"));
    for (const wanted of [/^git switch /, /^write /, /^git .*commit /])
      assert.ok(
        calls.some(({ label }) => wanted.test(label)),
        `no ${wanted} among ${calls.map(({ label }) => label).join("; ")}`,
      );
    for (const { call, label } of calls)
      for (const when of ["before", "after"]) {
        const broken = await LandingCheckout.make();
        armFailpoint(STEP, { [FAILPOINT]: `${STEP}:${call}:${when}:lost` });
        await assert.rejects(land(broken.plan), `${when} ${label}`);
        armFailpoint("none", {});
        await land(broken.plan);
        assert.deepEqual(stateOf(broken), stateOf(clean), `${when} ${label}`);
      }
  });
});
