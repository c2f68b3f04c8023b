// Unseals every server that the diagnosis allows, as its pod comes up. The cluster is read again before each key.
import { KubeError } from "../../cluster/kubeClient.ts";
import { runIdentity } from "../../cluster/lease.ts";
import { own, type OwnVerb } from "../../config/commands.ts";
import { remedyOf, withRemedy } from "../../config/remedy.ts";
import { diagnose, type Diagnosis } from "../../gate/diagnosis/diagnosis.ts";
import type { Finding } from "../../gate/diagnosis/finding.ts";
import { unsealCommand } from "../../gate/diagnosis/remedies.ts";
import { valueOr } from "../../gate/read/observed.ts";
import { isHeld } from "../../gate/read/cluster/readLease.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { sharesWereDistributed } from "../../gate/derived/seal.ts";
import { clean } from "../../text/text.ts";
import { NoKey } from "../../openbao/keys/keySecret.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { adviseOnTimeout, until } from "../../run/until.ts";
import { mayUnsealItself } from "../../server/joining.ts";
import { isUnsealedByHook } from "../../server/unseal/doubleUnseal.ts";
import { JOINING_SECONDS } from "../../server/unseal/giveKey.ts";
import { ensureUnsealed } from "../../server/unseal/unseal.ts";
import type { CommandContext, LeaseContext } from "../commandContext.ts";
import {
  adviceOf,
  pendingServers,
  refusalFor,
  requireOperable,
  sealStatusIn,
  whyUnread,
} from "./unsealPlan.ts";

const POLL_MS = 500;
/** How long a server may take to start before the user is told what is known about it. */
const EXPLAIN_AFTER_MS = 60_000;

/** The config keys that say how to reach and unseal a server. Their defaults could select the wrong key. */
export const UNSEAL_KEYS = ["keyFile", "keySecret", "unseal", "tls"] as const;

/** Runs `work` under the Lease, with the unseal method that applies now. Stage harden may have changed it. */
export function withServers<T>(
  command: CommandContext,
  facts: StatusFacts,
  work: (ctx: LeaseContext) => Promise<T>,
): Promise<T> {
  const lease = valueOr(facts.lease, undefined);
  if (
    lease !== undefined &&
    lease.holder !== runIdentity(process.pid) &&
    isHeld(lease, Date.parse(facts.takenAt))
  )
    command.log(
      `${clean(lease.holder)} holds the Lease. Waiting up to ${lease.durationSeconds} s to see whether that run has ended`,
    );
  const unseal = sharesWereDistributed(facts) ? "people" : command.config.unseal;
  return command.withLease((ctx) => work({ ...ctx, input: { ...ctx.input, unseal } }));
}

/**
 * Returns when all servers are unsealed, and know the active one. A server that fails does not keep the key from the
 * others, which may be enough for a quorum.
 * @throws Refused, or KubeError with reason Timeout, with the diagnosis of each server that is left
 */
export async function unsealServers(ctx: StepContext, command: CommandContext): Promise<void> {
  const failed = new Map<string, Finding>();
  const unsealed = new Set<string>();
  for (;;) {
    const next = await nextSealedServer(command, failed);
    if (next === undefined) return;
    const { pod, seal } = next;
    if (unsealed.has(pod)) {
      const remedy = ["It has restarted, or somebody has sealed it. Check its state:", own("status")];
      failed.set(pod, {
        state: "sealed",
        cause: `${pod} was unsealed, but is sealed again`,
        evidence: [],
        remedy,
      });
      continue;
    }
    try {
      await unsealServer(ctx, pod, seal);
      unsealed.add(pod);
    } catch (error) {
      if (error instanceof NoKey)
        throw new Refused(error.message, "F25", [
          "Put the key back, or type this once for each key share, and then do the same for the other pods:",
          unsealCommand(pod, command.config),
        ]);
      if (ctx.input.unseal === "people" || !(error instanceof Refused || error instanceof KubeError))
        throw error;
      const cause = error instanceof Refused ? error.why : error.message;
      failed.set(pod, { state: "sealed", cause, evidence: [], remedy: remedyOf(error) });
    }
  }
}

