import { reaches, STAGES, type Stage } from "../../config/configSchema.ts";
import { stackName } from "../stackFile.ts";

export interface StageArguments {
  readonly stack: string;
  readonly stage: Stage;
  /** Runs the previewed stage without asking for confirmation. */
  readonly yes: boolean;
  /** Previews only, and prints the preflight gate's report as JSON. */
  readonly json: boolean;
  /** Shows Pulumi's own output, and lists every check. */
  readonly verbose: boolean;
  /** Brings the old server back if the cutover fails while the server is down. @default false */
  readonly undoOnFailure?: boolean;
}

export const USAGE =
  "npm run stage -- STACK STAGE [--yes | --json] [--verbose] [--undo-on-failure]\n" +
  "  (with the installed package: npx openbao-raft-migration stage STACK STAGE)\n" +
  "  Runs each stage up to STAGE that has not passed, exactly as it was previewed,\n" +
  "  and advances the config key stage. It asks at the start, and again before\n" +
  "  the outage. Stages land and harden are commands of their own.\n" +
  "  STACK      the name of the Pulumi stack, such as prod\n" +
  "  STAGE      the last stage to run:\n" +
  `             ${STAGES.join(", ")}\n` +
  "  --yes      does not ask for confirmation; meant for CI, after a review\n" +
  "  --json     only previews, and prints the results of the checks as one line\n" +
  "             of JSON (use npm run -s stage to hide npm's own output)\n" +
  "  --verbose  shows Pulumi's own output, and lists every check\n" +
  "  --undo-on-failure\n" +
  "             if the cutover fails after the server has stopped and before it\n" +
  "             is unsealed on Raft, rolls back at once, and loses no write\n" +
  "  With --yes or --json, or without a terminal, the config key stage is never\n" +
  "  changed, and STAGE must match it.\n" +
  "Exit code: 0 done, 10 refused by a check or not confirmed, 1 failed,\n" +
  "  interrupted, or waiting for your Helm values or your merge";

const SWITCH = { type: "boolean" } as const;
export const OPTIONS = { yes: SWITCH, json: SWITCH, verbose: SWITCH, "undo-on-failure": SWITCH };
const FLAGS = Object.keys(OPTIONS).map((name) => `--${name}`);

/**
 * Parses the arguments of the `stage` command.
 * @throws Error with the usage text if they are invalid
 */
export function parseStageArguments(argv: readonly string[]): StageArguments {
  const flags = argv.filter((word) => word.startsWith("-"));
  const [stack, stage, ...rest] = argv.filter((word) => !word.startsWith("-"));
  const unknown = [...flags.filter((flag) => !FLAGS.includes(flag)), ...rest];
  if (unknown.length > 0) throw new Error(`Unknown argument "${unknown[0]}".\n${USAGE}`);
  const known = STAGES.find((one) => one === stage);
  if (known === undefined)
    throw new Error(
      `${stage === undefined ? "The name of the stage is missing" : `"${stage}" is not a stage`}.\n${USAGE}`,
    );
  const [yes, json] = [flags.includes("--yes"), flags.includes("--json")];
  if (yes && json) throw new Error(`Choose one: --json only previews, --yes runs the stage.\n${USAGE}`);
  const undoOnFailureFlag = flags.includes("--undo-on-failure");
  if (undoOnFailureFlag && !reaches(known, "cutover"))
    throw new Error(`Stage ${known} stops no server, so --undo-on-failure has nothing to undo.\n${USAGE}`);
  const verbose = flags.includes("--verbose");
  return {
    stack: stackName([stack], USAGE),
    stage: known,
    yes,
    json,
    verbose,
    ...(undoOnFailureFlag && { undoOnFailure: true }),
  };
}
