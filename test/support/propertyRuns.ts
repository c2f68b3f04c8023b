/**
 * How many cases a property is tried on: all of them in `npm test`, a tenth in `npm run check` without --all.
 * They are the same cases each time; PROPERTY_SEED=NUMBER gives others.
 * @param full the number that `npm test` tries
 */
export function propertyRuns(full: number): { numRuns: number; seed: number } {
  const numRuns = process.env["PROPERTY_RUNS"] === "tenth" ? Math.ceil(full / 10) : full;
  return { numRuns, seed: Number(process.env["PROPERTY_SEED"] ?? 1) };
}
