import { withRemedy, type Remedy } from "../config/remedy";

/** The checkout is not in a shape that can be landed in; says what is wrong, what comes of it, and what to do. */
export class LandRefusal extends Error {
  override readonly name = "LandRefusal";
}

/**
 * @param where file and line, or the checkout.
 * @param wrong what is wrong and what would come of it: whole sentences, but for the last full stop.
 * @param fix what to do, without the last full stop. It has to be enough by itself: some screens show only the message.
 * @param commands the commands for that, each after a sentence that introduces it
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
