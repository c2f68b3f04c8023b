// Proves in the trial migration that a new pod could lead: it can open every audit log, loads every plugin that works on the
// running server, and has the files that the mounts name.
import { posix } from "node:path";
import { bao, rollback } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { placeOf } from "../../jobs/pathPlace.ts";
import { TRIAL, TRIAL_SOURCE } from "../../jobs/stepJobs.ts";
import { helperContainers } from "../../jobs/trialContainers.ts";
import { deadMounts, workingMounts } from "../../openbao/deadMounts.ts";
import { Digester } from "../../openbao/inventory/digester.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import type { Mount } from "../../openbao/passiveEngines.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import type { StepContext } from "../../run/step.ts";
import { absentMaker, canWrite, postStartCommand } from "../../server/fileMakers.ts";
import { missingFileRemedy, MOST_SHOWN_FILES } from "../../server/missingFileRemedy.ts";
import { TestFailed, type RunningTestPod, type TestPodContent } from "../../server/testServer.ts";
import type { LeadTest } from "../../server/trialRun.ts";
import { clean } from "../../text/text.ts";
import { acceptIds } from "../comparisonVerdict.ts";
import { pluginType, type Need, type ServerNeeds } from "./serverNeeds.ts";

const UNCHANGED = "The server keeps running, and nothing was migrated";
const ALLOW_DOWNLOAD = `If a NetworkPolicy allows its download only to the servers' pods, also allow the pod with the label app=${TRIAL}.`;

/**
 * Returns a keyed digest of what a trial has to prove about these needs, or undefined if there is nothing to prove. A trial
 * counts only for the needs that it has tested.
 */
export async function needsDigest(
  { kube, input }: StepContext,
  { set, isNewServer, needs: all }: ServerNeeds,
): Promise<string | undefined> {
  // Every trial shows that the server starts with a plugin_directory that is not on its own volumes.
  const needs = all.filter(({ kind, path }) => kind !== "folder" || placeOf(set, path).kind === "server");
  if (needs.length === 0) return undefined;
  const tested = needs.map(({ kind, path, sha256, mount }) => [kind, path, sha256, mount?.storage].join(" "));
  const digester = new Digester(await inventoryKey(kube, input.namespace));
  return digester.of("needs", [isNewServer, [...new Set(tested)].sort()]);
}

export class LeadProver implements LeadTest {
  readonly newServer: LeadTest["newServer"];
  readonly downloadsPlugins: boolean;
  readonly fileTests: readonly string[];
  /** The reason why each need is not proven. */
  private readonly doubts = new Map<Need, string>();
  private readonly ctx: StepContext<"trial" | "accepted">;
  private readonly server: ServerNeeds;

  constructor(ctx: StepContext<"trial" | "accepted">, server: ServerNeeds) {
    this.ctx = ctx;
    this.server = server;
    const { set, isNewServer, needs, pluginDirectory } = server;
    const paths = [
      ...needs.map(({ path }) => path),
      ...(pluginDirectory === undefined ? [] : [pluginDirectory]),
    ];
    const volumes = paths.map((path) => placeOf(set, path)).filter(({ kind }) => kind === "server");
    this.newServer = isNewServer
      ? { prepared: volumes.flatMap(({ mount }) => mount?.name ?? []) }
      : undefined;
    this.downloadsPlugins = server.downloadsToVolume;
    // In another image, only the test of its file shows whether a plugin that does not load is missing.
    const tested = ctx.input.jobImage === undefined ? this.files() : needs;
    const tests = tested.flatMap((need) => [this.testOf(need), this.testOnFirstServer(need) ?? []].flat());
    this.fileTests = [...new Set(tests.filter((test) => !test.includes("\n")))];
  }

  /** @throws Refused if the pod lacks a file that the running server has */
  judgeFiles(running: TestPodContent): void {
    // A Job that is repeated has another pod.
    this.doubts.clear();
    this.refuseFailedInit(running);
    const fails = (test: string): boolean => this.fails(test, running);
    const missing = this.files().filter((need) => {
      // Only some versions of OpenBao need the folder itself, which judgeExit finds out.
      if (need.kind === "folder") return false;
      const onFirst = this.testOnFirstServer(need);
      // A connection whose file the running server lacks, too, does not work today.
      if (onFirst !== undefined && fails(onFirst)) return false;
      const doubt = this.doubt(need, running, fails(this.testOf(need)));
      if (doubt !== undefined) this.doubts.set(need, doubt);
      return doubt === undefined && fails(this.testOf(need));
    });
    this.refuse(missing, running);
  }

