import type { Journal } from "../cluster/journal";
import type { DataPath } from "../config/dataPath";
import type { Facts } from "../cluster/stepFacts";
import type { UnsealKey } from "../openbao/keys/keySecret";
import type { KubeClient } from "../cluster/kubeClient";
import type { Fence } from "../cluster/lease";
import type { OpenBao } from "../openbao/openBaoClient";
import type { StepInput } from "./stepInput";

export type { Facts };

/** What a step sees before it acts. */
export type Observation<S extends string = string> =
  | { readonly state: "done"; readonly observed: Facts<S> }
  | { readonly state: "todo"; readonly observed: Facts<S> }
  | Refusal;

export type Refusal = { readonly state: "refuse"; readonly why: string; readonly hazard: string };

/**
 * A step that is done once: it observes, then skips, refuses or acts, and verifies what it did.
 * @typeParam S its id in cluster/stepFacts.ts, which lists the fields that it may write into the journal
 * @typeParam Result what `act` returns and `verify` gets
 */
export interface Step<S extends string = string, Result = object | void> {
  /** Name of the script. The journal takes the plan's id: one script may serve several steps, as each follower's does. */
  readonly id: string;
  /** True when Flux must stay paused from before the act to the end of verify; it is watched (hazard F53). @default false */
  readonly needsPause?: boolean;
  observe(ctx: StepContext): Promise<Observation<S>>;
  /** Acts once. Calls ctx.fence.assertHeld() before anything that cannot be taken back. */
  act(ctx: StepContext): Promise<Result>;
  /** Bounded wait for the wanted state; gives the facts that prove it. @throws Error when it does not come. */
  verify(ctx: StepContext, result: Result): Promise<Facts<S>>;
  /**
   * The steps that the same process goes on with if its input says `withNext`: clients wait, and each new process would take
   * most of a second. They get this step's input. Their own processes run afterwards, and find them done.
   */
  next?(path: DataPath): readonly Step[];
}

/** The `verify` of a step whose `act` proves its own work, and returns the facts. */
export function provedByAct<Result>(_ctx: StepContext, result: Result): Promise<Result> {
  return Promise.resolve(result);
}

export interface StepContext {
  readonly input: StepInput;
  readonly kube: KubeClient;
  readonly journal: Journal;
  readonly fence: Fence;
  /** OpenBao of one pod; one connection pool a pod. @param port of a copy that does not have the usual one */
  bao(pod: string, port?: number): OpenBao;
  /** The unseal key that is in the key Secret now: somebody may change it in the middle of a step (hazard F26). */
  keys(): Promise<UnsealKey>;
  /** The token, of the key Secret or of the config's file. */
  token(): Promise<string>;
  /** Progress for people, on standard error. */
  log(message: string): void;
}

/** A finding that stops the step before it acts, or in the middle with nothing half done. */
export class Refused extends Error {
  override readonly name: string = "Refused";
  /** @param hazard its code, which the message ends with */
  constructor(
    readonly why: string,
    readonly hazard: string,
  ) {
    super(`${why} [${hazard}]`);
  }
}

/** Throws the refusals, if there are any, as one in which each keeps its code. */
export function throwAll(refusals: readonly Refused[], separator: string): void {
  const last = refusals.at(-1);
  if (last === undefined) return;
  const others = refusals.slice(0, -1).map(({ message }) => message);
  throw new Refused([...others, last.why].join(separator), last.hazard);
}

/**
 * What to do if Pulumi's state has a step that the journal lacks, because the journal was lost or the cluster is new
 * (F5).
 */
export const DO_AGAIN =
  "if Pulumi believes that this step is done, run `pulumi destroy` first: it removes the steps from Pulumi's state and leaves OpenBao as it is";

/** What a step logs first if it runs in the process of another: Pulumi does not know of it. */
export const BEGINS = "begins";

/** What a step logs last if it has changed nothing. */
export const NOTHING_TO_DO = "nothing to do";
