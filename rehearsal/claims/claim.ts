/** One row of the report. A rehearsal has passed when all of its claims hold. */
export interface Claim {
  readonly claim: string;
  readonly holds: boolean;
  /** What was seen, in words. */
  readonly seen: string;
  /** Present where it speaks of content: one that does not hold is counted as a loss. */
  readonly ofContent?: true;
}
