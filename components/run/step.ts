import type { Journal } from "../cluster/journal";
import type { UnsealKey } from "../openbao/keySecret";
import type { KubeClient } from "../cluster/kubeClient";
import type { Fence } from "../cluster/lease";
import type { OpenBao } from "../openbao/openBaoClient";
import type { StepInput } from "./stepInput";

export type Facts = Readonly<Record<string, unknown>>;

/** What a step sees before it acts. */
export type Observation =
  | { readonly state: "done"; readonly observed: Facts }
  | { readonly state: "todo"; readonly observed: Facts }
  | { readonly state: "refuse"; readonly why: string; readonly hazard: string };

/** A step that is done once: it observes, then skips, refuses or acts, and verifies what it did. */
export interface Step {
  /** Name of the script. The journal takes the plan's id: one script may serve several steps, as each follower's does. */
  readonly id: string;
  /** True when Flux must stay paused from before the act to the end of verify; it is watched (hazard F53). @default false */
  readonly needsPause?: boolean;
  observe(ctx: StepContext): Promise<Observation>;
  /** Acts once. Calls ctx.fence.assertHeld() before anything that cannot be taken back. */
  act(ctx: StepContext): Promise<void>;
  /** Bounded wait for the wanted state; gives the facts that prove it. @throws Error when it does not come. */
  verify(ctx: StepContext): Promise<Facts>;
  /**
   * The steps that the same process goes on with if its input says `withNext`: clients wait, and each new process would take
   * most of a second. They get this step's input. Their own processes run afterwards, and find them done.
   */
  readonly next?: readonly Step[];
}

export interface StepContext {
  readonly input: StepInput;
  readonly kube: KubeClient;
  readonly journal: Journal;
  readonly fence: Fence;
  /** OpenBao of one pod; one connection pool a pod. */
  bao(pod: string): OpenBao;
  /** The unseal key that is in the key Secret now: somebody may change it in the middle of a step (hazard F26). */
  keys(): Promise<UnsealKey>;
  /** The token, of the key Secret or of the config's file. */
  token(): Promise<string>;
  /** Progress for people, on standard error. */
  log(message: string): void;
}

/** A finding that stops the step before it acts, or in the middle with nothing half done. */
export class Refused extends Error {
  override readonly name = "Refused";
  constructor(
    message: string,
    readonly hazard: string,
  ) {
    super(message);
  }
}

/**
 * What to do if Pulumi's state has a step that the journal lacks, because the journal was lost or the cluster is new
 * (F5).
 */
export const DO_AGAIN =
  "if Pulumi believes that this step is done, run `pulumi destroy` first: it removes the steps from Pulumi's state and leaves OpenBao as it is";
