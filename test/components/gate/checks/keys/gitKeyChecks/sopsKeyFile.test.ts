import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checks } from "../../../../../../components/gate/checks/checks.ts";
import { blocks, formatReport } from "../../../../../../components/gate/report.ts";
import { writeSopsKeyFile } from "../../../../../../components/checkout/sopsKeyFile.ts";
import { RESEED } from "../../../../../support/fixtures/carryFixtures.ts";
import { FakeSops, RULES } from "../../../../../support/fakes/fakeSops.ts";
import { gitIn, gitTemplate, type Git } from "../../../../../support/fixtures/gitTemplate.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  ROOT_TOKEN,
  standaloneFixture,
  UNSEAL_KEY,
} from "../../../../../support/fixtures/gateFixture.ts";
import { concealedKeys } from "../../../../../support/fixtures/concealedKeys.ts";
import { printed } from "../../../../../support/printed.ts";

const FILE = "k8s/unseal.yaml";
const REF = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
const LIVE = concealedKeys({ unsealKey: UNSEAL_KEY, rootToken: ROOT_TOKEN });
const OTHER = concealedKeys({ unsealKey: "ab".repeat(32), rootToken: "another-token" });

const repository = gitTemplate("gate-git-key", (folder, git) => {
  writeFileSync(join(folder, "release.yaml"), "kind: HelmRelease\n");
  writeFileSync(join(folder, ".sops.yaml"), RULES);
  git("add", ".");
  git("commit", "-q", "-m", "test");
});

