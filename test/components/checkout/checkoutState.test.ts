import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type LandPlan, land } from "../../../components/checkout/landing.ts";
import { HELM_RELEASE_FILE } from "../../../rehearsal/source/platformFiles.ts";
import { LandingCheckout } from "../../support/fixtures/landingCheckout.ts";
import { rejection } from "../../support/refuses.ts";
import { printed } from "../../support/printed.ts";

describe("stage land refuses an unsafe Git checkout and leaves it unchanged (F69)", () => {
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

  const cases: Record<string, [prepare: () => void, words: RegExp]> = {
    "if HEAD is detached": [
      () => git("switch", "--quiet", "--detach"),
      /a detached HEAD.*Switch to a branch/,
    ],
    "if a merge is unfinished": [
      () => {
        git("switch", "--quiet", "--create", "other");
        writeFileSync(release(), read(HELM_RELEASE_FILE).replace("openbao", "other"));
        commitAll();
        git("switch", "--quiet", "main");
        writeFileSync(release(), read(HELM_RELEASE_FILE).replace("openbao", "third"));
        commitAll();
        assert.throws(() => git("merge", "other"));
      },
      /an unfinished merge.*Finish or abort the merge[^]*\n {2}git -C \S+ status/,
    ],
    "if a rebase is unfinished": [
      () => mkdirSync(join(checkout, ".git/rebase-merge")),
      /an unfinished rebase.*Finish or abort the rebase[^]*\n {2}git -C \S+ status/,
    ],
    "if another git process has locked the index": [
      () => writeFileSync(join(checkout, ".git/index.lock"), ""),
      /index\.lock.*remove the lock/,
    ],
    "if the migration's branch is checked out in another working tree": [
      () => git("worktree", "add", "--quiet", "-b", "openbao-raft", join(dir, "tree")),
      /openbao-raft is checked out in another working tree \(.*tree\)[^]*\n {2}git -C \S+ worktree remove/,
    ],
    "if the migration's branch is behind its upstream": [
      () => {
        git("init", "--quiet", "--bare", join(dir, "origin.git"));
        git("remote", "add", "origin", join(dir, "origin.git"));
        git("switch", "--quiet", "--create", "openbao-raft");
        writeFileSync(release(), `${read(HELM_RELEASE_FILE)}# theirs\n`);
        commitAll();
        git("push", "--quiet", "--set-upstream", "origin", "openbao-raft");
        git("reset", "--quiet", "--hard", "HEAD~1");
      },
      /openbao-raft is behind its upstream \(origin\/openbao-raft \[behind 1\]\)[^]* pull --rebase/,
    ],
    "if main, from which the migration's branch would start, is behind its upstream": [
      () => {
        git("init", "--quiet", "--bare", join(dir, "origin.git"));
        git("remote", "add", "origin", join(dir, "origin.git"));
        writeFileSync(release(), `${read(HELM_RELEASE_FILE)}# theirs\n`);
        commitAll();
        git("push", "--quiet", "--set-upstream", "origin", "main");
        git("reset", "--quiet", "--hard", "HEAD~1");
      },
      /main is behind its upstream \(.*behind 1.*\)[^]* pull --rebase/,
    ],
  };
  for (const [title, [prepare, words]] of Object.entries(cases)) {
    it(title, async () => {
      prepare();
      const before = [git("rev-parse", "HEAD"), git("for-each-ref"), read(HELM_RELEASE_FILE)];
      const error = await rejection(land(plan));
      assert.equal(error.name, "LandRefusal");
      assert.match(printed(error), words);
      assert.deepEqual([git("rev-parse", "HEAD"), git("for-each-ref"), read(HELM_RELEASE_FILE)], before);
    });
  }

  it("if it has several problems, and names all of them in one message", async () => {
    git("switch", "--quiet", "--detach");
    writeFileSync(join(checkout, ".git/index.lock"), "");
    await assert.rejects(land(plan), /index\.lock.*Also .*a detached HEAD/);
  });
});
