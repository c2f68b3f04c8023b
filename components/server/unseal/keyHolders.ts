// Waits for the key holders to unseal a server. Their key shares never pass through this program: it only
// prints the command that they must run, and polls the server's seal status.
import type { V1PodSpec } from "@kubernetes/client-node";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { isFollowerStep } from "../../cluster/stepIds.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import type { StepContext } from "../../run/step.ts";
import { untilServer } from "../crashLog.ts";
import { isUnsealedByHook } from "./doubleUnseal.ts";
import { roundOfRequest } from "./roundOfRequest.ts";
import { mountedCaFile, tlsOptions } from "../../openbao/tlsOptions.ts";
import { kubectl, keyHolderKubectl, type Command, quoteForShell } from "../../config/commands.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { formatShareCount } from "../../run/stepEvents.ts";
import { findPod } from "../serverPods.ts";

/**
 * The interval between two polls of the seal status. It can be long, because key shares are typed by hand.
 */
const POLL_MS = 1000;
/**
 * How long the unseal progress must stay at 0 before a reset is reported. A follower briefly reports 0 after
 * it has accepted its last key share.
 */
const RESET_GRACE_MS = 5000;
/**
 * How long a server may be unresponsive before the user is warned. A server that loads a large store does not
 * respond for a while.
 */
const SILENT_MS = 60_000;

/** Identifies a test server inside a Job's pod, for the command that the key holders run. */
export interface ServerInJob {
  readonly container: string;
  /** The server's address from inside its own pod. */
  readonly address: string;
}

/**
 * Prints the unseal command for the key holders, and waits until they have unsealed the server in `pod`. If
 * the pod has a postStart hook, the hook first gets a chance to unseal it.
 * @param copy the container and address, if the server is a test server in a Job. @default the pod belongs to
 * the StatefulSet
 * @throws KubeError with reason Timeout. The data is intact in that case
 */
export async function untilKeyHoldersUnseal(
  ctx: StepContext,
  pod: string,
  copy?: ServerInJob,
): Promise<void> {
  const spec = copy === undefined ? (await findPod(ctx, pod))?.spec : undefined;
  const hasHook = serverContainer(spec?.containers)?.lifecycle?.postStart !== undefined;
  if (hasHook && (await isUnsealedByHook(ctx, pod))) return;
  const seconds = ctx.input.unsealTimeoutSeconds;
  const request = keyHolderRequest(ctx, pod, ["operator", "unseal"], copy ? { copy } : { spec });
  const round = await roundOfRequest(ctx, pod, copy !== undefined);
  const reporter = new ProgressReporter(ctx, pod, round.heading, request, Date.now() + seconds * 1000);
  const what = `the key holders to unseal ${pod}`;
  const poll = async () => {
    const status = await sealStatusIfUp(ctx.bao(pod));
    if (status?.sealed === false) return { value: true };
    return { seen: reporter.report(status) };
  };
  await untilServer(ctx, pod, what, seconds, poll, POLL_MS).catch(
    adviseOnTimeout([
      "The store is intact. Gather enough key holders: the next run waits for them at this point again.",
    ]),
  );
  ctx.log(`${pod} is unsealed`);
  await round.complete();
}

/** What the key holders are asked to type. */
export interface KeyHolderRequest {
  readonly command: Command;
  /**
   * Returns the instructions that are printed above the command.
   * @param end when the wait times out, in milliseconds since 1970
   */
  instructions(end: number): string;
}

interface RequestOptions {
  /** The spec of the pod, if it belongs to the StatefulSet. */
  readonly spec?: V1PodSpec | undefined;
  /** The test server, if the pod belongs to a Job. It listens only on loopback, and without TLS. */
  readonly copy?: ServerInJob;
  /** True if the command must prompt for a token. */
  readonly asksToken?: boolean;
}

