import { ownersOf } from "../../cluster/fieldOwners";
import { textAt, timeOf } from "../../cluster/fields";

/** The Lease that excludes two runs. */
export interface LeaseView {
  readonly holder: string;
  /** By the API server's clock, where it has recorded it: the holder's own may be wrong (hazard F60). */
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

/** True if a run may still be at work under this Lease. @param now milliseconds since 1970 */
export function isHeld({ holder, holderEnded, renewTime, durationSeconds }: LeaseView, now: number): boolean {
  const renewed = timeOf(renewTime);
  return holder !== "" && !holderEnded && (renewed === undefined || now <= renewed + durationSeconds * 1000);
}
