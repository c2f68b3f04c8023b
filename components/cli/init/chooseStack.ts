// Chooses a name for the new stack that neither Pulumi's backend nor the project's folder has given to another one.
import { existsSync } from "node:fs";
import { prose } from "../../text/prose.ts";
import type { Dialogue } from "../terminal.ts";
import { stackFile, stackName } from "../stackFile.ts";
import { isUnused } from "./project.ts";

const TRIES = 3;

export interface TakenNames {
  readonly folder: string;
  /** The names of the backend's stacks, without their organization. */
  readonly inBackend: readonly string[];
}

/** Returns `stack`, or that name with a number if it is taken. */
export function unusedStackName(stack: string, taken: TakenNames): string {
  let name = stack;
  for (let number = 2; isTaken(name, taken); number++) name = `${stack}-${number}`;
  return name;
}

/**
 * Returns `wanted` if that name is free, and otherwise asks for another one.
 * @throws Error if the name is taken, and nobody gives a free one
 */
export async function chooseStackName(wanted: string, taken: TakenNames, io: Dialogue): Promise<string> {
  const offered = unusedStackName(wanted, taken);
  if (offered === wanted) return wanted;
  const text = `A stack named ${wanted} exists already, and stays as it is. This server needs a stack of its own, whose name you type in place of ${wanted} in each command.`;
  io.show(["", ...prose(text)].join("\n"));
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const typed = await io.ask(`Name of the new stack (Enter = ${offered}): `);
    if (typed === undefined) break;
    try {
      const name = stackName([typed.trim() || offered], "Use only letters, digits, hyphens and dots.");
      if (!isTaken(name, taken)) return name;
      io.show(`The name ${name} is taken, too.`);
    } catch (error) {
      io.show((error as Error).message);
    }
  }
  throw new Error(`Nothing was written. Run init again with a free name, such as --stack ${offered}.`);
}

function isTaken(stack: string, { folder, inBackend }: TakenNames): boolean {
  const isInFolder = existsSync(stackFile(folder, stack)) && !isUnused(folder, stack);
  return isInFolder || inBackend.includes(stack.split("/").at(-1) ?? stack);
}
