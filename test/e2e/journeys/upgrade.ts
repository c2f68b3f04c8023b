import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { currentEntries, readJournal } from "../../../components/cluster/journal";
import { FAILPOINT } from "../../../components/cluster/failpoint";
import { at } from "../../../components/cluster/fields";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient";
import { MIGRATION_STAGES, type Stage } from "../../../components/config/configSchema";
import { sealStatus } from "../../../components/openbao/openBaoStatus";
import { cacheDir } from "../../../rehearsal/tools/cache";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster";
import { fileStorageClaims } from "../../../rehearsal/claims/fileStorageClaim";
import { changedNothing, summaryOf } from "../../../rehearsal/pulumi/runStages";
import { PulumiStack, type PulumiRun } from "../../../rehearsal/pulumi/pulumiStack";
import { uidsOf } from "../../../rehearsal/scenarios/replacedPods";
import { installSource, removeSource } from "../../../rehearsal/source/install";
import { PLATFORM_NAMES, PODS } from "../../../rehearsal/objects/names";
import { makePlatformCheckout } from "../../../rehearsal/source/platformCheckout";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces";
import { connectToServer } from "../../../rehearsal/cluster/servers";
import { readSourceRootToken } from "../../../rehearsal/source/tokens";
import { verifySource } from "../../../rehearsal/source/verifySource";
import { stackConfig } from "../../../rehearsal/scenarios/stackConfig";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds";
import {
  startHelmController,
  type RunningHelmController,
} from "../../../rehearsal/standins/helmController/start";
import { toolPath } from "../../../rehearsal/tools/tools";

const ROOT = resolve(__dirname, "../..");

const CONTENT = { keys: 50, seed: "upgrade", namespaces: 2 };

/** They look at the network and at the checkout as they are now, each time that their script has changed. */
const LOOKS_ANEW = ["network-probe", "land-git"];

/** Where a run of stage cutover dies, and what it has done by then. */
const MIDWAY = [
  ["the server was stopped", "carry:1:before:kill"],
  ["the data was carried over", "flip:1:before:kill"],
] as const;

/** That version's own files, beside the packages of this checkout. */
function releasedProgram(commit: string, folder: string): string {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, "..", "released.tar");
  writeFileSync(archive, execFileSync("git", ["archive", commit], { cwd: ROOT, maxBuffer: 1 << 28 }));
  execFileSync("tar", ["-xf", archive, "-C", folder]);
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return folder;
}

function passed(run: PulumiRun): PulumiRun {
  assert.equal(run.code, 0, run.output.slice(-4000));
  return run;
}

/** One source and one stack, on which a released version and this one take turns. */
class Move {
  private constructor(
    private readonly kube: KubeClient,
    private readonly stack: PulumiStack,
    private readonly released: string,
    private readonly checkout: string,
  ) {}

  /** A source that nobody has moved yet, and a stack for it. */
  static async begin(kube: KubeClient, commit: string): Promise<Move> {
    await removeSource({ kube });
    // The token of docs/ cannot take an inventory with the released versions.
    await installSource({
      ...CONTENT,
      hook: "once",
      token: "root",
      forReleased: true,
      log: console.log,
      kube,
    });
    const runDir = cacheDir("runs", `upgrade-${Date.now()}`);
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    const checkout = join(runDir, "platform");
    await makePlatformCheckout(checkout, { hook: "once" });
    const options = { delivery: "flux", carry: "migrate", flux: false, sops: false, tls: false } as const;
    const { namespaces } = CONTENT;
    const config = await stackConfig({ ...options, namespaces }, runDir, checkout, [], console.log);
    const stack = new PulumiStack({ runDir, kubeconfig: kubeconfigPath(), config, log: console.log });
    return new Move(kube, stack, releasedProgram(commit, join(runDir, "released")), checkout);
  }

  async byReleased(stage: Stage): Promise<void> {
    await this.stack.select(stage);
    this.stack.useProgram(this.released);
    passed(await this.stack.up());
  }

  /** The released version dies in stage cutover, and this one ends that stage. */
  async endCutoverAfter(failpoint: string): Promise<void> {
    await this.stack.select("cutover");
    this.stack.useProgram(this.released);
    const killed = await this.stack.startUp({ [FAILPOINT]: failpoint }).done;
    assert.notEqual(killed.code, 0);
    const acted = await this.acted();
    assert.deepEqual(
      [acted.includes("stop"), acted.includes("unseal-0")],
      [true, false],
      killed.output.slice(-4000),
    );
    await this.stack.cancel();
    this.stack.useProgram();
    passed(await this.stack.up());
  }

