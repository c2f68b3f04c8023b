/** One row of the report. A rehearsal has passed when all of its claims hold, except those that are aims. */
export interface Claim {
  readonly claim: string;
  readonly holds: boolean;
  /** What was seen, in words. */
  readonly seen: string;
  /** Present where it speaks of content: one that does not hold is counted as a loss. */
  readonly ofContent?: true;
  /** Present where it is about availability, which a busy machine can spoil. A missed aim is shown, and fails no rehearsal. */
  readonly isAim?: true;
}

/** The claims that decide the verdict. */
export function decisiveClaims(claims: readonly Claim[]): Claim[] {
  return claims.filter(({ isAim }) => isAim !== true);
}

export function resultOf({ holds, isAim }: Claim): "holds" | "aim missed" | "FAILS" {
  return holds ? "holds" : isAim === true ? "aim missed" : "FAILS";
}
