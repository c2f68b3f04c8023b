import { randomBytes } from "node:crypto";
import { inputFaults, inputNames, readInputs, type InputFault } from "./commandInputs.ts";
import { inputChanges, type PropertyChange } from "./propertyDiff.ts";
import { runCommand, type CommandOutputs } from "./runCommand.ts";
import { reveal, UNKNOWN, type WireObject } from "./wireValues.ts";

/** The one resource type that the stand-in serves. */
const COMMAND_TYPE = "command:local:Command";

/** The details of a create, update or delete request that are common to all three operations. */
export interface Operation {
  readonly urn: string;
  /** Whether this is a preview, in which no command is run. */
  readonly preview: boolean;
  /** The timeout in seconds from the resource's customTimeouts option. 0 means no limit. */
  readonly timeoutSeconds: number;
  /** Receives each logged line of the command's output. */
  readonly onLine: (line: string) => void;
}

/**
 * Validates a resource's inputs and returns the errors.
 * @throws Error if the stand-in does not support the resource type
 */
export function check(urn: string, news: WireObject): InputFault[] {
  const type = urn.split("::")[2]?.split("$").at(-1);
  if (type !== COMMAND_TYPE) {
    throw new Error(
      `The rehearsal's stand-in for the command plugin does not support "${type}"; it supports only ${COMMAND_TYPE}. ` +
        `Install the real plugin: pulumi plugin install resource command 1.2.1`,
    );
  }
  return inputFaults(news);
}

/**
 * Compares the new inputs with the previous inputs. If the engine did not send the previous inputs, they are
 * taken from the resource's stored properties.
 */
export function diff(
  olds: WireObject,
  oldInputs: WireObject | undefined,
  news: WireObject,
): PropertyChange[] {
  return inputChanges(oldInputs ?? onlyInputs(olds), news);
}

/** Runs the `create` command, except in a preview, and returns the new resource's id and properties. */
export async function create(
  properties: WireObject,
  op: Operation,
): Promise<{ id: string; properties: WireObject }> {
  const name = op.urn.split("::").at(-1) ?? "";
  const id = `${name}${randomBytes(4).toString("hex")}`;
  if (op.preview) return { id, properties: { ...properties, stdout: UNKNOWN, stderr: UNKNOWN } };
  const inputs = readInputs(properties);
  return { id, properties: { ...properties, ...(await runIf(inputs.create, properties, {}, op)) } };
}

/**
 * Runs the `update` command, or `create` if there is no `update`, and returns the new properties. Nothing is
 * run in a preview.
 */
export async function update(olds: WireObject, news: WireObject, op: Operation): Promise<WireObject> {
  if (op.preview) return { ...news, stdout: UNKNOWN, stderr: UNKNOWN };
  const inputs = readInputs(news);
  return { ...news, ...(await runIf(inputs.update ?? inputs.create, news, streams(olds), op)) };
}

/** Runs the `delete` command, if the resource has one. */
export async function remove(properties: WireObject, op: Operation): Promise<void> {
  await runIf(readInputs(properties).delete, properties, streams(properties), op);
}

async function runIf(
  command: string | undefined,
  properties: WireObject,
  previous: Partial<CommandOutputs>,
  op: Operation,
): Promise<{ stdout: string; stderr: string }> {
  if (command === undefined) return { stdout: previous.stdout ?? "", stderr: previous.stderr ?? "" };
  const { timeoutSeconds, onLine } = op;
  const { stdout, stderr } = await runCommand(command, readInputs(properties), {
    previous,
    timeoutSeconds,
    onLine,
  });
  return { stdout, stderr };
}

function streams(properties: WireObject): Partial<CommandOutputs> {
  const { stdout, stderr } = reveal(properties) as Partial<Record<string, string>>;
  return { stdout, stderr };
}

function onlyInputs(properties: WireObject): WireObject {
  return Object.fromEntries(Object.entries(properties).filter(([key]) => inputNames.includes(key)));
}
