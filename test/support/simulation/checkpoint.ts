// Copies the state of a simulation that has come to rest, so that another one can continue from there.

/** The data fields of each of the objects that make up a simulation. */
export type Checkpoint = readonly object[];

/** Leaves out each field that holds a function or another part, because every simulation connects its own parts. */
export function saveCheckpoint(parts: readonly object[]): Checkpoint {
  const dataOf = (part: object) => Object.fromEntries(Object.entries(part).filter(([, one]) => isData(one)));
  return structuredClone(parts.map(dataOf));
}

/** @param parts the new simulation's objects, in the order in which the checkpoint was saved */
export function restoreCheckpoint(parts: readonly object[], checkpoint: Checkpoint): void {
  for (const [index, fields] of structuredClone(checkpoint).entries()) Object.assign(parts[index]!, fields);
}

function isData(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return typeof value !== "function";
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return [...value].every(isData);
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).every(isData);
}
