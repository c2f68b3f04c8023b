import type { Place } from "../config/commands.ts";
import type { Journal } from "../cluster/journal.ts";
import type { MigrationMethod } from "../config/migrationMethod.ts";
import type { Facts, EveryStep } from "../cluster/stepFacts.ts";
import type { UnsealKey } from "../openbao/keys/keySecret.ts";
import type { KubeClient, KubeReader } from "../cluster/kubeClient.ts";
import type { OwnedLease } from "../cluster/lease.ts";
import type { OpenBao } from "../openbao/openBaoClient.ts";
import { narrowInput, type InputField, type StepInput } from "./stepInput.ts";
import { partsOf, type Remedy, type RemedyPart } from "../config/remedy.ts";
import { pulumi as pulumiCommand, docsPath } from "../config/commands.ts";
import { PROGRESS, type MessageKind } from "./stepEvents.ts";
import type { Concealed } from "../openbao/keys/concealed.ts";

export type { Facts };

/** The result of a step's `observe`: its work is already done, is still to do, or the step refuses to act. */
export type Observation<S extends string = string> =
  | { readonly state: "done"; readonly observed: Facts<S> }
  | { readonly state: "todo"; readonly observed: Facts<S> }
  | Refusal;

export type Refusal = {
  readonly state: "refuse";
  readonly why: string;
  readonly hazard: string;
  readonly remedy?: Remedy;
  /** Further fields for the journal entry of the refusal. */
  readonly facts?: EveryStep;
};

/** What keeps a step from acting, and what the user can do about it. */
export type Obstacle = Pick<Refusal, "why" | "remedy">;

/**
 * A step that is done once: it observes, then skips, refuses or acts, and verifies what it did.
 * @typeParam S its id in `StepRegistry`, where the step's file declares the fields that it may write into the journal
 * @typeParam Reads the type of its `reads`
 * @typeParam Result what `act` returns and `verify` gets
 *
 * Without type arguments, this is the type of any step. The phases are properties and not methods, because the compiler
 * would let a method ask for more of the input than the step declares.
 */
export interface Step<
  S extends string = string,
  Reads extends readonly InputField[] = string extends S ? readonly InputField[] : readonly [],
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  Result = string extends S ? any : object | void,
> {
  /**
   * The step's name in its file. The journal uses the id from the plan instead, because one file can serve
   * several steps, such as follower-1 and follower-2.
   */
  readonly id: string;
  /**
   * The fields of its input that the step and its helpers read, besides the common ones (run/stepInput.ts). The step
   * gets no others, and runs again if one of them changes.
   */
  readonly reads: Reads;
  /**
   * True if the release must stay suspended from before `act` until the end of `verify`. While the step runs,
   * it then watches that nobody resumes the release (F53).
   * @default false
   */
  readonly needsPause?: boolean;
  readonly observe: (ctx: ContextOf<Reads>) => Promise<Observation<S>>;
  /**
   * Makes the step's change. The context's clients check the Lease themselves. Call `ctx.lease.assertHeld()` only before
   * another program, such as Helm or Git, changes something.
   */
  readonly act: (ctx: ContextOf<Reads>) => Promise<Result>;
  /**
   * Waits, with a timeout, for the desired state, and returns the facts that prove it.
   * @throws Error if that state is not reached
   */
  readonly verify: (ctx: ContextOf<Reads>, result: Result) => Promise<Facts<S>>;
  /** Undoes what must not stay after any of the three phases has thrown. It may add to the error's remedy, and never throws. */
  readonly recover?: (ctx: ContextOf<Reads>, error: Error) => Promise<void>;
  /** Returns the steps of the plan that `act` may run again, so that the process is given their input. */
  repeats?(method: MigrationMethod): readonly Step[];
  /**
   * Returns the steps that this step's process also runs if its input has `withNext`. This shortens the
   * outage, because starting a new process takes most of a second. Pulumi still starts their
   * own processes afterwards, which find the work done.
   */
  next?(method: MigrationMethod): readonly Step[];
}

/**
 * The `verify` function for a step whose `act` verifies its own work. It returns the facts that `act`
 * returned.
 */
export function verifiedByAct<Result>(_ctx: StepContext, result: Result): Promise<Result> {
  return Promise.resolve(result);
}