async function unsealServer(ctx: StepContext, pod: string, seal: SealStatus): Promise<void> {
  if (ctx.input.unseal === "people") return ensureUnsealed(ctx, pod, seal);
  // A second key only harms a node that joins others, so a single node does not wait for its hook.
  if (ctx.input.replicas > 1 && (await mayUnsealItself(ctx, pod)) && (await isUnsealedByHook(ctx, pod)))
    return ctx.log(`${pod} has unsealed itself`);
  // The key is not compared with the one that the migration tested, because the store may have been rekeyed since.
  await ensureUnsealed(ctx, pod, seal, { key: () => ctx.keys(), againAfter: JOINING_SECONDS });
  ctx.log(`${pod} is unsealed`);
}

interface SealedPod {
  readonly pod: string;
  readonly seal: SealStatus;
}

/** Waits for a server that may get the key. Returns undefined once all are unsealed, and know the active one. */
function nextSealedServer(
  command: CommandContext,
  failed: ReadonlyMap<string, Finding>,
): Promise<SealedPod | undefined> {
  const { config, log } = command;
  let explainAt = performance.now() + EXPLAIN_AFTER_MS;
  let announced: string | undefined;
  let hasShownObstacle = false;
  let findings: readonly Finding[] = [];
  const poll = async (): Promise<{ value: SealedPod | undefined } | { seen: string }> => {
    const facts = await command.readFacts();
    const unread = whyUnread(facts);
    if (unread !== undefined) return { seen: unread };
    const diagnosis = requireOperable(facts, config);
    const pending = pendingServers(facts, config, failed);
    for (const { pod, action } of pending) {
      const seal = sealStatusIn(facts, pod);
      if (action === "unseal" && seal !== undefined) return { value: { pod, seal } };
    }
    if (diagnosis.staysDown === true) throw refusalFor([diagnosis], "F43");
    const leaders = Object.values(facts.servers).flatMap((one) =>
      one.known ? [one.value.leaderAddress] : [],
    );
    const isServed = pending.length === 0 && diagnosis.served === true;
    if (isServed && new Set(leaders).size === 1) return { value: undefined };
    findings =
      pending.length === 0 ||
      diagnosis.state === "cut-off" ||
      (diagnosis.state === "lost-quorum" && failed.size === 0) ||
      (diagnosis.needsNoRun === true && failed.size === 0)
        ? [diagnosis]
        : pending.map(({ finding }) => finding);
    const leader = isServed ? "every server to know the leader" : "an active node";
    const awaited = pending.length === 0 ? leader : pending.find(({ action }) => action === "wait")?.pod;
    if (awaited === undefined) throw refusalFor(findings, "F43");
    if (awaited !== announced) log(`waiting for ${awaited}`);
    announced = awaited;
    const seen = isServed
      ? "a standby does not know the leader"
      : findings.map(({ cause }) => cause).join("; ");
    const obstacles = findings.filter(({ hangs, failsSetup }) => hangs === true || failsSetup === true);
    if (obstacles.length > 0 && !hasShownObstacle) {
      hasShownObstacle = true;
      log(obstacles.map(({ cause }) => cause).join("; "), adviceOf(obstacles));
    } else if (performance.now() >= explainAt) {
      explainAt = Infinity;
      log(
        `${describeAvailability(diagnosis)} Still waiting, for at most ${config.podTimeoutSeconds} s: ${seen}`,
        findings.flatMap(({ evidence }) => evidence),
      );
    }
    return { seen };
  };
  return until("the servers", config.podTimeoutSeconds, poll, POLL_MS).catch((error: unknown) =>
    adviseOnTimeout(adviceOf(findings))(error),
  );
}

function describeAvailability({ served }: Diagnosis): string {
  return served === null ? "OpenBao may not be available." : `OpenBao is ${served ? "" : "NOT "}available.`;
}

/** Throws the error again, with a last sentence that says whether clients are served, and how to continue. */
export async function failWithOutlook(
  command: CommandContext,
  error: unknown,
  verb: OwnVerb,
): Promise<never> {
  const availability = describeAvailability(diagnose(await command.readFacts(), command.config));
  throw withRemedy(error as Error, [
    ...remedyOf(error),
    `${availability} When the cause is removed, continue with:`,
    own(verb),
  ]);
}