  /** @throws Refused if the test server has exited because it lacks plugin_directory, as OpenBao 2.6 does */
  async judgeExit(pod: TestPodContent, said: string): Promise<void> {
    const { set, needs } = this.server;
    const folder = needs.find(({ kind }) => kind === "folder");
    if (folder === undefined || !this.fails(this.testOf(folder), pod) || !/plugin/i.test(said)) return;
    this.refuseFailedInit(pod);
    const doubt = this.doubt(folder, pod, true);
    if (doubt !== undefined)
      throw new TestFailed(
        `the test server does not start without its plugin_directory ${clean(folder.path)}, which its pod lacks: ${doubt}. ${UNCHANGED}`,
        "I52",
        [
          ...this.rollbackFirst(),
          // A volume in that place would hide the plugins that the server's image has.
          ...(placeOf(set, folder.path).kind === "container"
            ? ["Provide that folder in the server's image, and also in jobImage if you have set that."]
            : [...missingFileRemedy(this.ctx.input, set, [folder]), ...this.leftOutAdvice(pod)]),
        ],
      );
    const plugins = needs.filter(({ kind }) => kind === "plugin");
    const deadBefore = await deadOn(this.liveServer(), await this.ctx.token(), plugins);
    this.refuse([folder, ...plugins.filter((one) => !deadBefore.includes(one))], pod);
  }

  /** @throws Refused if a mount answers on the running server, but not on the test server */
  async judgeMounts(running: RunningTestPod, token: Credential): Promise<void> {
    const { needs, builtInMounts, readNeedOf } = this.server;
    const plugins = needs.filter(({ mount }) => mount !== undefined);
    for (const mount of await deadMounts(running.bao, token, builtInMounts))
      plugins.push(await readNeedOf(mount));
    const working = await workingMounts(
      running.bao,
      token,
      plugins.flatMap(({ mount }) => mount ?? []),
    );
    const failing = plugins.filter(({ mount }) => !working.some((one) => one === mount));
    const dead = await deadOn(running.bao, token, failing);
    const deadBefore = await deadOn(this.liveServer(), token, failing);
    for (const need of plugins.filter((one) => !deadBefore.includes(one))) {
      const isUnclear = failing.includes(need) && !dead.includes(need);
      const doubt = isUnclear
        ? "the mount gave no clear answer on the test server"
        : this.doubt(need, running, dead.includes(need));
      if (doubt !== undefined) this.doubts.set(need, doubt);
    }
    this.refuse(
      dead.filter((need) => !deadBefore.includes(need) && !this.doubts.has(need)),
      running,
    );
  }

  /** Warns of everything that could not be tested, and returns how many such things there are. */
  conclude(): number | undefined {
    const doubts = [...this.doubts].map(
      ([{ user, path }, why]) => `${user} needs ${clean(path)}, but ${why}`,
    );
    const all = [...this.server.untested, ...doubts];
    if (all.length === 0) return undefined;
    this.ctx.log(
      `it is not proven that ${this.subject()} has every file that it needs: ${listed(all)} [I52]`,
      "Before the cutover, check yourself that the image, a mounted volume or an init container provides each such file to every new pod.",
    );
    return all.length;
  }

  private liveServer(): OpenBao {
    return this.ctx.bao(`${this.ctx.input.release}-0`);
  }

  private fails(test: string, { hasLogged }: TestPodContent): boolean {
    return hasLogged(`@lacks ${this.fileTests.indexOf(test)}`);
  }

  private files(): Need[] {
    return this.server.needs.filter(({ mount }) => mount === undefined);
  }

  /** Returns the line for jobs/testFiles.sh. */
  private testOf({ kind, path, mustExist }: Need): string {
    if (kind === "plugin") return `program ${path}`;
    if (kind === "folder") return `folder ${path}`;
    if (kind === "file" || mustExist === true) return `file ${path}`;
    // The test pod mounts these volumes read-only.
    const isReadOnly = ["shared", "node"].includes(placeOf(this.server.set, path).kind);
    return isReadOnly ? `folder ${posix.dirname(path)}` : `log ${path}`;
  }

