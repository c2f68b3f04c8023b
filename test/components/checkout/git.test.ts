import assert from "node:assert/strict";
import { join } from "node:path";
import { execFileSync } from "node:child_process";
import { type LandPlan, land } from "../../../components/checkout/landing.ts";
import { pushBranch, gitErrorText } from "../../../components/checkout/git.ts";
import { LandingCheckout, putHook } from "../../support/fixtures/landingCheckout.ts";

describe("the push of the migration's branch (F69)", () => {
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

  const origin = () => join(dir, "origin.git");
  const there = () => execFileSync("git", ["-C", origin(), "for-each-ref"], { encoding: "utf8" });
  beforeEach(() => {
    git("init", "--quiet", "--bare", origin());
    git("remote", "add", "origin", origin());
  });

  it("does not happen when the branch is only committed", async () => {
    await land(plan);
    assert.equal(there(), "");
  });

  it("puts the branch on origin, and changes nothing when it is repeated", async () => {
    const { head } = await land(plan);
    await pushBranch(checkout, plan.branch, head);
    await pushBranch(checkout, plan.branch, head);
    assert.match(there(), new RegExp(`^${head} commit\trefs/heads/openbao-raft\n$`));
  });

  it("is never forced, so it fails and keeps the commits if somebody else has pushed to the branch", async () => {
    const { head } = await land(plan);
    const other = git("commit-tree", "-m", "theirs", "main^{tree}");
    git("push", "--quiet", "origin", `${other}:refs/heads/openbao-raft`);
    await assert.rejects(pushBranch(checkout, plan.branch, head), {
      name: "LandRefusal",
      message: /origin did not accept/,
    });
    assert.match(there(), new RegExp(other));
  });

  it("fails if origin accepts the push, but does not have the branch afterwards", async () => {
    const { head } = await land(plan);
    putHook(origin(), "post-receive", "git update-ref -d refs/heads/openbao-raft");
    await assert.rejects(pushBranch(checkout, plan.branch, head), {
      name: "LandRefusal",
      message: /openbao-raft is at no commit on origin.*Find out who else pushes to this branch/,
    });
  });

  it("removes the password in the remote's URL from Git's error message", () => {
    const said = gitErrorText({
      stderr: "fatal: unable to access 'https://ann:s3cret@git.invalid/x.git/': no",
    });
    assert.equal(said.includes("s3cret"), false);
    assert.match(said, /git\.invalid/);
  });
});
