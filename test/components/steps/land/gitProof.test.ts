import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { stringify } from "yaml";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod.ts";
import { land } from "../../../../components/checkout/landing.ts";
import { checkGitIsStandalone } from "../../../../components/steps/land/gitProof.ts";
import { LandingCheckout } from "../../../support/fixtures/landingCheckout.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { remedyText } from "../../../../components/config/remedy.ts";
import { PLACE } from "../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { UNLESS_SHARED } from "../../../../components/release/deliveryAdvice.ts";

const OWNED: HelmRelease = { metadata: { labels: { "kustomize.toolkit.fluxcd.io/name": "infra" } } };

const AUTHOR = ["-c", "user.name=t", "-c", "user.email=t@localhost"];

describe("the rollback's check that Git selects the standalone server (hazard I1)", () => {
  let made: LandingCheckout;
  let dir: string;
  let checkout: string;
  beforeEach(async () => {
    made = await LandingCheckout.make();
    ({ dir } = made);
    ({ checkout } = made.plan);
  });

  const git = (folder: string, ...args: string[]) =>
    execFileSync("git", ["-C", folder, ...args], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  const settings = () => {
    const { branch, helmRelease, variables, replicasVariable } = made.plan;
    return { checkout, branch, helmRelease, variables: variables!, replicasVariable: replicasVariable! };
  };
  const landIt = () => land(made.plan);
  const proof = (release = OWNED, known = true) => {
    const { context } = new StepFixture("rollback-resume");
    if (known) Object.assign(context.input, { git: settings() });
    return checkGitIsStandalone(context, fluxRelease(release));
  };
  /** Gives the checkout a new remote that has its main branch. */
  const publish = (): string => {
    const remote = join(dir, "remote.git");
    git(dir, "clone", "--quiet", "--bare", checkout, remote);
    git(checkout, "remote", "add", "origin", remote);
    return remote;
  };

  it("passes without a checkout if no Kustomization writes the HelmRelease", async () =>
    assert.equal((await proof({}, false)).standalone, true));

  it("fails without a checkout if a Kustomization writes the HelmRelease", async () =>
    assert.equal((await proof(OWNED, false)).standalone, false));

  it("passes if there is no remote and the checked-out branch has the standalone values", async () =>
    assert.deepEqual(await proof(), {
      standalone: true,
      why: "branch main has the values of a single server",
    }));

  it("passes for a Raft node whose file leaves the replica count to another place", async () => {
    const ha = { enabled: true, raft: { enabled: true } };
    const release = {
      kind: "HelmRelease",
      metadata: { name: "openbao" },
      spec: { values: { server: { ha } } },
    };
    const file = { apiVersion: "helm.toolkit.fluxcd.io/v2", ...release };
    writeFileSync(join(checkout, made.plan.helmRelease), stringify(file));
    made.commitAll();
    const { context } = new StepFixture("rollback-resume");
    Object.assign(context.input, { git: settings(), method: MIGRATION_METHODS.none });
    assert.equal((await checkGitIsStandalone(context, fluxRelease(OWNED))).standalone, true);
    assert.equal((await proof()).standalone, false);
  });

  it("fails if the checked-out branch has the values for Raft", async () => {
    await landIt();
    git(checkout, "switch", "--quiet", "main");
    git(checkout, "merge", "--quiet", "openbao-raft");
    assert.deepEqual(await proof(), {
      standalone: false,
      why: "branch main has the values for Raft, which the next upgrade of the release would apply. Revert that first",
      remedy: UNLESS_SHARED,
    });
  });

  it("fails if there is no remote and the migration's own branch is checked out", async () => {
    await landIt();
    const { standalone, why } = await proof();
    assert.equal(standalone, false);
    assert.match(why, /branch openbao-raft is checked out, and there is no remote/);
  });

  it("uses the remote's newest commit, whichever branch is checked out", async () => {
    publish();
    await landIt();
    const { standalone, why } = await proof();
    assert.equal(standalone, true, why);
  });

  it("fetches if the checkout is behind its remote, and fails if the fetched commit has the values for Raft", async () => {
    const remote = publish();
    const other = join(dir, "other");
    git(dir, "clone", "--quiet", remote, other);
    const push = () => git(other, "push", "--quiet", "origin", "main");
    git(other, ...AUTHOR, "commit", "--quiet", "--allow-empty", "-m", "x");
    push();
    assert.equal((await proof()).standalone, true);
    await landIt();
    git(other, "fetch", "--quiet", checkout, "openbao-raft");
    git(other, ...AUTHOR, "merge", "--quiet", "FETCH_HEAD");
    push();
    assert.match((await proof()).why, /has the values for Raft.* Revert that first/);
  });

  it("fails while the remote has the branch of stage land, because somebody may merge it (I4, F69)", async () => {
    publish();
    await landIt();
    git(checkout, "push", "--quiet", "origin", "openbao-raft");
    const { standalone, why, remedy = [] } = await proof();
    assert.equal(standalone, false);
    assert.match(why, /^branch openbao-raft of origin would bring Raft or the new keys back /);
    assert.match(remedyText(remedy, PLACE), /\n {2}git -C \S+ push origin --delete openbao-raft$/);
    git(checkout, "push", "--quiet", "origin", "--delete", "openbao-raft");
    assert.equal((await proof()).standalone, true);
  });

  it("fails if Flux follows a branch other than main that has the values for Raft (I1, I4)", async () => {
    publish();
    await landIt();
    git(checkout, "push", "--quiet", "origin", "openbao-raft:refs/heads/production");
    const commit = git(checkout, "rev-parse", "openbao-raft").trim();
    const { context, kube } = new StepFixture("rollback-flux");
    Object.assign(context.input, { git: settings() });
    const owner = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/infra";
    const source = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/platform";
    const sourceRef = { kind: "GitRepository", name: "platform" };
    kube.put(owner, { metadata: { name: "infra" }, spec: { sourceRef } });
    const labels = {
      ...OWNED.metadata!.labels,
      "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    };
    const follows = (revision: string) => {
      kube.put(source, { spec: { suspend: true }, status: { artifact: { revision } } });
      return checkGitIsStandalone(context, fluxRelease({ metadata: { labels } }));
    };
    const { standalone, why } = await follows(`production@sha1:${commit}`);
    assert.equal(standalone, false);
    assert.match(
      why,
      /^Flux follows gitrepositories\/platform \(suspended\) at production@.*has the values for Raft/,
    );
    const main = git(checkout, "rev-parse", "main").trim();
    assert.equal((await follows(`production@sha1:${main}`)).standalone, true);
  });

  it("also fails with delivery helm if the config names a checkout whose remote has the values for Raft (I1)", async () => {
    publish();
    await landIt();
    git(checkout, "push", "--quiet", "origin", "openbao-raft:refs/heads/main");
    const { context } = new StepFixture("rollback-resume");
    const helm = (files?: object) =>
      checkGitIsStandalone(
        { ...context, input: { ...context.input, delivery: "helm", ...(files && { git: files }) } } as never,
        fluxRelease({}),
      );
    assert.equal((await helm()).standalone, true);
    assert.match((await helm(settings())).why, /has the values for Raft.* Revert that first/);
  });

  it("fails if the remote cannot be reached", async () => {
    git(checkout, "remote", "add", "origin", join(dir, "nowhere"));
    assert.equal((await proof()).standalone, false);
  });
  it("leaves a token or password of the remote's URL out of its message, which is stored in the journal", async () => {
    const server = createServer((_, response) =>
      response.writeHead(401, { "www-authenticate": 'Basic realm="git"' }).end(),
    ).listen(0, "127.0.0.1");
    await once(server, "listening");
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    try {
      for (const user of ["canary-token", "ann:canary-password"]) {
        git(checkout, "remote", "add", "origin", `http://${user}@${host}/platform.git`);
        const { standalone, why } = await proof();
        assert.equal(standalone, false);
        assert.match(why, new RegExp(host));
        assert.doesNotMatch(why, /canary/);
        git(checkout, "remote", "remove", "origin");
      }
    } finally {
      server.close();
    }
  });
});
