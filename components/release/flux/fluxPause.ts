import { isDeepStrictEqual } from "node:util";
import { record } from "../../openbao/openBaoStatus.ts";
import { UPGRADE_ANNOTATION, type HelmRelease } from "./helmRelease.ts";

/**
 * The `spec.upgrade` settings during the pause. Flux must not wait for pods, roll back or uninstall while the
 * server is deliberately down (hazards I8, F54).
 */
const UPGRADE_WHILE_PAUSED = {
  disableWait: true,
  remediation: { retries: 0, remediateLastFailure: false },
};

export const PAUSED_SPEC = { suspend: true, upgrade: UPGRADE_WHILE_PAUSED };

/** The remedy for when an admission policy enforces Flux's remediation, and its name is not known. */
export const EXEMPT_RELEASE =
  "Until stage land has ended, exempt the HelmRelease from each policy that sets spec.upgrade.remediation, and from each " +
  "that requires it (in Kyverno: exclude in the rule, or a PolicyException). A policy of the first kind hides one of the second.";

/**
 * Returns the annotation that makes Flux reconcile an object now. Any new value triggers a reconciliation.
 */
export function requestNow(): Record<string, string> {
  return { "reconcile.fluxcd.io/requestedAt": new Date().toISOString() };
}

/**
 * Returns the annotations that make Flux reconcile now and run a Helm upgrade even if no value has changed.
 */
export function forceNow(): Record<string, string> {
  const request = requestNow();
  return { ...request, "reconcile.fluxcd.io/forceAt": Object.values(request)[0]! };
}

/**
 * Returns true once helm-controller has observed that the HelmRelease is suspended, which means that it is
 * not working on it. The controller runs one reconciliation per object at a time, and writes the generation
 * that it started with when it finishes. The conditions are ignored, because a suspended object keeps those
 * of its last reconciliation, which may say Reconciling forever. If the controller is not running, this stays
 * false, so the problem is noticed before the server is stopped.
 */
export function isIdle({ metadata, spec, status }: HelmRelease): boolean {
  return spec?.suspend === true && (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
}

/**
 * Describes the problem if Flux's remediation is still enabled after the pause has patched the HelmRelease.
 * Returns undefined if it is disabled. An admission webhook may have overridden the values in the patch.
 */
export function remediationLeftOn(release: HelmRelease): string | undefined {
  const { retries = 0, remediateLastFailure = false } = record(record(release.spec?.upgrade)["remediation"]);
  if (retries === 0 && remediateLastFailure === false) return undefined;
  return (
    `Flux's remediation cannot be switched off: spec.upgrade.remediation of the HelmRelease stays ` +
    `${JSON.stringify({ retries, remediateLastFailure })}, probably because an admission webhook such as Kyverno sets it. ` +
    `If the upgrade failed, Flux would undo it and start a server on the other storage`
  );
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns `spec.upgrade` without the changes of the pause. Each field that still has the value that the pause
 * wrote is replaced by its original from the annotation.
 */
export function upgradeWithoutPause({ metadata, spec }: HelmRelease): Fields | null {
  const recorded = metadata?.annotations?.[UPGRADE_ANNOTATION];
  const now = spec?.upgrade ?? null;
  if (recorded === undefined || now === null) return now;
  const original = JSON.parse(recorded) as Fields | null;
  const before = record(original);
  const { remediation: off, ...more } = UPGRADE_WHILE_PAUSED;
  const remediation = withoutPauseFields(record(now["remediation"]), off, record(before["remediation"]));
  const { remediation: _paused, ...own } = withoutPauseFields(now, more, before);
  const isOwn = before["remediation"] !== undefined || Object.keys(remediation).length > 0;
  const upgrade = { ...own, ...(isOwn && { remediation }) };
  return original === null && Object.keys(upgrade).length === 0 ? null : upgrade;
}

function withoutPauseFields(now: Fields, paused: Fields, before: Fields): Fields {
  const ours = Object.keys(paused).filter((key) => isDeepStrictEqual(now[key], paused[key]));
  const theirs = Object.entries(now).filter(([key]) => !ours.includes(key));
  const again = ours.filter((key) => key in before).map((key) => [key, before[key]] as const);
  return Object.fromEntries([...theirs, ...again]);
}

/**
 * Returns true if nobody has changed `spec.upgrade` during the pause: each field has either the value that
 * the pause wrote or its original value from the annotation. Additional fields in `remediation` are ignored,
 * because the API server may add defaults there.
 */
export function isAsPaused(release: HelmRelease): boolean {
  const original = release.metadata?.annotations?.[UPGRADE_ANNOTATION];
  if (original === undefined) return false;
  const [before, own] = [record(JSON.parse(original)), record(upgradeWithoutPause(release))];
  const [then, live] = [record(before["remediation"]), record(own["remediation"])];
  return (
    isDeepStrictEqual({ ...own, remediation: null }, { ...before, remediation: null }) &&
    Object.keys({ ...then, ...UPGRADE_WHILE_PAUSED.remediation }).every((key) =>
      isDeepStrictEqual(live[key], then[key]),
    )
  );
}

/**
 * Returns a merge patch that restores the original `spec.upgrade`, and removes the keys that only the pause
 * added.
 */
export function restoreUpgradePatch(
  original: Record<string, unknown> | null,
): Record<string, unknown> | null {
  if (original === null) return null;
  const remediation = original["remediation"] as Record<string, unknown> | undefined;
  return {
    ...original,
    disableWait: original["disableWait"] ?? null,
    remediation:
      remediation === undefined
        ? null
        : {
            ...remediation,
            retries: remediation["retries"] ?? null,
            remediateLastFailure: remediation["remediateLastFailure"] ?? null,
          },
  };
}