  /** This version goes to `stage`: nothing is replaced or deleted, and no finished step acts again. */
  async goOn(stage: Stage): Promise<void> {
    const before = await this.acted();
    await this.stack.select(stage);
    this.stack.useProgram();
    assert.doesNotMatch(summaryOf(passed(await this.stack.preview())), /to (delete|replace)/);
    passed(await this.stack.up());
    const since = (await this.acted()).slice(before.length);
    assert.deepEqual(
      since.filter((step) => before.includes(step) && !LOOKS_ANEW.includes(step)),
      [],
    );
    assert.equal(changedNothing(await this.stack.up()), true);
  }

  /** All content is on Raft, and the old file storage has got its fence and nothing else. */
  async assertMoved(): Promise<void> {
    const bao = connectToServer(this.kube, { names: PLATFORM_NAMES });
    try {
      assert.equal((await sealStatus(bao)).storageType, "raft");
      assert.deepEqual(await verifySource(bao, await readSourceRootToken(this.kube), CONTENT), []);
    } finally {
      bao.close();
    }
    assert.deepEqual(await this.unheldClaims(), []);
  }

  /** Of the old file storage. */
  async unheldClaims(): Promise<string[]> {
    const claims = await fileStorageClaims(this.kube, PLATFORM_NAMES);
    return claims.filter(({ holds }) => !holds).map(({ claim, seen }) => `${claim}: ${seen}`);
  }

  commits(): string {
    return execFileSync("git", ["rev-list", "--all"], { cwd: this.checkout, encoding: "utf8" });
  }

  /** Steps of the journal that have acted, each as often as it did. */
  private async acted(): Promise<string[]> {
    const entries = currentEntries(await readJournal(this.kube, SOURCE_NAMESPACE));
    return entries.filter(({ beat }) => beat === "act").map(({ step }) => step);
  }
}

/** What a released version has stored opens with every later one. */
describe("a move that a released version has begun", () => {
  let kube: KubeClient;
  let controller: RunningHelmController | undefined;

  before(async () => {
    await up(console.log);
    process.env["KUBECONFIG"] = kubeconfigPath();
    const config = loadKubeConfig();
    kube = kubeClient(config);
    await installCrds(config);
    controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
  });
  after(() => controller?.stop());

  function goesOnFromMidway(commit: string): void {
    for (const [what, failpoint] of MIDWAY)
      it(`goes on from the middle of stage cutover, where ${what}: all content is there`, async () => {
        const move = await Move.begin(kube, commit);
        await move.endCutoverAfter(failpoint);
        await move.assertMoved();
      });
  }

  describe("80648c44", () => {
    goesOnFromMidway("80648c44");

    for (const stage of ["cutover", "verify"] as const)
      it(`goes on from stage ${stage} up to land, and the Service then routes only to ready pods`, async () => {
        const move = await Move.begin(kube, "80648c44");
        await move.byReleased(stage);
        await move.goOn("land");
        await move.assertMoved();
        const service = await kube.get(`/api/v1/namespaces/${SOURCE_NAMESPACE}/services/openbao`);
        assert.equal(at(service, "spec", "publishNotReadyAddresses") ?? false, false);
      });
  });

  describe("9d4c711", () => goesOnFromMidway("9d4c711"));

  describe("729c86a", () => {
    it("goes on from the end of stage backup up to land: all content is there", async () => {
      const move = await Move.begin(kube, "729c86a");
      await move.byReleased("backup");
      await move.goOn("land");
      await move.assertMoved();
    });

    goesOnFromMidway("729c86a");

    it("gets its fence after stage land, with no new commit and no new pod", async () => {
      const move = await Move.begin(kube, "729c86a");
      await move.byReleased("land");
      assert.deepEqual(await move.unheldClaims(), [
        "the old file storage is fenced: core/_migration is absent",
      ]);
      const before = [move.commits(), await uidsOf(kube, PODS)];
      await move.goOn("land");
      await move.assertMoved();
      assert.deepEqual([move.commits(), await uidsOf(kube, PODS)], before);
    });
  });

  describe("193e37c", () => {
    goesOnFromMidway("193e37c");

    it("goes on from stage land, with no new commit and no new pod", async () => {
      const move = await Move.begin(kube, "193e37c");
      await move.byReleased("land");
      const before = [move.commits(), await uidsOf(kube, PODS)];
      await move.goOn("land");
      await move.assertMoved();
      assert.deepEqual([move.commits(), await uidsOf(kube, PODS)], before);
    });

    /** After each stage of the released program this one takes the same stage over, and the released one goes on from there. */
    describe("taking turns", () => {
      let move: Move;
      before(async () => {
        move = await Move.begin(kube, "193e37c");
      });

      // The released program cannot land the Helm values that this one adds in stage replicas.
      for (const stage of MIGRATION_STAGES.filter((one) => one !== "land"))
        it(`goes on from stage ${stage}: nothing is replaced or deleted, and no finished step acts again`, async () => {
          await move.byReleased(stage);
          const committed = move.commits();
          await move.goOn(stage);
          assert.equal(move.commits(), committed);
        });
    });
  });
});
