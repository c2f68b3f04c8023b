import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import type { MethodName } from "../../../../components/config/migrationMethod.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { Refused, type AnyContext } from "../../../../components/run/step.ts";
import { gitKeys } from "../../../../components/steps/cutover/gitKeys.ts";
import { filesWith, encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan.ts";
import { base64, EmptyStoreFixture } from "../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../../../support/fixtures/stepContext.ts";
import { FakeSops, RULES, type SopsFault } from "../../../support/fakes/fakeSops.ts";
import { gitIn } from "../../../support/fixtures/gitTemplate.ts";
import { LandingCheckout, putHook } from "../../../support/fixtures/landingCheckout.ts";
import { rejection } from "../../../support/refuses.ts";
import { keepEnvironment } from "../../../support/keptEnvironment.ts";

const FILE = "k8s/openbao/unseal.sops.yaml";
const NEW_KEY = "canary-key-0123456789abcdef0123456789ab";
const NEW_TOKEN = "canary-token-s.0123456789abcdef";
const KEYS = { "unseal-key": base64(NEW_KEY), "root-token": base64(NEW_TOKEN) };
const OLD = { "unseal-key": base64("old-key-of-the-store-before"), "root-token": base64("old-token-before") };
const ESCROW = "/api/v1/namespaces/openbao/secrets/openbao-unseal-before-reseed";

describe("step git-keys, which keeps a SOPS-encrypted copy of the key Secret in Git (hazards H6, I49),", () => {
  let sops: FakeSops;
  let made: LandingCheckout;
  let empty: EmptyStoreFixture;
  let push: boolean;
  keepEnvironment("SOPS_AGE_RECIPIENTS");

  beforeEach(async () => {
    push = false;
    sops = new FakeSops();
    made = await LandingCheckout.make();
    empty = await new EmptyStoreFixture("reseed", "git-keys").ready();
    empty.kube.put(KEY_SECRET, { data: KEYS }).put(ESCROW, { data: OLD });
    put(".sops.yaml", RULES);
  });
  afterEach(() => sops.remove());

  function put(file: string, text: string): void {
    writeFileSync(join(made.plan.checkout, file), text);
    made.git("add", "--", file);
    made.commitAll();
  }

  function context(method: MethodName = "reseed"): AnyContext {
    const { checkout, branch, helmRelease, replicasVariable } = made.plan;
    const git = { checkout, branch, helmRelease, replicasVariable, push, keySecret: FILE };
    return empty.on(method, { git });
  }
  const run = (method?: MethodName) => runPhases(gitKeys, context(method));
  const live = (data: object) => empty.kube.put(KEY_SECRET, { data });

  async function refuses(words: RegExp, method?: MethodName): Promise<void> {
    const head = made.git("for-each-ref", "--format=%(refname) %(objectname)");
    const error = await rejection(run(method));
    assert.equal(error instanceof Refused, true, String(error));
    assert.match(String(error), words);
    for (const secret of [NEW_KEY, NEW_TOKEN]) assert.equal(String(error).includes(secret), false);
    assert.equal(made.git("status", "--porcelain"), "");
    assert.deepEqual(made.git("log", "--all", "--format=%s", "--", FILE), "", head);
  }

  it("commits the new keys in a separate commit, verifies them, and finds nothing to do the second time", async () => {
    const { result, observed } = await run();
    assert.equal(result, "done");
    assert.deepEqual([observed["compared"], observed["recipients"], observed["file"]], [true, 1, FILE]);
    assert.equal(
      made.git("log", "--format=%s", "main..openbao-raft"),
      "feat(openbao): keep the new unseal key, encrypted by SOPS",
    );
    assert.equal(made.git("status", "--porcelain"), "");
    assert.equal((await run()).result, "already-done");
    assert.equal(made.git("rev-list", "--count", "main..openbao-raft"), "1");
  });

  it("commits nothing once it has lost its Lease (F9, F10)", async () => {
    let looks = 0;
    const assertHeld = () =>
      ++looks === 1 ? Promise.resolve() : Promise.reject(new Error("lost the Lease"));
    const asked = context();
    await assert.rejects(runPhases(gitKeys, { ...asked, lease: { ...asked.lease, assertHeld } }), /lost/);
    assert.equal(made.git("log", "--all", "--format=%s", "--", FILE), "");
  });

  it("passes the keys to sops only on standard input, so that they appear in no argument, environment, file or log", async () => {
    await run();
    const secrets = [NEW_KEY, NEW_TOKEN].flatMap(encodingsOf);
    const said = [JSON.stringify(sops.calls()), JSON.stringify(empty.kube.writes), ...empty.said].join("\n");
    assert.ok(sops.calls().length >= 2);
    for (const secret of secrets) assert.equal(said.includes(secret), false, secret);
    // This includes the .git folder, with its objects, its index and any temporary files.
    assert.deepEqual(filesWith(secrets, [made.dir]), []);
  });

  it("encrypts with the checkout's .sops.yaml, and passes no SOPS_ environment variables to sops", async () => {
    process.env["SOPS_AGE_RECIPIENTS"] = "age1somebodyelse";
    await run();
    const encrypting = sops.calls().filter(({ argv }) => argv.includes("encrypt"));
    assert.equal(encrypting.length, 1);
    assert.equal(encrypting[0]!.environ.includes("SOPS_"), false);
    assert.deepEqual(encrypting[0]!.argv.slice(0, 2), ["--config", join(made.plan.checkout, ".sops.yaml")]);
  });

  it("replaces the old store's keys in an existing copy, and keeps the rest of that file", async () => {
    live(OLD);
    await run();
    const copy = parse(made.read(FILE)) as { metadata: object };
    const metadata = { ...copy.metadata, labels: { team: "platform" } };
    put(FILE, JSON.stringify({ ...copy, metadata }));
    live(KEYS);
    const { observed } = await run();
    assert.equal(observed["compared"], true);
    assert.equal(made.git("rev-list", "--count", "main..openbao-raft"), "3");
    assert.deepEqual((parse(made.git("show", `HEAD:${FILE}`)) as typeof copy).metadata, metadata);
  });

  it("refuses, and names the file, if the copy has neither the old keys nor the new ones", async () => {
    live({ "unseal-key": base64("a-third-key-of-nobody"), "root-token": base64("a-third-token") });
    await run();
    live(KEYS);
    await assert.rejects(run(), /unseal\.sops\.yaml" in Git has other keys than Secret "openbao-unseal"/);
    assert.equal(made.git("rev-list", "--count", "main..openbao-raft"), "1");
  });

  it("reports that it could not compare the content if the user cannot decrypt it, and still finds nothing to do the second time", async () => {
    sops.holdIdentity(false);
    const { observed } = await run();
    assert.equal(observed["compared"], false);
    assert.equal((await run()).result, "already-done");
    assert.equal(made.git("rev-list", "--count", "main..openbao-raft"), "1");
  });

  it("commits the file that an interrupted run had written but not yet committed", async () => {
    await run();
    const text = readFileSync(join(made.plan.checkout, FILE), "utf8");
    made.git("reset", "--quiet", "--hard", "HEAD~1");
    mkdirSync(join(made.plan.checkout, "k8s/openbao"), { recursive: true });
    writeFileSync(join(made.plan.checkout, FILE), text);
    sops.holdIdentity(false);
    await run();
    assert.equal(made.git("show", `HEAD:${FILE}`), text.trim());
  });

  it("commits the current keys, and not the uncommitted file of an interrupted run, if the keys have changed since", async () => {
    const keysOf = (digit: string) => ({ ...KEYS, "unseal-key": base64(digit.repeat(64)) });
    sops.holdIdentity(false);
    live(keysOf("a"));
    await run();
    const text = readFileSync(join(made.plan.checkout, FILE), "utf8");
    made.git("reset", "--quiet", "--hard", "HEAD~1");
    mkdirSync(join(made.plan.checkout, "k8s/openbao"), { recursive: true });
    writeFileSync(join(made.plan.checkout, FILE), text);
    live(keysOf("b"));
    await run();
    sops.holdIdentity(true);
    assert.equal((await run("migrate")).observed["compared"], true);
  });

  it("refuses, and leaves the file unchanged, if the user has uncommitted changes in it", async () => {
    await run();
    writeFileSync(join(made.plan.checkout, FILE), "kind: Secret # mine\n");
    live({ "unseal-key": base64("again-new-keys-here"), "root-token": base64("again") });
    empty.kube.put(ESCROW, { data: KEYS });
    await assert.rejects(run(), /changes that are not committed \(k8s\/openbao\/unseal\.sops\.yaml\)/);
    assert.equal(readFileSync(join(made.plan.checkout, FILE), "utf8"), "kind: Secret # mine\n");
  });

  const faults: [string, SopsFault, RegExp][] = [
    [
      "leaves the keys unencrypted",
      "leaves-open",
      /key "unseal-key" not encrypted, key "root-token" not encrypted, a key appears in plaintext/,
    ],
    [
      "encrypts for a recipient that .sops.yaml does not name",
      "stranger",
      /a recipient that \.sops\.yaml does not name \(age1stranger/,
    ],
    ["writes no authentication code", "no-mac", /no authentication code/],
    [
      "also encrypts fields other than the Secret's data",
      "encrypts-all",
      /encrypted_regex: \^\(data\|stringData\)\$/,
    ],
    [
      "fails with a message that quotes a key",
      "quotes-input",
      /the error message of sops is not shown, because it quotes the input/,
    ],
  ];
  for (const [what, fault, words] of faults) {
    it(`refuses and commits nothing if sops ${what}`, async () => {
      sops.misbehave(fault);
      await refuses(words);
    });
  }

  it("refuses if the checkout has no .sops.yaml, even if a folder above the checkout has one", async () => {
    made.git("rm", "--quiet", ".sops.yaml");
    made.commitAll();
    writeFileSync(join(made.dir, ".sops.yaml"), RULES);
    await refuses(/no \.sops\.yaml in its folder, or in one above/);
  });

  it("refuses a path that Git ignores, and leaves the existing file unchanged", async () => {
    put(".gitignore", "unseal.sops.yaml\n");
    const path = join(made.plan.checkout, FILE);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "mine\n");
    await refuses(/git ignores this file/);
    assert.equal(readFileSync(path, "utf8"), "mine\n");
  });

  it("refuses a folder that is a symbolic link, because it could lead out of the checkout", async () => {
    symlinkSync(made.dir, join(made.plan.checkout, "k8s/openbao"));
    made.git("add", "k8s/openbao");
    made.commitAll();
    await refuses(/this is not a folder\. Through a link/);
  });

  it("says that sops must be installed if it is not on PATH", async () => {
    const { PATH } = process.env;
    process.env["PATH"] = "/usr/bin:/bin";
    try {
      await refuses(/sops: it is not on PATH.* Install sops 3\.10 or newer/);
    } finally {
      process.env["PATH"] = PATH;
    }
  });

  describe("with a remote repository,", () => {
    const origin = () => join(made.dir, "origin.git");
    const there = () => gitIn(origin())("for-each-ref", "--format=%(objectname)", "refs/heads/openbao-raft");
    const here = () => made.git("rev-parse", "openbao-raft");

    beforeEach(() => {
      push = true;
      made.git("clone", "--quiet", "--bare", ".", origin());
      made.git("remote", "add", "origin", origin());
    });

    it("pushes nothing if git.push is false, and says that the new keys are committed only in this clone", async () => {
      push = false;
      await run();
      assert.match(empty.said.join("\n"), /committed in this clone only\. Push branch openbao-raft/);
      assert.equal(there(), "");
    });

    for (const held of [true, false])
      it(`pushes the commit that an interrupted run left unpushed, ${held ? "with" : "without"} an identity that can decrypt it`, async () => {
        sops.holdIdentity(held);
        let looks = 0;
        const assertHeld = () => (++looks < 3 ? Promise.resolve() : Promise.reject(new Error("died")));
        const dying = context();
        await assert.rejects(runPhases(gitKeys, { ...dying, lease: { ...dying.lease, assertHeld } }), /died/);
        assert.deepEqual([there(), made.git("rev-list", "--count", "main..openbao-raft")], ["", "1"]);
        assert.equal((await run()).result, "done");
        assert.deepEqual([there(), made.git("rev-list", "--count", "main..openbao-raft")], [here(), "1"]);
        assert.equal((await run()).result, "already-done");
      });

    it("fails with the remote's message if the remote rejects the push", async () => {
      putHook(origin(), "pre-receive", "echo protected >&2\nexit 1");
      await assert.rejects(run(), /origin did not accept branch openbao-raft \(.*protected/);
    });

    it("continues from the pushed branch in a clone that has no local branch of that name", async () => {
      await run();
      made.git("switch", "--quiet", "main");
      made.git("branch", "--quiet", "-D", "openbao-raft");
      await run();
      assert.deepEqual([here(), made.git("rev-list", "--count", "main..openbao-raft")], [there(), "1"]);
    });
  });

  describe("with migration method migrate, which keeps the keys,", () => {
    it("commits nothing if the copy equals the key Secret", async () => {
      await run();
      const head = made.git("rev-parse", "openbao-raft");
      const { result, observed } = await run("migrate");
      assert.deepEqual([result, observed["compared"]], ["already-done", true]);
      assert.equal(made.git("rev-parse", "openbao-raft"), head);
    });

    it("refuses if the copy is missing, or has other keys than the key Secret", async () => {
      await refuses(/Git has no file "k8s\/openbao\/unseal\.sops\.yaml"/, "migrate");
      await run();
      live(OLD);
      await assert.rejects(run("migrate"), /in Git has other keys than Secret/);
    });

    it("refuses a copy whose unseal key is not encrypted", async () => {
      const text = JSON.stringify({ kind: "Secret", metadata: { name: "openbao-unseal" }, data: KEYS });
      mkdirSync(join(made.plan.checkout, "k8s/openbao"));
      put(FILE, text);
      await assert.rejects(run("migrate"), /key "unseal-key" not encrypted/);
    });
  });
});