  /** Returns the test that shows whether the running server has a mount's file, if the Job can see that. */
  private testOnFirstServer({ kind, path }: Need): string | undefined {
    const { kind: place, mount } = placeOf(this.server.set, path);
    if (kind === "log" || kind === "folder" || place !== "server" || mount?.name !== "data") return undefined;
    return `file ${posix.join(TRIAL_SOURCE, mount.subPath ?? "", posix.relative(mount.mountPath, path))}`;
  }

  /** Returns the reason why the result of a need's test does not hold for a real server, if there is one. */
  private doubt(need: Need, running: TestPodContent, hasFailed: boolean): string | undefined {
    const { set, isNewServer, downloadsToVolume } = this.server;
    const { kind, mount } = placeOf(set, need.path);
    const isOtherImage = this.ctx.input.jobImage !== undefined;
    if (need.isUnregistered === true) return undefined;
    if (need.path.includes("\n")) return "a path with a line break cannot be tested";
    const hasFile = need.isDownloaded === true || !this.fails(this.testOf(need), running);
    if (isOtherImage && (kind === "container" || (hasFailed && need.mount !== undefined && hasFile)))
      return "the trial runs in jobImage, and not in the server's image";
    if (!hasFailed)
      return kind === "node" && isNewServer
        ? "the trial sees that hostPath only on the first server's node"
        : undefined;
    if (mount !== undefined && running.unmounted.includes(mount.name))
      return `the trial does not mount the volume ${mount.name}, which may allow only one pod`;
    if (need.isDownloaded === true && downloadsToVolume)
      return `the trial's pod (label app=${TRIAL}) could not download and start it, for example because of a NetworkPolicy`;
    // An init container that has never worked excuses nothing: if it fails in the next pod, too, OpenBao stays down.
    if (this.untriedMaker(need, running) !== undefined) return undefined;
    const maker = absentMaker(set, need, running.leftOut);
    if (maker !== undefined) return `${maker}, which may provide it, did not run in the trial`;
    if (need.kind === "log" || need.kind === "folder" || need.mount !== undefined) return undefined;
    // The running pod may have the only copy of a database plugin, and no request can show that it is unused.
    if (need.isInCatalog === true || this.testOnFirstServer(need) !== undefined) return undefined;
    return "the trial's pod lacks that file, and it is not known whether the running server has it";
  }

  /** @throws Refused if an init container has failed on an empty volume on which a new server needs a file */
  private refuseFailedInit({ failedInits }: TestPodContent): void {
    const { set, needs } = this.server;
    const places = needs.map(({ path }) => placeOf(set, path)).filter(({ kind }) => kind === "server");
    const failed = helperContainers(set.spec?.template.spec).inits.find(
      (one) => failedInits.includes(one.name) && places.some((place) => canWrite(one, place)),
    );
    if (failed === undefined) return;
    throw new TestFailed(
      `a new server would not start: its init container ${failed.name} failed or did not end in the trial, where it had empty volumes like every new server. ${UNCHANGED}`,
      "I52",
      [
        ...this.rollbackFirst(),
        `Change that container in your Helm values, so that it also succeeds on an empty volume. ${ALLOW_DOWNLOAD}`,
        `${deliveryInfo(this.ctx.input).applyValues} Do not restart the server: the migration does that when it is safe.`,
        "If the container can only work in a real server's pod, list the containers that the trial should run in the config key trial.containers, and leave this one out.",
      ],
    );
  }

  private untriedMaker({ path }: Need, { leftOut }: TestPodContent): string | undefined {
    const { set, untriedInits } = this.server;
    return helperContainers(set.spec?.template.spec)
      .inits.filter((one) => canWrite(one, placeOf(set, path)))
      .find(({ name }) => leftOut.includes(name) && untriedInits.includes(name))?.name;
  }

  /** A hook or container that is left out may provide a file although its command does not show that, for example with a script. */
  private leftOutAdvice({ failedInits }: TestPodContent): string[] {
    return [
      ...failedInits.map(
        (name) =>
          `The init container ${name} failed in the trial. If it provides the file, make it work there instead. ${ALLOW_DOWNLOAD}`,
      ),
      ...(this.ctx.input.trial?.containers === undefined
        ? []
        : [
            "Also add each new init container to the config key trial.containers, and any other that provides such a file and can work in the trial's pod.",
          ]),
      ...(postStartCommand(this.server.set) === undefined
        ? []
        : [
            "The trial does not run the postStart hook. Use these values even if that hook provides the file, because OpenBao can be unsealed before the hook has finished.",
          ]),
    ];
  }