/** The context of a step that has declared these `reads`. */
export type ContextOf<Reads extends readonly InputField[]> = StepContext<Reads[number]>;

/** A context with every field, for code that does not know which step it runs. */
export type AnyContext = StepContext<InputField>;

/** Returns the context for a step that runs inside another step's process, with its own id and its own input. */
export function contextOfInner<Reads extends InputField>(
  ctx: StepContext<NoInfer<Reads>>,
  { reads }: { readonly reads: readonly Reads[] },
  id: string,
): StepContext<Reads> {
  return { ...ctx, input: narrowInput({ ...ctx.input, step: id }, reads) };
}

/** @typeParam Reads the fields of the input that are read through this context, besides the common ones */
export interface StepContext<Reads extends InputField = never> {
  readonly input: StepInput<Reads>;
  readonly kube: KubeClient;
  readonly journal: Journal;
  readonly lease: OwnedLease;
  /** The stack, context and namespace that printed commands refer to. */
  readonly place: Place;
  /** The uids of the Jobs that this process has started. */
  readonly startedJobs: Set<string>;
  /**
   * Returns the OpenBao client for one pod. It connects only to a pod of the StatefulSet or of `startedJobs`.
   * @param port the port of a temporary server that does not listen on the usual one
   */
  bao(pod: string, port?: number): OpenBao;
  /**
   * Reads the unseal key from the key Secret. Each call reads it again, because somebody may change the
   * Secret while a step runs (F26).
   */
  keys(): Promise<UnsealKey>;
  /**
   * Returns the OpenBao token that the program uses, from `tokenFile`, the key Secret or `keyFile`.
   */
  token(): Promise<Concealed>;
  /**
   * Writes a message for the user to standard error. Commands belong in `remedy`, never in the message.
   * @param kind how the `stage` command displays it. By default it stays on the screen.
   */
  log(message: string, remedy?: Remedy, kind?: MessageKind): void;
}

/**
 * The part of a step's context that is needed to read the server's Kubernetes objects. The preflight gate can
 * provide it, too.
 */
export interface ServerAccess {
  readonly kube: KubeReader;
  readonly input: Pick<StepInput, "namespace" | "release">;
}

/**
 * The error with which a step refuses to continue, either before it acts or at a point where nothing is half
 * done.
 */
export class Refused extends Error {
  override readonly name: string = "Refused";
  /** Further fields for the journal entry of the refusal. */
  observed?: object;
  readonly why: string;
  readonly hazard: string;
  readonly remedy: Remedy;
  /**
   * @param hazard the hazard code (see docs/codes.md), which is appended to the message
   * @param remedy what the user has to do about the cause. It does not say how to continue afterwards.
   */
  constructor(why: string, hazard: string, remedy: Remedy = []) {
    super(`${why} [${hazard}]`);
    this.why = why;
    this.hazard = hazard;
    this.remedy = remedy;
  }

  withFacts(facts: EveryStep | undefined): this {
    this.observed = { ...this.observed, ...facts };
    return this;
  }
}

/**
 * Combines several refusals into one `Refused` and throws it. Each keeps its hazard code in the message. Does
 * nothing if the list is empty.
 */
export function throwAll(refusals: readonly Refused[], separator: string): void {
  const last = refusals.at(-1);
  if (last === undefined) return;
  const others = refusals.slice(0, -1).map(({ message }) => message);
  const remedy = [...new Set(refusals.flatMap((one) => partsOf(one.remedy)))];
  throw new Refused([...others, last.why].join(separator), last.hazard, remedy);
}

/**
 * What to do if Pulumi's state has a step that the journal lacks, because the journal was lost or the cluster is new
 * (F5).
 */
export const FORGET_STEPS: readonly RemedyPart[] = [
  "If Pulumi's state lists that step as done, clear the state first. This removes the steps from the state, and leaves OpenBao as it is:",
  pulumiCommand("destroy"),
];

/**
 * Returns the remedy for a rollback step that Pulumi's state lists as done, although its work is missing in
 * the cluster.
 */
export function runByHand(step: string): Remedy {
  return `Run step ${step} by hand, as ${docsPath("steps.md")} describes.`;
}

/** Reports how far a step has come. The `stage` command shows the message only until the next one arrives. */
export function logProgress(ctx: Pick<StepContext, "log">, message: string): void {
  ctx.log(message, [], PROGRESS);
}
