import { reaches, STAGES, type Stage } from "../../config/configSchema";
import { stackName } from "../stackFile";

export interface StageArguments {
  readonly stack: string;
  readonly stage: Stage;
  /** Does not ask before it carries out what was previewed. */
  readonly yes: boolean;
  /** Previews only, and prints the gate's report as JSON. */
  readonly json: boolean;
  /** Shows Pulumi's own output, and lists every check. */
  readonly verbose: boolean;
  /** Brings the old server back if the cutover fails while the server is down. @default false */
  readonly undoOnFailure?: boolean;
}

export const USAGE =
  "npm run stage -- STACK STAGE [--yes | --json] [--verbose] [--undo-on-failure]\n" +
  "  (of the installed package: npx openbao-raft-migration stage STACK STAGE)\n" +
  "  previews a stage, asks, and carries out exactly what was previewed\n" +
  "  STACK      name of the Pulumi stack, such as prod\n" +
  `  STAGE      the stage that the stack's config names: ${STAGES.join(", ")}\n` +
  "  --yes      does not ask, and never changes the config; for CI, after a review\n" +
  "  --json     previews only; prints the report as one JSON line (with npm run -s stage)\n" +
  "  --verbose  shows Pulumi's own output, and lists every check\n" +
  "  --undo-on-failure\n" +
  "             if the cutover fails between the stop and the first unseal, goes back at once, and loses nothing";

const FLAGS = ["--yes", "--json", "--verbose", "--undo-on-failure"];

/** @throws Error with the usage for anything that is not understood */
export function parseStageArguments(argv: readonly string[]): StageArguments {
  const flags = argv.filter((word) => word.startsWith("-"));
  const [stack, stage, ...rest] = argv.filter((word) => !word.startsWith("-"));
  const unknown = [...flags.filter((flag) => !FLAGS.includes(flag)), ...rest];
  if (unknown.length > 0) throw new Error(`Unknown argument "${unknown[0]}".\n${USAGE}`);
  const known = STAGES.find((one) => one === stage);
  if (known === undefined)
    throw new Error(`${stage === undefined ? "No stage is named" : `"${stage}" is no stage`}.\n${USAGE}`);
  const [yes, json] = [flags.includes("--yes"), flags.includes("--json")];
  if (yes && json) throw new Error(`Choose one: --json only previews, --yes carries out.\n${USAGE}`);
  const undoes = flags.includes("--undo-on-failure");
  if (undoes && !reaches(known, "cutover"))
    throw new Error(`Stage ${known} stops no server, so --undo-on-failure has nothing to undo.\n${USAGE}`);
  const verbose = flags.includes("--verbose");
  return {
    stack: stackName([stack], USAGE),
    stage: known,
    yes,
    json,
    verbose,
    ...(undoes && { undoOnFailure: true }),
  };
}
