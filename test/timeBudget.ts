// Decides which parts CI begins, so that it ends in time on a slow machine that must first build the tools.

export interface Timed {
  /** How long the part may take on a slow machine, beside another part. A part without it always runs. */
  readonly minutes?: number | undefined;
  /** CI never leaves the part out, and keeps its minutes free. */
  readonly isEssential?: true | undefined;
}

/** Returns true if the part may begin. @param later the parts that follow it in its lane */
export function fitsIn(
  minutesLeft: number,
  { minutes, isEssential }: Timed,
  later: readonly Timed[],
): boolean {
  if (isEssential || minutes === undefined) return true;
  const reserved = later.reduce((sum, part) => sum + (part.isEssential ? (part.minutes ?? 0) : 0), 0);
  return minutes + reserved <= minutesLeft;
}
