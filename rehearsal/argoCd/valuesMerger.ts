import { setTimeout as delay } from "node:timers/promises";
import {
  currentEntries,
  readJournal,
  isEntryOf,
  type JournalEntry,
} from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { hasAutoSync } from "../../components/release/argocd/argoApplications.ts";
import { layerOf, layerPath } from "../../components/release/values/layers.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import { APPLICATIONS } from "../objects/gitOps.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { SERVER_APPLICATION, SYNC_POLICY } from "./applications.ts";
import { addedServiceValues, replicasLayer } from "../../components/release/values/serviceValues.ts";
import { deriveState } from "../../components/run/state/deriveState.ts";

const POLL_INTERVAL_MS = 1_000;

type Values = Record<string, unknown>;

/**
 * The steps that ask the user to merge new Helm values. Each entry returns the values that the simulated user
 * then merges over the source server's values.
 */
const VALUES_BY_STEP: Readonly<Record<string, (kube: KubeClient, replicas: number) => Promise<Values>>> = {
  "ask-raft-values": raftLayer,
  "raft-values": raftLayer,
  "ask-replicas": async (kube, replicas) => {
    const added = addedServiceValues(deriveState(currentEntries(await readJournal(kube, SOURCE_NAMESPACE))));
    return merged(await raftLayer(kube), replicasLayer(replicas, added));
  },
  "rollback-ask-values": () => Promise.resolve({}),
  "rollback-former-values": () => Promise.resolve({}),
};

/** Reads the Raft values that the migration stored in the cluster. */
async function raftLayer(kube: KubeClient): Promise<Values> {
  return layerOf(await kube.find(layerPath(SOURCE_NAMESPACE, "raft")));
}

/**
 * Returns the id of the step that is waiting for the user to merge values, according to the journal, or
 * undefined if no step is waiting.
 */
export function stepWaitingForValues(entries: readonly JournalEntry[]): string | undefined {
  const last = entries.findLast(
    isEntryOf([
      "ask-raft-values",
      "raft-values",
      "ask-replicas",
      "rollback-ask-values",
      "rollback-former-values",
    ]),
  );
  return last?.beat === "act" && last.observed.asked !== undefined ? last.step : undefined;
}

/** Simulates the user who merges the Helm values that a migration with `delivery: external` asks for. */
export class ValuesMerger {
  private readonly ended = new AbortController();
  private readonly work: Promise<void>;
  private readonly kube: KubeClient;
  /** Delivers the given values, merged over the source server's values. */
  private readonly merge: (values: Values) => Promise<void>;
  private readonly replicas: number;
  private readonly log: (line: string) => void;

  /** Starts following the migration's journal. */
  constructor(
    kube: KubeClient,
    merge: (values: Values) => Promise<void>,
    replicas: number,
    log: (line: string) => void,
  ) {
    this.kube = kube;
    this.merge = merge;
    this.replicas = replicas;
    this.log = log;
    this.work = this.follow();
  }

  async stop(): Promise<void> {
    this.ended.abort();
    await this.work;
  }

  /** Merges the values. If automatic sync is off, the step tells the user to sync by hand, so this does. */
  private async deliver(values: Values): Promise<void> {
    const path = `${APPLICATIONS}/${SERVER_APPLICATION}`;
    // Read the policy first, because the step switches automatic sync off as soon as the values are applied.
    const application = await this.kube.find(path);
    await this.merge(values);
    if (application === undefined || hasAutoSync(application)) return;
    const sync = { prune: true, syncOptions: SYNC_POLICY.syncOptions };
    await this.kube.mergePatch(path, { operation: { initiatedBy: { username: "reviewer" }, sync } });
  }

  private async follow(): Promise<void> {
    let handledStep: string | undefined;
    while (!this.ended.signal.aborted) {
      try {
        const step = stepWaitingForValues(currentEntries(await readJournal(this.kube, SOURCE_NAMESPACE)));
        if (step !== undefined && step !== handledStep) {
          await this.deliver(await VALUES_BY_STEP[step]!(this.kube, this.replicas));
          this.log(`merged the Helm values that step ${step} shows, as the user would`);
        }
        handledStep = step;
      } catch (error) {
        // Only log the error. The migration keeps waiting for the values, and reports what is missing when it
        // ends.
        this.log(
          `the Helm values could not be applied: ${error instanceof Error ? error.message : String(error)}`,
        );
      }
      // The timer is unreferenced so that the process can still exit if the rehearsal fails before its first
      // stage.
      await delay(POLL_INTERVAL_MS, undefined, { signal: this.ended.signal, ref: false }).catch(
        () => undefined,
      );
    }
  }
}