/** Returns the request to run `bao` with `args` in the container of a server. */
export function keyHolderRequest(
  { input, kube }: StepContext,
  pod: string,
  args: readonly string[],
  { spec, copy, asksToken = false }: RequestOptions,
): KeyHolderRequest {
  const tls = copy === undefined ? input.tls : undefined;
  const caFile = tls && mountedCaFile(spec, tls);
  const bao = ["bao", ...args, ...(copy ? [`-address=${copy.address}`] : tlsOptions(input, pod, caFile))];
  const container = copy?.container ?? serverContainer(spec?.containers)?.name ?? "openbao";
  const unverified =
    tls !== undefined && caFile === undefined
      ? `The command does not verify the server's certificate, because the pod does not mount the CA of Secret ${tls.caSecret}. It connects only to loopback inside the pod. `
      : "";
  return {
    command: keyHolderKubectl([
      "exec",
      "-it",
      pod,
      "-c",
      container,
      "--",
      ...(asksToken ? withTokenPrompt(bao) : bao),
    ]),
    instructions(end: number): string {
      const where = kube.config.getCurrentCluster()?.server;
      const cluster = where === undefined ? "this cluster" : `this cluster (${new URL(where).host})`;
      const left = Math.max(1, Math.round((end - Date.now()) / 60_000));
      return `${unverified}This run waits for another ${left} min. Everybody who has a key share types this command, on any machine, with ${cluster} as the current context:`;
    },
  };
}

/**
 * Wraps a command so that it prompts for the token with hidden input, as `bao` does for a key share. The
 * token then never appears in a command line. The script works with the `sh` of every image, and its quoting
 * survives every shell that a key holder may type it into. Echo is not turned back on, because the terminal
 * closes when the command ends.
 */
function withTokenPrompt(command: readonly string[]): readonly string[] {
  const prompt = "stty -echo; echo 'Token (will be hidden):'; read BAO_TOKEN; export BAO_TOKEN";
  return ["sh", "-c", [prompt, command.map(quoteForShell).join(" ")].join("; ")];
}

/** Logs the unseal progress of a server for the key holders, once for each change. */
class ProgressReporter {
  private reportedProgress: number | undefined;
  private emptySince = 0;
  private silentSince = 0;
  private readonly ctx: StepContext;
  private readonly pod: string;
  private readonly heading: string;
  private readonly request: KeyHolderRequest;
  private readonly end: number;

  constructor(ctx: StepContext, pod: string, heading: string, request: KeyHolderRequest, end: number) {
    this.ctx = ctx;
    this.pod = pod;
    this.heading = heading;
    this.request = request;
    this.end = end;
  }

  /** Logs the progress if it has changed, and returns a description of it for the timeout message. */
  report(status: { readonly progress: number; readonly threshold: number } | undefined): string {
    const now = performance.now();
    if (status === undefined) return this.reportSilence(now);
    this.silentSince = 0;
    const { progress, threshold } = status;
    const request = { target: this.pod, received: progress, needed: threshold };
    const seen = formatShareCount(request);
    if (progress !== 0) this.emptySince = 0;
    if (progress === this.reportedProgress) return seen;
    const isReset = this.reportedProgress !== undefined && progress < this.reportedProgress;
    if (isReset && progress === 0) {
      this.emptySince ||= now;
      if (now - this.emptySince < RESET_GRACE_MS) return seen;
    }
    const wrong = isReset
      ? "The server has discarded the key shares entered so far: at least one of them was wrong, or the server has restarted. Nothing is lost, but all of them must be entered again. "
      : "";
    const { step, replicas } = this.ctx.input;
    const joins =
      isFollowerStep(step) || (replicas > 1 && /^(?:unseal|repair)-command$/.test(step))
        ? 'A server that is joining answers even a correct last share with "Sealed true". Enter nothing more unless this run asks. '
        : "";
    this.reportedProgress = progress;
    this.ctx.log(
      `${this.heading} ${this.pod} is sealed and is waiting for the key holders: ${seen}. ${wrong}${joins}${this.request.instructions(this.end)}`,
      [this.request.command],
      { type: "key-shares", ...request, wasReset: isReset },
    );
    return seen;
  }

  private reportSilence(now: number): string {
    this.silentSince ||= now;
    if (now - this.silentSince > SILENT_MS) {
      this.silentSince = Infinity;
      // Suggest a restart only for a follower, because only followers join a cluster. Deleting the pod of a
      // Job would abort the test that the Job runs on a copy of the data.
      const isFollower = new RegExp(`^${this.ctx.input.release}-[1-9]$`).test(this.pod);
      const restart = [
        "A node that got a wrong key share while it joined answers only after a restart. Restart it, then begin again with the first key share:",
        kubectl(["delete", "pod", this.pod]),
      ];
      this.ctx.log(
        `${this.pod} has not answered for a minute.`,
        isFollower ? restart : ["Read its log:", kubectl(["logs", this.pod, "--all-containers"])],
      );
    }
    return "no answer";
  }
}
