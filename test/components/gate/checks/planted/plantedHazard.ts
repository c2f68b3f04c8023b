import type { GateFixture } from "../../../../support/fixtures/gateFixture";

/** One hazard, put into a healthy world: the named check, and only a change to the world, tells it from the others. */
export interface PlantedHazard {
  readonly check: string;
  readonly title: string;
  readonly fixture?: () => GateFixture;
  plant(fixture: GateFixture): unknown;
  /** Config beside the stage. @default none */
  readonly config?: Record<string, unknown>;
  /** Words that the finding must hold. */
  readonly found: RegExp;
  /** Words that the printed remedy must contain. @default any */
  readonly remedy?: RegExp;
  /** Every other check that sees the same hazard from its side: it goes through only without them too. @default none */
  readonly beside?: readonly string[] | "all";
}
