import * as command from "@pulumi/command";
import * as pulumi from "@pulumi/pulumi";
import { existsSync } from "node:fs";
import type { StepRecord } from "../run/stepRecord";
import { STEP_INPUT, type WrittenInput } from "../run/stepInput";
import { stepDigest } from "./stepDigest";
import { STEP_STACK } from "../run/stepOutput";

const TYPE = "openbao-migration:steps:MigrationStep";

/** Stacks from before the steps had names have other values here: a step that is done must not run again for them. */
const KEPT = ["create", "interpreter"];

/** In a checkout, and in a project that `init` made; relative, since another machine may go on with the stack. */
const LAUNCHER = "components/steps/launch.mjs";

/** argv array, no shell: it gets the step's name as its last argument. */
function interpreter(): string[] {
  if (existsSync(LAUNCHER)) return ["node", LAUNCHER];
  // A program of the user's own: Node finds the package from the project's folder.
  return ["node", "--eval", 'import("openbao-raft-migration/launch")'];
}

export interface MigrationStepArgs {
  /** The step's record in the plan. */
  readonly record: StepRecord;
  /** Its values; none of them is a secret. */
  readonly input: WrittenInput;
  /** True for a step that tells what was: other values of a later run must not run it again. @default false */
  readonly keepsInput?: boolean;
}

/** One one-time step: the only place that makes a command.local.Command. */
export class MigrationStep extends pulumi.ComponentResource {
  /** The step's result as one line of JSON; a preview knows it only where the step does not run again. */
  readonly finished: pulumi.Output<string>;

  constructor(name: string, args: MigrationStepArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, {}, opts);
    // No `update`: `create` runs again when an input changes, and each step first looks whether it is done.
    // No `triggers` (they replace) and no `delete` (nothing is taken back by removing a resource).
    const made = new command.local.Command(
      name,
      {
        interpreter: interpreter(),
        create: args.record.script,
        environment: {
          [STEP_INPUT]: JSON.stringify(args.input),
          [STEP_STACK]: pulumi.getStack(),
          // A change of the step, or of what it loads, shows in the preview.
          OPENBAO_MIGRATION_SCRIPT_SHA256: stepDigest(args.record.script),
        },
        addPreviousOutputInEnv: false,
        logging: args.record.touchesKey
          ? command.local.Logging.Stderr
          : command.local.Logging.StdoutAndStderr,
      },
      {
        parent: this,
        ignoreChanges: args.keepsInput === true ? [...KEPT, "environment"] : KEPT,
        ...(args.record.touchesKey && { additionalSecretOutputs: ["stdout", "stderr"] }),
      },
    );
    // Not the id, which the plugin makes up in a preview already.
    this.finished = made.stdout;
    this.registerOutputs({});
  }
}
