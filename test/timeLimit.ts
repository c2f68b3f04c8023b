/** A machine can slow down while a part runs. */
const MARGIN = 1.5;
/** A shorter part says little of the machine. */
const TELLING_MINUTES = 1;

export interface EndedPart {
  /** Minutes that the part takes on two quiet cores. */
  readonly usual: number;
  readonly took: number;
}

/** How many times its usual minutes the slowest of the parts took; at least 1. */
export function slowness(ended: readonly EndedPart[]): number {
  const telling = ended.filter(({ usual }) => usual >= TELLING_MINUTES);
  return Math.max(1, ...telling.map(({ usual, took }) => took / usual));
}

/** @returns why a part of `usual` minutes is not begun, or undefined if it should end within the minutes `left` */
export function tooLate(usual: number, left: number, ended: readonly EndedPart[]): string | undefined {
  const needs = usual * slowness(ended) * MARGIN;
  if (needs <= left) return undefined;
  return (
    `left out for time: it may need ${needs.toFixed(0)} minutes, and ${Math.max(0, left).toFixed(0)} are left; ` +
    `parts take up to ${slowness(ended).toFixed(1)} times as long as usual here`
  );
}
