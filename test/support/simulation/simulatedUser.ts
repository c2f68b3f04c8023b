// A user who types the program's commands at a simulated cluster. The gate, the resources, the steps and `status` are
// the real ones. A loop stands in for Pulumi's engine, and the Lease of a dead run is free at once.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { parse } from "yaml";
import { underLease } from "../../../components/access/underLease.ts";
import { repair } from "../../../components/cli/servers/repairCommand.ts";
import { restart, type RestartIo } from "../../../components/cli/servers/restartCommand.ts";
import { unseal } from "../../../components/cli/servers/unsealCommand.ts";
import { planMultiStage } from "../../../components/cli/stage/multiStagePlan.ts";
import { endOutage, stepsThatEndOutage } from "../../../components/cli/stage/withoutStack.ts";
import { readStatus } from "../../../components/cli/statusCommand.ts";
import { at, textAt } from "../../../components/cluster/fields.ts";
import { Journal, readJournal } from "../../../components/cluster/journal.ts";
import { reaches, type MigrationConfig, type Stage } from "../../../components/config/configSchema.ts";
import { partsOf } from "../../../components/config/remedy.ts";
import { evaluate } from "../../../components/gate/evaluate.ts";
import { isDataMigrated } from "../../../components/gate/derived/progress.ts";
import { readClusterState, type ClusterAccess } from "../../../components/gate/read/clusterState.ts";
import { readStatusFacts } from "../../../components/gate/read/readStatusFacts.ts";
import { blocks, formatReport } from "../../../components/gate/report.ts";
import { readKeys, readToken } from "../../../components/openbao/keys/keySource.ts";
import { record } from "../../../components/openbao/openBaoStatus.ts";
import { deliveryOf } from "../../../components/release/deliveryOf.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import { AwaitedMerge } from "../../../components/run/awaitedMerge.ts";
import { COMMAND_READS } from "../../../components/cli/commandContext.ts";
import { rollbackAttemptTime, stageName } from "../../../components/run/state/rollbackProgress.ts";
import { Refused, type AnyContext, type Step } from "../../../components/run/step.ts";
import { buildInput, parseInput, readStepInput } from "../../../components/run/stepInput.ts";
import type { StepRecord } from "../../../components/run/stepRecord.ts";
import { inputOfStep } from "../../../components/steps/inputOfStep.ts";
import { loadStep } from "../../../components/steps/loadStep.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { configOf, NS, POLICIES, RELEASE } from "../fixtures/gateFixture.ts";
import { previewProgram } from "../program/previewError.ts";
import { PLACE, printed } from "../printed.ts";
import type { Recorded } from "../program/recordResources.ts";
import { finishedPodsOnClaims } from "../../../rehearsal/cluster/finishedPods.ts";
import { FaultyProcess, type Fault } from "./faultyProcess.ts";
import type { SimulatedCluster } from "./simulatedCluster.ts";
import type { AnyInput } from "../fixtures/stepInputs.ts";

/** Pulumi's SDK takes longer to declare the resources than the steps take to run, so equal previews share them. */
const declared = new Map<string, Recorded[]>();
const steps: Record<string, Step> = {};

const CONFIRMS_RESTART: RestartIo = {
  ask: async () => "yes",
  saveSnapshot: () => assert.fail("The simulation never changes the image, so no snapshot is needed."),
};

export class SimulatedUser {
  /** What was typed, and how it ended. */
  readonly transcript: string[] = [];
  process: FaultyProcess;
  /** The command `stage` ends after this stage, because the stages after the interrupted one have their own runs. */
  lastStage: Stage = "land";
  /** True if Pulumi can open the stack only while OpenBao is available. */
  stackNeedsOpenBao = false;
  /** Is called before each step that runs without Pulumi. */
  beforeStepWithoutStack: (step: string) => unknown = () => undefined;
  /** Pulumi's state: the inputs of each resource that has been created. */
  private readonly state = new Map<string, string>();
  private readonly access: ClusterAccess;
  private runs = 0;
  /** The Helm values that stage land has printed. */
  private valuesToKeep: Record<string, unknown> = {};
  private readonly cluster: SimulatedCluster;
  readonly config: Record<string, unknown>;

  constructor(cluster: SimulatedCluster, config: Record<string, unknown>) {
    this.cluster = cluster;
    this.config = config;
    const { client } = cluster.servers;
    const { now: _fixed, ...access } = cluster.fixture.access;
    this.access = { ...access, openBao: client, provenServer: async (pod) => client(pod) };
    this.process = new FaultyProcess(cluster);
  }

  status() {
    return readStatus(configOf(this.config), this.access, "prod");
  }

