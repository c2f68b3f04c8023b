import assert from "node:assert/strict";
import { writeFileSync, readFileSync, rmSync, symlinkSync, lstatSync, cpSync } from "node:fs";
import { join, dirname, basename } from "node:path";
import { type LandPlan, land, foreignChanges } from "../../../components/checkout/landing.ts";
import { VARIABLES_FILE, HELM_RELEASE_FILE } from "../../../rehearsal/source/platformFiles.ts";
import { LandingCheckout } from "../../support/fixtures/landingCheckout.ts";

describe("stage land with uncommitted changes in the working tree (F69)", () => {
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
  const release = () => made.release;
  const read = (file: string) => made.read(file);

  /**
   * Lands, and then resets the branch as if the run had been killed after `commits` commits. Returns the
   * files as the complete run wrote them.
   */
  async function killedAfter(commits: number): Promise<{ variables: string; helmRelease: string }> {
    await land(plan);
    const texts = { variables: read(VARIABLES_FILE), helmRelease: read(HELM_RELEASE_FILE) };
    git("reset", "--quiet", "--hard", commits === 0 ? "main" : "HEAD~1");
    return texts;
  }

  describe("after a run that was killed between writing and committing a file", () => {
    const kills: Record<string, (texts: { variables: string; helmRelease: string }) => void> = {
      "the file was written": ({ helmRelease }) => writeFileSync(release(), helmRelease),
      "the file was staged": ({ helmRelease }) => {
        writeFileSync(release(), helmRelease);
        git("add", "--", HELM_RELEASE_FILE);
      },
      "only a part of the temporary file was written": ({ helmRelease }) =>
        writeFileSync(
          join(dirname(release()), `.${basename(release())}.openbao-land`),
          helmRelease.slice(0, 100),
        ),
    };
    for (const [title, kill] of Object.entries(kills)) {
      it(`finishes the commit if ${title}`, async () => {
        const texts = await killedAfter(1);
        kill(texts);
        // The gate calls this function, and must not block the run that finishes the work.
        assert.deepEqual(await foreignChanges(plan), []);
        const result = await land(plan);
        assert.deepEqual(result.commits, ["feat(openbao): run on Raft with 3 nodes"]);
        assert.equal(git("status", "--porcelain"), "");
        assert.equal(read(HELM_RELEASE_FILE), texts.helmRelease);
      });
    }

    it("finishes the commit if Git checks out files with Windows line endings", async () => {
      git("config", "core.autocrlf", "true");
      git("rm", "--cached", "-r", "--quiet", ".");
      git("reset", "--quiet", "--hard");
      assert.match(read(HELM_RELEASE_FILE), /\r\n/);
      const { helmRelease } = await killedAfter(1);
      // The file as Git checks it out, and as an editor saves it with Unix line endings.
      for (const text of [helmRelease, helmRelease.replaceAll("\r\n", "\n")]) {
        writeFileSync(release(), text);
        assert.deepEqual(await foreignChanges(plan), []);
      }
      assert.deepEqual((await land(plan)).commits, ["feat(openbao): run on Raft with 3 nodes"]);
      assert.equal(git("status", "--porcelain"), "");
    });

    it("does not write through a Git-ignored symbolic link that has the name of its temporary file", async () => {
      const other = join(dir, "other");
      writeFileSync(other, "not ours\n");
      writeFileSync(join(checkout, ".git/info/exclude"), ".*.openbao-land\n");
      symlinkSync(other, join(dirname(release()), `.${basename(release())}.openbao-land`));
      await land(plan);
      assert.equal(readFileSync(other, "utf8"), "not ours\n");
      assert.equal(lstatSync(release()).isFile(), true);
    });

    it("refuses, and names the file, if that file also contains somebody else's edit", async () => {
      const { helmRelease } = await killedAfter(1);
      writeFileSync(release(), `${helmRelease}# mine\n`);
      assert.deepEqual(await foreignChanges(plan), [HELM_RELEASE_FILE]);
      await assert.rejects(land(plan), (error: Error) => error.message.includes(HELM_RELEASE_FILE));
      assert.match(read(HELM_RELEASE_FILE), /# mine/);
    });

    it("refuses its own edit if that is on another branch than the migration's, where somebody must have made it by hand", async () => {
      const { helmRelease } = await killedAfter(0);
      git("switch", "--quiet", "main");
      writeFileSync(release(), helmRelease);
      await assert.rejects(land(plan), /not committed/);
      assert.equal(read(HELM_RELEASE_FILE), helmRelease);
    });
  });

  describe("writes nothing through a symbolic link that skip-worktree hides from Git", () => {
    const variables = join("k8s", "clusters", "prod", "bootstrap");
    const hidden = () => git("ls-files", "--", variables).split("\n");

    it("if the link replaces the file to edit", async () => {
      git("update-index", "--skip-worktree", VARIABLES_FILE);
      const outside = join(dir, "outside.yaml");
      writeFileSync(outside, read(VARIABLES_FILE));
      rmSync(join(checkout, VARIABLES_FILE));
      symlinkSync(outside, join(checkout, VARIABLES_FILE));
      const before = readFileSync(outside, "utf8");
      await assert.rejects(land(plan), {
        name: "LandRefusal",
        message: /the checkout has no committed file/,
      });
      assert.equal(readFileSync(outside, "utf8"), before);
    });

    it("if the link replaces a folder above the file to edit", async () => {
      git("update-index", "--skip-worktree", ...hidden());
      const outside = join(dir, "outside");
      cpSync(join(checkout, variables), outside, { recursive: true });
      rmSync(join(checkout, variables), { recursive: true });
      symlinkSync(outside, join(checkout, variables));
      const before = readFileSync(join(outside, basename(VARIABLES_FILE)), "utf8");
      writeFileSync(join(checkout, ".git/info/exclude"), `${variables}\n`);
      await assert.rejects(land(plan), { name: "LandRefusal", message: /leads out of the checkout/ });
      assert.equal(readFileSync(join(outside, basename(VARIABLES_FILE)), "utf8"), before);
    });
  });

  for (const flag of ["--skip-worktree", "--assume-unchanged"]) {
    it(`refuses, instead of committing it, somebody else's edit that ${flag} hides from git status`, async () => {
      git("update-index", flag, HELM_RELEASE_FILE);
      const mine = `${read(HELM_RELEASE_FILE)}# mine\n`;
      writeFileSync(release(), mine);
      await assert.rejects(land(plan), { name: "LandRefusal", message: /openbao|helm/ });
      assert.equal(read(HELM_RELEASE_FILE), mine);
      assert.equal(git("log", "--all", "--format=%h", "-S# mine"), "");
    });
  }
});
