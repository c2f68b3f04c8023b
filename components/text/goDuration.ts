const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};
const NUMBER_WITH_UNIT = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;

/** Converts a duration of Go, such as "1h30m", to milliseconds. Returns undefined for a negative one, and for any other text. */
export function parseGoDurationMs(text: string): number | undefined {
  const unsigned = text.replace(/^\+/, "");
  const parts = [...unsigned.matchAll(NUMBER_WITH_UNIT)];
  if (parts.length === 0 || parts.map(([part]) => part).join("") !== unsigned) return undefined;
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
}
