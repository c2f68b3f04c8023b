import { ownersOf } from "../../../cluster/fieldOwners.ts";
import { textAt, timeOf } from "../../../cluster/fields.ts";

/** The state of the Lease that prevents two runs from working at the same time. */
export interface LeaseView {
  readonly holder: string;
  /**
   * The time of the last renewal. The API server's record of that time is preferred, because the holder's
   * clock may be wrong (F60).
   */
  readonly renewTime: string;
  readonly durationSeconds: number;
  /** True when the holder is a process of this machine that has ended. */
  readonly holderEnded: boolean;
}

export function leaseView(object: unknown, isDead: (holder: string) => boolean): LeaseView {
  const holder = textAt(object, "spec", "holderIdentity") ?? "";
  const seconds = (object as { spec?: { leaseDurationSeconds?: unknown } }).spec?.leaseDurationSeconds;
  return {
    holder,
    renewTime:
      ownersOf(object, ["spec", "renewTime"])[0]?.time || (textAt(object, "spec", "renewTime") ?? ""),
    durationSeconds: typeof seconds === "number" && Number.isFinite(seconds) ? seconds : 30,
    holderEnded: holder !== "" && isDead(holder),
  };
}

/**
 * Returns true if the run that holds the Lease may still be in progress.
 * @param now the current time in milliseconds since 1970
 */
export function isHeld({ holder, holderEnded, renewTime, durationSeconds }: LeaseView, now: number): boolean {
  const renewed = timeOf(renewTime);
  return holder !== "" && !holderEnded && (renewed === undefined || now <= renewed + durationSeconds * 1000);
}