describe("the gate, with a SOPS-encrypted key file in Git (H6, I49),", () => {
  let folder: string;
  let sops: FakeSops;

  beforeEach(() => {
    folder = repository();
    sops = new FakeSops();
  });
  afterEach(() => {
    sops.remove();
    rmSync(folder, { recursive: true });
  });

  const git: Git = (...words) => gitIn(folder)(...words);

  function put(path: string, text: string): void {
    mkdirSync(join(folder, path, ".."), { recursive: true });
    writeFileSync(join(folder, path), text);
    git("add", "-f", path);
    git("commit", "-q", "-m", "test", "--", path);
  }

  async function holds(
    keys: typeof LIVE & { readonly resourceVersion?: string },
    secret = REF,
  ): Promise<void> {
    const place = { checkout: folder, branch: "main", file: FILE, namespace: "openbao", secret };
    await writeSopsKeyFile(place, keys, new Set(), () => Promise.resolve());
  }

  async function look(id: string, more: object = {}, among = checks, fixture = standaloneFixture()) {
    const config = configOf({
      stage: "backup",
      git: { checkout: folder, helmRelease: "release.yaml", keySecret: FILE },
      ...more,
    });
    const { report } = await fixture.gate(config, among);
    const row = report.rows.find((one) => one.check.id === id);
    const text = formatReport(report);
    for (const secret of [...Object.values(LIVE), ...Object.values(OTHER)]) assert.ok(!text.includes(secret));
    return {
      outcome: row?.outcome,
      found: row?.judgement.found ?? "",
      blocks: blocks(report),
      ...(row?.outcome === "FAIL" && { remedy: printed(row.remedy) }),
    };
  }

  it("passes if the file contains the live keys", async () => {
    await holds(LIVE);
    assert.deepEqual(await look("git-key-generation"), {
      outcome: "PASS",
      found: "k8s/unseal.yaml: equal",
      blocks: false,
    });
  });

  it("does not mistake the live Secret's resourceVersion for an unencrypted key if the same digits occur in the file", async () => {
    await holds({ ...LIVE, resourceVersion: "2026" });
    assert.equal((await look("git-key-generation")).outcome, "PASS");
  });

  it("blocks if the file contains other keys than the cluster's Secret, and only through the check git-key-generation", async () => {
    await holds(OTHER);
    const seen = await look("git-key-generation");
    assert.equal(seen.blocks, true);
    assert.match(seen.found, /k8s\/unseal\.yaml: contains different keys than the Secret in the cluster/);
    assert.match(seen.remedy!, /keep a copy of it.*commit it, on the branch/);
    const without = checks.filter(({ id }) => id !== "git-key-generation");
    assert.equal((await look("git-key-generation", {}, without)).blocks, false);
  });

  it("rejects a file that is missing, that this machine cannot decrypt, or that has an unencrypted key", async () => {
    assert.match((await look("git-key-generation")).found, /no such file/);
    assert.match((await look("git-key-generation")).remedy!, /^Correct the path/);
    await holds(LIVE);
    sops.holdIdentity(false);
    const unread = await look("git-key-generation");
    assert.deepEqual([unread.outcome, unread.blocks], ["UNKNOWN", true]);
    const open = { kind: "Secret", metadata: { name: REF.name }, stringData: { "unseal-key": UNSEAL_KEY } };
    put(FILE, JSON.stringify(open));
    assert.match((await look("git-key-generation")).found, /key "unseal-key" not encrypted/);
    assert.match((await look("git-key-generation")).remedy!, /^Correct the problem in the finding/);
  });

  it("accepts a missing file before a reseed, but only if sops proves able to write it encrypted", async () => {
    assert.equal((await look("git-key-generation", RESEED)).outcome, "PASS");
    assert.equal((await look("git-key-sink", RESEED)).outcome, "PASS");
    sops.misbehave("leaves-open");
    const sink = await look("git-key-sink", RESEED);
    assert.deepEqual([sink.outcome, sink.blocks], ["FAIL", true]);
    assert.match(sink.found, /not encrypted/);
    const without = checks.filter(({ id }) => !["git-key-sink", "reseed-templates"].includes(id));
    assert.equal((await look("git-key-sink", RESEED, without)).blocks, false);
  });

  const refused: [title: string, plant: () => unknown, found: RegExp][] = [
    ["the checkout has a detached HEAD", () => git("checkout", "-q", "--detach"), /a detached HEAD/],
    [
      "the checkout has an uncommitted file",
      () => writeFileSync(join(folder, "note.txt"), ""),
      /not committed \(note\.txt\)/,
    ],
    [
      "it has other values that this machine cannot decrypt",
      async () => {
        await holds(LIVE, { ...REF, unsealKey: "another-key" });
        sops.holdIdentity(false);
      },
      /no age identity on this machine can decrypt the file's other values/,
    ],
  ];
  for (const [title, plant, found] of refused) {
    it(`blocks a reseed before its new keys are made if the file cannot be written because ${title} (H6, I29)`, async () => {
      await plant();
      const sink = await look("git-key-sink", RESEED);
      assert.deepEqual([sink.outcome, sink.blocks], ["FAIL", true]);
      assert.match(sink.found, found);
      assert.match(sink.remedy!, /^Correct the problem in the finding/);
      const made = standaloneFixture();
      made.kube.put(JOURNAL, journalOf(["init", "done"]));
      assert.equal((await look("git-key-sink", RESEED, checks, made)).outcome, "NONE");
    });
  }

  it("tests that the remote would accept the branch if the config key git.push is set, without pushing anything", async () => {
    const settings = { checkout: folder, helmRelease: "release.yaml", keySecret: FILE, push: true };
    const sink = () => look("git-key-sink", { ...RESEED, git: settings });
    assert.match((await sink()).found, /origin would not accept branch openbao-raft/);
    const origin = join(folder, ".git/origin");
    git("init", "--quiet", "--bare", origin);
    git("remote", "add", "origin", origin);
    assert.equal((await sink()).outcome, "PASS");
    assert.equal(gitIn(origin)("for-each-ref"), "");
  });

  it("does not report the key file that a killed run left uncommitted as somebody else's change", async () => {
    await holds(LIVE);
    await holds(OTHER);
    git("reset", "-q", "--soft", "HEAD~1");
    assert.equal((await look("git-clean", { stage: "land" })).found.includes("unseal"), false);
  });
});
