// Tells the user that OpenBao is down while a run keeps it stopped or sealed.
// After Ctrl-C, Pulumi's command plugin kills the step without a signal that it could handle, and Pulumi prints what the
// step had logged until then. So the notice is logged when the outage begins, and withdrawn when it ends.
import { at } from "../cluster/fields.ts";
import { docsPath, own, kubectl } from "../config/commands.ts";
import type { StepContext } from "./step.ts";
import type { EveryStep } from "../cluster/stepFacts.ts";
import type { Remedy } from "../config/remedy.ts";
import { linkWatch } from "../cluster/link/linkWatch.ts";
import { STOP_STEPS, UNSEAL_STEPS } from "./state/deriveState.ts";
import { sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { isRollbackStep } from "../cluster/stepIds.ts";
import { readState } from "./state/readState.ts";

export const OUTAGE_BEGINS = "OpenBao is DOWN until this run has started and unsealed it again.";
export const RESTART_BEGINS = "OpenBao is DOWN until its pod has restarted on Raft and is unsealed.";
export const OUTAGE_ENDS = "OpenBao is available again.";

/** The steps that run between the stop of OpenBao and the unseal that follows it. */
const DURING_OUTAGE: readonly string[] = [
  "carry",
  "final-snapshot",
  "set-aside",
  "flip",
  "roll",
  "restore",
  "init",
  "rollback-swap",
  "rollback-init",
  "rollback-values",
  ...UNSEAL_STEPS,
];

/** The steps that restart servers. With one node, or with a change of the seal, that is an outage, too. */
const RESTARTS: readonly string[] = ["restart-nodes", "seal-migration", "restart-sealed"];

/** Returns true if the step has to outlast a lost connection from its first request on. */
export function runsInOutage(step: string): boolean {
  return DURING_OUTAGE.includes(step) || RESTARTS.includes(step);
}

/** Returns true for the steps from the stop of a cutover or a rollback to the unseal. */
export function spansOutage(step: string): boolean {
  return [...STOP_STEPS, ...DURING_OUTAGE].includes(step);
}

/** Makes this process wait for a lost connection from now on. */
export function outlastLostConnection(): void {
  const link = linkWatch();
  if (link !== undefined) link.isOutage = true;
}

/** Who starts the server again: this run, or the cluster by itself. */
export type OutageDriver = "run" | "cluster";

export function announceOutage(ctx: StepContext, driver: OutageDriver = "run"): void {
  outlastLostConnection();
  const [notice, ifInterrupted] =
    driver === "run"
      ? [OUTAGE_BEGINS, "OpenBao stays down. This command then says how to bring it back:"]
      : [
          RESTART_BEGINS,
          "the cluster still copies the data and starts the server. This command then says whether you have to unseal it:",
        ];
  const help = `Help in an outage: ${docsPath("emergency.md")}`;
  ctx.log(notice, [`If you interrupt the run, ${ifInterrupted}`, own("status"), help], {
    type: "outage",
    isDown: true,
  });
}

/** Repeats the notice in a step that has a process of its own, because Pulumi shows only that process's output. */
export async function repeatOutageNotice(ctx: StepContext): Promise<void> {
  // After a failed cutover, even the first steps of a rollback run during an outage.
  if (isRollbackStep(ctx.input.step) && linkWatch()?.isOutage === false)
    if ((await readState(ctx)).outage !== undefined) outlastLostConnection();
  if (ctx.input.withNext === true || !DURING_OUTAGE.includes(ctx.input.step)) return;
  const migration = await readState(ctx);
  const last = migration.step([...STOP_STEPS, ...UNSEAL_STEPS]).outcome;
  // After a rollback by hand, step rollback-stop finds the server running on the old storage, and does not stop it.
  const isFound = last?.step === "rollback-stop" && last !== migration.step("rollback-stop").result;
  if (isFound && at(last.observed, "replicas") !== 0) return;
  if (!STOP_STEPS.some((step) => step === last?.step)) return;
  if (last?.step !== "stop" || migration.copiesInPod !== true) return announceOutage(ctx);
  // The outage may have ended long before this run records it.
  const status = await sealStatusIfUp(ctx.bao(`${ctx.input.release}-0`));
  if (status?.sealed !== false) announceOutage(ctx, "cluster");
}

/** Withdraws the notice if the step that has just succeeded is one that ends an outage. */
export function withdrawOutageNotice(ctx: StepContext, { notRouted }: EveryStep): void {
  if (UNSEAL_STEPS.some((step) => step === ctx.input.step))
    ctx.log(...endNotice(ctx, notRouted), { type: "outage", isDown: false });
}

function endNotice({ input }: StepContext, notRouted: string | undefined): [string, Remedy] {
  if (notRouted === undefined) return [OUTAGE_ENDS, []];
  return [
    `OpenBao is unsealed, but clients may not reach it yet: ${notRouted}`,
    ["Check the pod's readiness and labels:", kubectl(["describe", "pod", `${input.release}-0`])],
  ];
}
