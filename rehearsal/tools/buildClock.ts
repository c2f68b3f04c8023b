import type { ToolPart } from "./toolList.ts";

/**
 * Estimates the remaining build time from each tool's known build time on two cores and from this machine's
 * speed so far.
 */
export class BuildClock {
  private expected = 0;
  private took = 0;
  private readonly parts: readonly ToolPart[];

  constructor(parts: readonly ToolPart[]) {
    this.parts = parts;
  }

  /** Records how many seconds the build of a tool took. */
  recordBuild(part: ToolPart, seconds: number): void {
    this.expected += part.buildSeconds ?? 0;
    this.took += seconds;
  }

  /**
   * Returns the estimated remaining time as text, such as "about 5 min left".
   * @param part the tool that is being built
   * @param seconds the time since its build started
   */
  describeTimeLeft(part: ToolPart, seconds = 0): string {
    const due = this.parts.slice(this.parts.indexOf(part));
    const speed = this.expected < 60 ? 1 : this.took / this.expected;
    const sum = due.reduce((total, one) => total + (one.buildSeconds ?? 0), 0) * speed;
    const minutes = Math.ceil((sum - seconds) / 60);
    return minutes > 1 ? `about ${minutes} min left` : "about a minute left";
  }
}