  /**
   * Types a line as the program prints it.
   * @returns true if the command has succeeded
   */
  async type(line: string, fault?: Fault): Promise<boolean> {
    this.transcript.push(`$ ${line}`);
    this.process = new FaultyProcess(this.cluster, fault);
    try {
      await Promise.race([this.run(line), this.process.death]);
      return true;
    } catch (error) {
      if (error instanceof assert.AssertionError || error instanceof TypeError) throw error;
      this.transcript.push(`${this.process.step}: ${printed(error)}`);
      return false;
    } finally {
      this.process.end();
    }
  }

  private async run(line: string): Promise<unknown> {
    const [, verb, argument] = /^npm run (\w+) -- prod ?(.*)$/.exec(line) ?? [];
    const [pod = "", ordinal] = /openbao-(\d)/.exec(line) ?? [];
    if (verb === "stage") return this.stage(argument as Stage);
    if (verb === "rollback") return this.upWithGit({ rollback: this.rollbackMode(argument) });
    if (verb === "unseal" || verb === "repair") return this.command({ unseal, repair }[verb]);
    if (verb === "restart") return this.command((command) => restart(command, CONFIRMS_RESTART));
    if (/ bao operator unseal$/.test(line)) return this.cluster.servers.unseal(pod);
    if (/ delete pod /.test(line)) return this.cluster.pods.delete(Number(ordinal));
    if (/ label pod \S+ openbao-active=true/.test(line))
      return this.cluster.kube.patch(`${NS}/pods/${pod}`, {
        metadata: { labels: { "openbao-active": "true" } },
      });
    assert.fail(`The simulation does not know the command "${line}".`);
  }

  private rollbackMode(option: string | undefined): unknown {
    if (option === "--discard-writes") return "discard-writes";
    return this.config["carry"] === "none" ? "one-node" : "keep-writes";
  }

  private async stage(goal: Stage): Promise<void> {
    const position = {
      ...(await this.status()),
      configured: configOf(this.config).stage,
      isRolledBack: false,
    };
    const plan = planMultiStage({ stack: "prod", stage: goal }, position);
    if ("refusal" in plan) throw new Error(plan.refusal);
    for (const stage of plan.stages.filter((one) => reaches(this.lastStage, one)))
      await this.upWithGit({ stage }, goal);
  }

  /** If the run ends with a request to change the Helm values in Git, does that and repeats the run. */
  private async upWithGit(settings: object, goal?: Stage): Promise<void> {
    await this.up(settings, goal).catch((error: unknown) => {
      const asksForMerge = error instanceof AwaitedMerge;
      if (!asksForMerge && !(error instanceof Refused && printed(error).includes("revert that commit")))
        throw error;
      this.transcript.push(printed(error), "(The user changes Git, and repeats the command.)");
      this.cluster.argoCd?.commit(asksForMerge ? record(this.valuesToKeep["openbao"]) : {});
      return this.up(settings, goal);
    });
  }

  async up(settings: object, goal?: Stage): Promise<void> {
    const config = configOf({ ...this.config, ...settings });
    if (this.stackNeedsOpenBao && this.cluster.services.whyNotServed() !== undefined) {
      const offer = await this.endOutageWithoutStack(settings);
      if (offer === "unseal") await this.command(unseal);
      else if (offer !== "steps") throw new Error(`Pulumi cannot open the stack. The offer is: ${offer}.`);
      await delay(5_000);
    }
    const seen = await readClusterState(config, this.access);
    const { report } = evaluate({ ok: true, config }, config, seen, undefined, goal);
    if (blocks(report)) throw new Error(formatReport({ ...report, seal: [], place: PLACE }, false));
    Object.assign(this.config, settings);
    const history = await readJournal(this.cluster.kube, "openbao");
    const movedAt = rollbackAttemptTime(history);
    const position = config.rollback ? movedAt !== undefined : [stageName("", history), isDataMigrated(seen)];
    const key = JSON.stringify([this.config, position]);
    if (!declared.has(key)) {
      const { resources, errors } = await previewProgram(this.config, this.access);
      assert.deepEqual(errors, []);
      declared.set(key, resources);
    }
    // This time is an input of the rollback, and differs between the previews that share their resources.
    const inputsOf = ({ inputs }: Recorded) =>
      JSON.stringify(inputs).replace(/(?<=movedAt\W+)\d[^\\]+/, movedAt ?? "");
    this.runs++;
    for (const resource of declared.get(key)!.filter(({ type }) => /^(command|kubernetes):/.test(type))) {
      const [inputs, stored] = [inputsOf(resource), this.state.get(resource.urn)];
      const isIgnored = resource.ignoreChanges.some((name) => ["environment", "metadata"].includes(name));
      if (stored === undefined || (stored !== inputs && !isIgnored)) await this.apply(resource);
      this.state.set(resource.urn, inputs);
    }
    await this.assertNoFinishedPod();
  }

