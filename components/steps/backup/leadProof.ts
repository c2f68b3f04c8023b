// Proves in the trial migration that a new pod could lead: it can open every audit log, loads every plugin that works on the
// running server, and has the files that the mounts name.
import type { V1Container } from "@kubernetes/client-node";
import { posix } from "node:path";
import { rollback } from "../../config/commands";
import { serverContainer } from "../../cluster/serverContainer";
import { placeOf, type PathPlace } from "../../jobs/pathPlace";
import { TRIAL, TRIAL_SOURCE } from "../../jobs/stepJobs";
import { helperContainers } from "../../jobs/trialContainers";
import { deadMounts, workingMounts } from "../../openbao/deadMounts";
import { Digester } from "../../openbao/inventory/digester";
import { inventoryKey } from "../../openbao/inventory/inventoryStore";
import type { Credential } from "../../openbao/keys/concealed";
import type { OpenBao } from "../../openbao/openBaoClient";
import { deliveryInfo } from "../../release/deliveryInfo";
import type { StepContext } from "../../run/step";
import { missingFileRemedy, MOST_SHOWN_FILES } from "../../server/missingFileRemedy";
import { TestFailed, type RunningTestPod } from "../../server/testServer";
import type { LeadTest } from "../../server/trialRun";
import { clean } from "../../text/text";
import type { Need, ServerNeeds } from "./serverNeeds";

/** Matches the command line of a hook or sidecar that may create a file or a folder. */
const CREATES_FILES = /\b(?:mkdir|cp|mv|ln|tar|install|wget|curl)\b/;

/**
 * Returns a keyed digest of what a trial has to prove about these needs, or undefined if there is nothing to prove. A trial
 * counts only for the needs that it has tested.
 */
