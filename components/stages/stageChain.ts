import * as pulumi from "@pulumi/pulumi";
import type { JournalEntry } from "../cluster/journal.ts";
import { reaches, type Stage } from "../config/configSchema.ts";
import { rehearsedStages } from "../gate/checks/backup/rehearsalChecks.ts";
import type { PassedGate } from "../gate/gate.ts";
import type { Evidence } from "../run/evidence/evidence.ts";
import type { PlanParts } from "../run/evidence/planDigest.ts";
import { stageName } from "../run/state/rollbackProgress.ts";
import { clusterProvider } from "./resources/clusterProvider.ts";
import { exportEarly, outageWarning, readEvidence, targetOf } from "./stackOutputs.ts";
import { StagePassed } from "./stagePassed.ts";
import { migrationIn } from "../gate/derived/progress.ts";

type StageClass<Args> = new (
  name: string,
  args: Args,
  opts: pulumi.ComponentResourceOptions,
) => pulumi.Resource;

/** Declares stages so that each begins when the one before it has passed. */
export class StageChain {
  /** What a resource has to depend on in order to follow the stages so far. */
  end: pulumi.Resource[] = [];
  /** The record of the passed stages, which the gate of another stack reads as proof of a rehearsal. */
  evidence = pulumi.output<Evidence | undefined>(undefined);
  private readonly providers: Record<string, pulumi.ProviderResource>;
  private readonly gate: PassedGate;
  private readonly history: readonly JournalEntry[];
  private readonly plan: PlanParts;

  /** @param history all journal entries, also those from before a rollback */
  constructor(gate: PassedGate, history: readonly JournalEntry[], plan: PlanParts) {
    this.gate = gate;
    this.history = history;
    this.plan = plan;
    this.providers = { kubernetes: clusterProvider(gate.config) };
  }

  /** Declares the stage, unless it comes after the one that the config key `stage` names. */
  add<Args>(stage: Stage, Component: StageClass<Args>, args: NoInfer<Args>): void {
    const { config, state } = this.gate;
    if (!reaches(config.stage, stage)) return;
    const name = stageName(stage, this.history);
    const resource = new Component(name, args, { dependsOn: this.end, providers: this.providers });
    const record = { stage, config, plan: this.plan, rehearsed: rehearsedStages(state, config) };
    const passed = new StagePassed(`${name}-passed`, record, { dependsOn: [resource] });
    this.end = [passed];
    this.evidence = pulumi.all([passed.finished, this.evidence]).apply(() => this.exportEvidence(stage));
  }

  /** Exports the evidence at once, so that it is kept if a later stage fails. */
  private async exportEvidence(stage: Stage): Promise<Evidence | undefined> {
    const { config, state } = this.gate;
    const evidence = await readEvidence(this.gate, stage);
    const stopsNext =
      stage === "backup" && !state.method.keepsStore && !migrationIn(state).step("unseal-0").isDone;
    if (stage !== config.stage)
      exportEarly({ target: targetOf(this.gate), evidence, ...(stopsNext && outageWarning(config)) });
    return evidence;
  }
}