  private rollbackFirst(): RemedyPart[] {
    if (this.ctx.input.step === "trial") return [];
    return [
      "Roll back first, so that you can change the release. That does not restart the server:",
      rollback("keep-writes"),
    ];
  }

  private subject(): string {
    return this.ctx.input.replicas > 1 ? "a new server" : "the server's next pod";
  }

  private refuse(missing: readonly Need[], running: TestPodContent): void {
    if (missing.length === 0) return;
    this.refuseUnregistered(missing.filter(({ isUnregistered }) => isUnregistered === true));
    const { input } = this.ctx;
    const { set, pluginDirectory } = this.server;
    const directory =
      pluginDirectory === undefined
        ? "without a plugin_directory in the server config"
        : `from plugin_directory ${clean(pluginDirectory)}`;
    const found = missing.map(({ kind, user, path }) =>
      kind === "folder"
        ? `OpenBao does not start without its plugin_directory ${clean(path)}`
        : `${user} ${kind === "plugin" ? `does not load ${directory}` : `cannot open ${clean(path)}`}`,
    );
    const isLostAtRestart = missing.some(({ path }) => placeOf(set, path).kind !== "server");
    const [failedInit] = missing.flatMap((need) => this.untriedMaker(need, running) ?? []);
    throw new TestFailed(
      `${this.subject()} would lack a file that it needs: ${listed(found)}. ` +
        `${isLostAtRestart ? "Do not restart the server, because its next pod may lack it, too" : "Each new server starts with empty volumes"}. ${UNCHANGED}`,
      "I52",
      [
        ...this.rollbackFirst(),
        ...(failedInit === undefined
          ? [...missingFileRemedy(input, set, missing), ...this.leftOutAdvice(running)]
          : [
              `The init container ${failedInit} failed or did not run in the trial, and the running pod has never run it. Do not restart the server, because its next pod may not start at all.`,
              `Correct that container in your Helm values, and add it to the config key trial.containers if you have set that. ${ALLOW_DOWNLOAD}`,
              deliveryInfo(input).applyValues,
            ]),
        ...this.acceptAdvice(missing),
      ],
    );
  }

  private refuseUnregistered(needs: readonly Need[]): void {
    if (needs.length === 0) return;
    const register = (mount: Mount): RemedyPart =>
      bao(
        "plugin",
        "register",
        `-sha256=${mount.sha256 ?? "SHA256"}`,
        "-command=FILE",
        ...(mount.version === undefined ? [] : [`-version=${mount.version}`]),
        pluginType(mount),
        mount.type,
      );
    throw new TestFailed(
      `a mount would stop working at the next start, because its plugin is not in the plugin catalog: ${listed(needs.map(({ user }) => user))}. ${UNCHANGED}`,
      "I52",
      [
        "Do not restart the server. Register each plugin again, with the name of its file in plugin_directory in place of FILE:",
        ...needs
          .slice(0, MOST_SHOWN_FILES)
          .flatMap(({ mount }) => (mount === undefined ? [] : [register(mount)])),
        ...this.acceptAdvice(needs),
      ],
    );
  }

  private acceptAdvice(needs: readonly Need[]): RemedyPart[] {
    const ids = [...new Set(needs.flatMap(({ id }) => id ?? []))].slice(0, MOST_SHOWN_FILES);
    if (ids.length === 0) return [];
    return ["If nobody needs these mounts, accept their ids instead:", acceptIds(this.ctx, ids)];
  }
}

async function deadOn(server: OpenBao, token: Credential, needs: readonly Need[]): Promise<Need[]> {
  const dead = await deadMounts(
    server,
    token,
    needs.flatMap(({ mount }) => mount ?? []),
  );
  return needs.filter(({ mount }) => dead.some((one) => one === mount));
}

function listed(items: readonly string[]): string {
  const more = items.length - MOST_SHOWN_FILES;
  return items.slice(0, MOST_SHOWN_FILES).join("; ") + (more > 0 ? `; and ${more} more` : "");
}
