import { withRemedy, type Remedy } from "../config/remedy.ts";

/**
 * The error for a Git checkout into which this program cannot commit the migration's changes (in stage land).
 * The message gives the problem, its consequence, and the fix.
 */
export class LandRefusal extends Error {
  override readonly name = "LandRefusal";
}

/**
 * Builds the error for a Git checkout into which the migration's changes cannot be committed.
 * @param where the file and line, or the checkout
 * @param wrong the problem and its consequence, as full sentences without the final full stop
 * @param fix what to do, without the final full stop. It must be enough by itself, because some screens show
 * only the message.
 * @param commands the commands for the fix, each after a sentence that introduces it
 */
export function refusal(where: string, wrong: string, fix: string, commands: Remedy = []): LandRefusal {
  return withRemedy(new LandRefusal(`${where}: ${wrong}. ${fix}`), commands);
}

export function noFile(file: string): LandRefusal {
  return refusal(
    file,
    "the checkout has no committed file of this name, or it is a link",
    'Correct the path in "openbao-migration:git", or commit the file',
  );
}
