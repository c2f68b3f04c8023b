import type { GateFixture } from "../../../../support/fixtures/gateFixture.ts";

/**
 * One hazard that a test adds to a healthy cluster, and the check that must find it.
 * The title completes the sentence "the gate uses the check X to find ...".
 */
export interface PlantedHazard {
  readonly check: string;
  readonly title: string;
  readonly fixture?: () => GateFixture;
  plant(fixture: GateFixture): unknown;
  /** Config keys besides the stage. @default none */
  readonly config?: Record<string, unknown>;
  /** Words that the finding must contain. */
  /** True if this finding of a blocking check does not stop the run. */
  readonly isOnlyWarning?: boolean;
  readonly found: RegExp;
  /** Words that the printed remedy must contain. @default any */
  readonly remedy?: RegExp;
  /** All other checks that also report this hazard. @default none */
  readonly beside?: readonly string[] | "all";
}
