import { escapeHtml } from "../../components/cli/report/document.ts";

import type { Availability } from "../load/loadLog.ts";

export const WIDTH = 960;
export const LEFT = 84;
export const RIGHT = 20;

const TICK_SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600];

/** Returns a function that maps a time to its x coordinate, clamped to the plot area. */
export function timeScale(fromMs: number, toMs: number): (ms: number) => number {
  const span = Math.max(1, toMs - fromMs);
  return (ms) => {
    const share = Math.min(1, Math.max(0, (ms - fromMs) / span));
    return Math.round((LEFT + share * (WIDTH - LEFT - RIGHT)) * 10) / 10;
  };
}

export function label(x: number, y: number, text: string, anchor = "start", kind = "label"): string {
  return `<text class="${kind}" x="${x}" y="${y}" text-anchor="${anchor}">${escapeHtml(text)}</text>`;
}

/**
 * Wraps a chart in an SVG element with a title and a description for screen readers. On a narrow screen, the
 * chart scrolls.
 */
export function figure(id: string, height: number, title: string, about: string, body: string): string {
  return [
    `<div class="scroll"><svg role="img" aria-labelledby="${id}-t ${id}-d" viewBox="0 0 ${WIDTH} ${height}" xmlns="http://www.w3.org/2000/svg">`,
    `<title id="${id}-t">${escapeHtml(title)}</title><desc id="${id}-d">${escapeHtml(about)}</desc>`,
    body,
    "</svg></div>",
  ].join("\n");
}

/** Returns the length of a bucket in milliseconds, or 1000 if there are fewer than two buckets. */
export function bucketLength(buckets: readonly Availability[]): number {
  return buckets.length < 2 ? 1000 : Math.max(1, buckets[1]!.atMs - buckets[0]!.atMs);
}

/**
 * Returns the ticks of a time axis from `fromMs` to `toMs`, at a round interval that divides the axis into at
 * most `most` parts.
 */
export function timeTicks(fromMs: number, toMs: number, most: number): { atMs: number; label: string }[] {
  const total = Math.max(0, toMs - fromMs) / 1000;
  const step = TICK_SECONDS.find((seconds) => total / seconds <= most) ?? Math.ceil(total / most);
  return Array.from({ length: Math.floor(total / step) + 1 }, (_, n) => ({
    atMs: fromMs + n * step * 1000,
    label: elapsed(n * step),
  }));
}

/**
 * Rounds `value` up to 1, 2, 4, 5 or 8 times a power of ten. The result is the top of the y axis, and half of
 * it is a round number too.
 */
export function niceTop(value: number): number {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return (([1, 2, 4, 5, 8, 10].find((factor) => factor * power >= value) ?? 10) as number) * power;
}

function elapsed(seconds: number): string {
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}
