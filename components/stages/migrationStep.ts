import * as command from "@pulumi/command";
import * as pulumi from "@pulumi/pulumi";
import { existsSync } from "node:fs";
import type { StepRecord } from "../run/stepRecord.ts";
import { STEP_INPUT, type StoredInput, STEP_NAMESPACE_UID } from "../run/stepInput.ts";
import { programDigest } from "../run/evidence/programDigest.ts";
import { STEP_STACK } from "../run/stepOutput.ts";

const TYPE = "openbao-migration:steps:MigrationStep";

/**
 * The properties whose changes Pulumi ignores. Stacks of older releases stored other values for them, and
 * that difference must not make a finished step run again.
 */
const IGNORED_PROPERTIES = ["create", "interpreter"];

/**
 * The launcher's path in a checkout, and in a project that `init` created. It is relative, because another
 * machine may continue with the stack.
 */
const LAUNCHER = "components/steps/launch.mjs";

/**
 * Returns the command that starts a step, as an argv array without a shell. Pulumi appends the step's name as
 * the last argument.
 */
function interpreter(): string[] {
  if (existsSync(LAUNCHER)) return ["node", LAUNCHER];
  // The user's own Pulumi program has no launcher file, so Node resolves the installed package from the
  // project's folder.
  return ["node", "--eval", 'import("openbao-raft-migration/launch")'];
}

export interface MigrationStepArgs {
  /** The step's record in the table of all steps (run/plan.ts). */
  readonly record: StepRecord;
  /** The step's input. It contains no secret. */
  readonly input: StoredInput;
  readonly namespaceUid?: string | undefined;
  /**
   * True if the step must not run again when its input changes, because it records a past state.
   * @default false
   */
  readonly neverReruns?: boolean;
}

/** The Pulumi resource for one step. This is the only place that creates a command.local.Command. */
export class MigrationStep extends pulumi.ComponentResource {
  /** The step's result, as one line of JSON. In a preview it is known only if the step will not run again. */
  readonly finished: pulumi.Output<string>;

  constructor(name: string, args: MigrationStepArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, {}, opts);
    // There is no `update` command: `create` runs again when an input changes, and each step first checks
    // whether its work is done. There are no `triggers`, because they replace the resource, and no `delete`,
    // because removing a resource must undo nothing.
    const stepCommand = new command.local.Command(
      name,
      {
        interpreter: interpreter(),
        create: args.record.script,
        environment: {
          [STEP_INPUT]: JSON.stringify(args.input),
          [STEP_STACK]: pulumi.getStack(),
          ...(args.namespaceUid !== undefined && { [STEP_NAMESPACE_UID]: args.namespaceUid }),
          // This digest makes the preview show when the program has changed since the step ran.
          OPENBAO_MIGRATION_SCRIPT_SHA256: programDigest(),
        },
        addPreviousOutputInEnv: false,
        logging: args.record.touchesKey
          ? command.local.Logging.Stderr
          : command.local.Logging.StdoutAndStderr,
      },
      {
        parent: this,
        ignoreChanges:
          args.neverReruns === true ? [...IGNORED_PROPERTIES, "environment"] : IGNORED_PROPERTIES,
        ...(args.record.touchesKey && { additionalSecretOutputs: ["stdout", "stderr"] }),
      },
    );
    // Use stdout and not the resource's id, because the plugin already generates an id during a preview.
    this.finished = stepCommand.stdout;
    this.registerOutputs({});
  }
}