export async function needsDigest(
  { kube, input }: StepContext,
  { isNewServer, needs }: ServerNeeds,
): Promise<string | undefined> {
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

  constructor(
    private readonly ctx: StepContext,
    private readonly server: ServerNeeds,
  ) {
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
    const tests = this.files().flatMap((need) =>
      [this.testOf(need), this.testOnFirstServer(need) ?? []].flat(),
    );
    this.fileTests = [...new Set(tests.filter((test) => !test.includes("\n")))];
  }

  /** @throws Refused if the pod lacks a file that the running server has */
  judgeFiles(running: RunningTestPod): void {
    // A Job that is repeated has another pod.
    this.doubts.clear();
    const fails = (test: string): boolean => running.hasLogged(`@lacks ${this.fileTests.indexOf(test)}`);
    const missing = this.files().filter((need) => {
      const onFirst = this.testOnFirstServer(need);
      // A connection whose file the running server lacks, too, does not work today.
      if (onFirst !== undefined && fails(onFirst)) return false;
      const doubt = this.doubt(need, running, fails(this.testOf(need)));
      if (doubt !== undefined) this.doubts.set(need, doubt);
      return doubt === undefined && fails(this.testOf(need));
    });
    this.refuse(missing, running);
  }

  /** @throws Refused if a mount answers on the running server, but not on the test server */
  async judgeMounts(running: RunningTestPod, token: Credential): Promise<void> {
    const plugins = this.server.needs.filter(({ mount }) => mount !== undefined);
    const deadOn = async (bao: OpenBao, needs: readonly Need[]): Promise<Need[]> => {
      const dead = await deadMounts(
        bao,
        token,
        needs.flatMap(({ mount }) => mount ?? []),
      );
      return needs.filter(({ mount }) => dead.some(({ path }) => path === mount?.path));
    };
    const working = await workingMounts(
      running.bao,
      token,
      plugins.flatMap(({ mount }) => mount ?? []),
    );
    const failing = plugins.filter(({ mount }) => !working.some((one) => one === mount));
    const dead = await deadOn(running.bao, failing);
    const deadBefore = await deadOn(this.ctx.bao(`${this.ctx.input.release}-0`), failing);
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
    const all = [...this.server.unread, ...doubts];
    if (all.length === 0) return undefined;
    this.ctx.log(
      `it is not proven that ${this.subject()} has every file that it needs: ${listed(all)} [I52]`,
      "Before the cutover, check yourself that the image, a mounted volume or an init container provides each such file to every new pod.",
    );
    return all.length;
  }

  private files(): Need[] {
    return this.server.needs.filter(({ mount }) => mount === undefined);
  }

  /** Returns the line for jobs/testFiles.sh. */
  private testOf({ kind, path, mustExist }: Need): string {
    if (kind === "plugin") return `program ${path}`;
    if (kind === "file" || mustExist === true) return `file ${path}`;
    // The test pod mounts these volumes read-only.
    const isReadOnly = ["shared", "node"].includes(placeOf(this.server.set, path).kind);
    return isReadOnly ? `folder ${posix.dirname(path)}` : `log ${path}`;
  }

  /** Returns the test that shows whether the running server has a mount's file, if the Job can see that. */
  private testOnFirstServer({ kind, path }: Need): string | undefined {
    const { kind: place, mount } = placeOf(this.server.set, path);
    if (kind === "log" || place !== "server" || mount?.name !== "data") return undefined;
    return `file ${posix.join(TRIAL_SOURCE, mount.subPath ?? "", posix.relative(mount.mountPath, path))}`;
  }

  /** Returns the reason why the result of a need's test does not hold for a real server, if there is one. */
  private doubt(need: Need, running: RunningTestPod, hasFailed: boolean): string | undefined {
    const { set, isNewServer, downloadsToVolume } = this.server;
    const { kind, mount } = placeOf(set, need.path);
    const isOtherImage = this.ctx.input.jobImage !== undefined;
    if (need.path.includes("\n")) return "a path with a line break cannot be tested";
    if (isOtherImage && (kind === "container" || (hasFailed && need.mount !== undefined)))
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
    const maker = this.absentMaker(need, running.leftOut);
    if (maker !== undefined) return `${maker}, which may provide it, did not run in the trial`;
    if (need.kind === "log" || need.mount !== undefined || this.testOnFirstServer(need) !== undefined)
      return undefined;
    return "the trial's pod lacks that file, and it is not known whether the running server has it";
  }

  /** Returns the hook or container that may create the file in a real pod, and that the test pod lacks. */
  private absentMaker({ path }: Need, leftOut: readonly string[]): string | undefined {
    const pod = this.server.set.spec?.template.spec;
    const mayCreate = (words: readonly string[] = []): boolean =>
      CREATES_FILES.test(words.join(" ")) && words.join(" ").includes(posix.basename(posix.dirname(path)));
    if (mayCreate(serverContainer(pod?.containers)?.lifecycle?.postStart?.exec?.command))
      return "the postStart hook";
    const isAbsentWriter = (one: V1Container): boolean =>
      leftOut.includes(one.name) && canWrite(one, placeOf(this.server.set, path));
    const { inits, sidecars } = helperContainers(pod);
    const makers = [
      ...inits,
      ...sidecars.filter(({ command = [], args = [] }) => mayCreate([...command, ...args])),
    ];
    const name = makers.find(isAbsentWriter)?.name;
    return name === undefined ? undefined : `the container ${name}`;
  }

  private untriedMaker({ path }: Need, { leftOut }: RunningTestPod): string | undefined {
    const { set, untriedInits } = this.server;
    return helperContainers(set.spec?.template.spec)
      .inits.filter((one) => canWrite(one, placeOf(set, path)))
      .find(({ name }) => leftOut.includes(name) && untriedInits.includes(name))?.name;
  }

  private subject(): string {
    return this.server.isNewServer ? "a new server" : "the server's next pod";
  }

  private refuse(missing: readonly Need[], running: RunningTestPod): void {
    if (missing.length === 0) return;
    const { input } = this.ctx;
    const { set, pluginDirectory } = this.server;
    const directory =
      pluginDirectory === undefined
        ? "without a plugin_directory in the server config"
        : `from plugin_directory ${clean(pluginDirectory)}`;
    const found = missing.map(({ kind, user, path }) =>
      kind === "plugin" ? `${user} does not load ${directory}` : `${user} cannot open ${clean(path)}`,
    );
    const isLostAtRestart = missing.some(({ path }) => placeOf(set, path).kind !== "server");
    const [failedInit] = missing.flatMap((need) => this.untriedMaker(need, running) ?? []);
    throw new TestFailed(
      `${this.subject()} would lack a file that it needs: ${listed(found)}. ` +
        `${isLostAtRestart ? "Do not restart the server, because its next pod would lack it, too" : "Each new server starts with empty volumes"}. The server keeps running, and nothing was migrated`,
      "I52",
      [
        ...(input.step === "trial"
          ? []
          : [
              "Roll back first, so that you can change the release. That does not restart the server:",
              rollback("keep-writes"),
            ]),
        ...(failedInit === undefined
          ? missingFileRemedy(input, set, missing)
          : [
              `The init container ${failedInit} failed or did not run in the trial, and the running pod has never run it. Do not restart the server, because its next pod may not start at all.`,
              `Correct that container in your Helm values, and add it to the config key trial.containers if you have set that. If a NetworkPolicy allows its download only to the servers' pods, also allow the pod with the label app=${TRIAL}.`,
              deliveryInfo(input).applyValues,
            ]),
      ],
    );
  }
}

function canWrite({ volumeMounts = [] }: V1Container, { mount }: PathPlace): boolean {
  return volumeMounts.some(({ name, readOnly }) => name === mount?.name && readOnly !== true);
}

function listed(items: readonly string[]): string {
  const more = items.length - MOST_SHOWN_FILES;
  return items.slice(0, MOST_SHOWN_FILES).join("; ") + (more > 0 ? `; and ${more} more` : "");
}
