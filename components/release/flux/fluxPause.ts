import { isDeepStrictEqual } from "node:util";
import { record } from "../../openbao/openBaoStatus";
import { UPGRADE_ANNOTATION, type HelmRelease } from "../helmRelease";

/** Flux must not wait, roll back or uninstall while the server is down on purpose (hazards I8, F54). */
const UPGRADE_WHILE_PAUSED = {
  disableWait: true,
  remediation: { retries: 0, remediateLastFailure: false },
};

export const PAUSED_SPEC = { suspend: true, upgrade: UPGRADE_WHILE_PAUSED };

/**
 * The way out where a policy demands remediation. The label of another policy may bring the HelmRelease under this one.
 */
export const EXEMPT_RELEASE =
  "Until stage land has ended, exempt the HelmRelease from each policy that sets or requires spec.upgrade.remediation " +
  "(in Kyverno: exclude in the rule, or a PolicyException).";

/** Flux's "reconcile now": any new value. */
export function requestNow(): Record<string, string> {
  return { "reconcile.fluxcd.io/requestedAt": new Date().toISOString() };
}

/** The same with a Helm upgrade also where no value has changed. */
export function forceNow(): Record<string, string> {
  const asked = requestNow();
  return { ...asked, "reconcile.fluxcd.io/forceAt": Object.values(asked)[0]! };
}

/**
 * True when helm-controller has seen that the HelmRelease is suspended, and so does nothing with it: it works on an object
 * once at a time, and a run writes the generation that it began with, at its end. Its conditions do not count: a suspended
 * object keeps those of its last run, which may say Reconciling for ever. A controller that does not run sees nothing: it
 * would be missed only when the stopped server waits for it.
 */
export function isIdle({ metadata, spec, status }: HelmRelease): boolean {
  return spec?.suspend === true && (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
}

/**
 * What is wrong where Flux's remediation is on in a HelmRelease that the pause has written; undefined when it is off. An
 * admission webhook may have put its own values in place of ours, in the same write.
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

/** `spec.upgrade` as its user has it: where it says what the pause wrote, the original that the annotation keeps counts. */
export function ownUpgrade({ metadata, spec }: HelmRelease): Fields | null {
  const kept = metadata?.annotations?.[UPGRADE_ANNOTATION];
  const now = spec?.upgrade ?? null;
  if (kept === undefined || now === null) return now;
  const original = JSON.parse(kept) as Fields | null;
  const before = record(original);
  const { remediation: off, ...more } = UPGRADE_WHILE_PAUSED;
  const remediation = unpaused(record(now["remediation"]), off, record(before["remediation"]));
  const { remediation: _paused, ...own } = unpaused(now, more, before);
  const isOwn = before["remediation"] !== undefined || Object.keys(remediation).length > 0;
  const upgrade = { ...own, ...(isOwn && { remediation }) };
  return original === null && Object.keys(upgrade).length === 0 ? null : upgrade;
}

function unpaused(now: Fields, paused: Fields, before: Fields): Fields {
  const ours = Object.keys(paused).filter((key) => isDeepStrictEqual(now[key], paused[key]));
  const theirs = Object.entries(now).filter(([key]) => !ours.includes(key));
  const again = ours.filter((key) => key in before).map((key) => [key, before[key]] as const);
  return Object.fromEntries([...theirs, ...again]);
}

/**
 * True when `spec.upgrade` is what the pause made of the original that the annotation keeps, or says of a field what the
 * original does. Further fields of `remediation` do not count: the API server may fill in defaults there.
 */
export function isAsPaused(release: HelmRelease): boolean {
  const original = release.metadata?.annotations?.[UPGRADE_ANNOTATION];
  if (original === undefined) return false;
  const [before, own] = [record(JSON.parse(original)), record(ownUpgrade(release))];
  const [then, live] = [record(before["remediation"]), record(own["remediation"])];
  return (
    isDeepStrictEqual({ ...own, remediation: null }, { ...before, remediation: null }) &&
    Object.keys({ ...then, ...UPGRADE_WHILE_PAUSED.remediation }).every((key) =>
      isDeepStrictEqual(live[key], then[key]),
    )
  );
}

/** Merge patch that makes `spec.upgrade` what it was: keys of ours that it lacked are removed. */
export function restored(original: Record<string, unknown> | null): Record<string, unknown> | null {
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