  /** Runs the steps that the program offers, if any, and returns what it has offered. */
  async endOutageWithoutStack(
    settings: object,
    isUndo = false,
  ): Promise<"steps" | "unseal" | "takeover" | "nothing"> {
    const config = configOf({ ...this.config, ...settings });
    const steps = stepsThatEndOutage(await this.readFacts(config), config, isUndo);
    if (!Array.isArray(steps)) return steps ?? "nothing";
    if (steps.length === 0) return "takeover";
    this.runs++;
    this.process = new FaultyProcess(this.cluster);
    await this.beforeStepWithoutStack("");
    const runStep = async (step: StepRecord) => {
      await this.beforeStepWithoutStack(step.id);
      this.transcript.push(`(Without Pulumi: ${step.id}.)`);
      const input = parseInput({ ...inputOfStep(step, config), withNext: true });
      const contextOf = (id: string) => this.context({ ...input, step: (this.process.step = id) });
      return runWithNext(loadStep(step.script), step.id, contextOf, () => undefined);
    };
    await this.command((command) => endOutage({ ...command, runStep }, steps), config);
    return "steps";
  }

  private async readFacts(config: MigrationConfig) {
    return (await readStatusFacts(config, this.access, () => true)).facts;
  }

  private async apply({ type, inputs }: Recorded): Promise<unknown> {
    const { process } = this;
    await delay(100);
    if (inputs["kind"] === "HelmRelease") return process.kube.mergePatch(RELEASE, { spec: inputs["spec"] });
    if (type.startsWith("kubernetes:")) {
      const collection = inputs["kind"] === "ConfigMap" ? `${NS}/configmaps` : POLICIES;
      return this.cluster.kube.put(`${collection}/${textAt(inputs, "metadata", "name")}`, { ...inputs });
    }
    const input = readStepInput(at(inputs, "environment") as NodeJS.ProcessEnv);
    const contextOf = (step: string) => this.context({ ...input, step: (process.step = step) });
    // The simulation has no network to probe, and no disk for a snapshot.
    if (["network-probe", "snapshot"].includes(input.step))
      return contextOf(input.step).journal.append({ step: input.step, beat: "done", observed: {} });
    const script = textAt(inputs, "create")!;
    const step = (steps[script] ??= loadStep(script));
    await runWithNext(step, input.step, contextOf, () => undefined).catch(async (error: unknown) => {
      if (!process.hasFailedInCleanUp) await this.assertNoFinishedPod();
      throw error;
    });
    if (input.step.startsWith("passed-")) this.assertNoSealedVoter(input.step);
  }

  private assertNoSealedVoter(step: string): void {
    const sealed = this.cluster.servers.sealedVoters();
    assert.deepEqual(sealed, [], `Step ${step} has passed with a sealed voter.`);
  }

  /** This holds whenever a run has passed or a step has failed, unless the fault has hit the removal of those pods. */
  private async assertNoFinishedPod(): Promise<void> {
    assert.deepEqual(await finishedPodsOnClaims(this.cluster.kube, "openbao"), []);
  }

  private command(work: typeof unseal, config = configOf(this.config)): Promise<number> {
    const input = parseInput(buildInput("unseal-command", COMMAND_READS, config));
    const readFacts = () => this.readFacts(config);
    return work({ config, log: this.read, readFacts, withLease: (locked) => locked(this.context(input)) });
  }

  private context(input: AnyInput): AnyContext {
    const { kube, bao } = this.process;
    const holder = `run-${this.runs}`;
    return underLease({
      input,
      kube,
      bao,
      place: PLACE,
      startedJobs: new Set(),
      log: this.read,
      journal: new Journal(kube, "openbao", holder, undefined, 5000, "openbao"),
      lease: { holder, value: 1, assertHeld: async () => this.cluster.servers.write() },
      keys: () => readKeys(kube, input),
      token: () => readToken(kube, input),
    });
  }

  /** Does what a run asks for a moment later, even if that run has died meanwhile. */
  private readonly read: AnyContext["log"] = (message, remedy = [], kind) => {
    const { cluster } = this;
    if (kind?.type === "key-shares") setTimeout(() => cluster.servers.unseal(kind.target), 500);
    const shown = partsOf(remedy).find((part) => typeof part === "object" && "snippet" in part);
    if (shown === undefined) return;
    if (message.startsWith(deliveryOf(configOf(this.config)).advice.keepValues))
      this.valuesToKeep = parse(shown.snippet.join("\n")) as never;
    if (!message.includes("The chart is applied by")) return;
    const values = /Remove these settings|Put back what you had/.test(message)
      ? cluster.oldValues
      : merged(cluster.values, parse(shown.snippet.join("\n")) as never);
    setTimeout(() => cluster.applyChart(values), 500);
  };
}
