// The places in which OpenBao itself keeps storage entries. sources/fileStorage/storageFiles.sh has the rule, and the same pattern for files.
import type { Mount } from "../passiveEngines.ts";

const UUID = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";

/** The names directly in core/ and sys/, as alternatives of a pattern. storageFiles.sh has variables with the same values. */
export const OWN_NAMES = {
  CORE_FOLDERS:
    "auth|cluster|hsm|leader|local-auth|local-mounts|login|mounts|namespaces|plugin-catalog|raft|sscGenCounter|status|upgrade|versions|wrapping",
  CORE_ENTRIES:
    "audit|auth|canary[-]keyring|group-policy-application-mode|index-header-hmac-key|initialize-lock|keyring|local-audit|local-auth|local-mounts|lock|master|migration|mounts|poison-pill|recovery-config|recovery-key|recovery-keys-backup|recovery-seal-config|root-key|seal-config|shamir-kek|unseal-keys-backup",
  SYS_FOLDERS:
    "audited-headers-config|config|counters|expire|login-mfa|mfa|password_policy|policy|quotas|token",
  SYS_ENTRIES: "uiconfig|uiconfig_plaintext",
} as const;

const OWN_PLACE = new RegExp(
  [
    "^(?:audit|auth|autopilot|core|logical|namespaces|sys)/$",
    `^(?:audit|auth|logical|namespaces)/${UUID}/`,
    `^core/(?:${OWN_NAMES.CORE_FOLDERS})/`,
    `^sys/(?:${OWN_NAMES.SYS_FOLDERS})/`,
    `^(?:core/(?:${OWN_NAMES.CORE_ENTRIES})|sys/(?:${OWN_NAMES.SYS_ENTRIES})|autopilot/non-voters)(?:\\.temp)?$`,
  ].join("|"),
);

/**
 * Returns a function that tells whether a key, or a folder with a final slash, lies outside OpenBao's own places. Such an
 * entry was written through sys/raw, or is a file of the user's that only looks like one, so it need not open.
 */
export function outsideOwnPlaces(mounts: readonly Mount[]): (path: string) => boolean {
  return (path) => !OWN_PLACE.test(path) && !mounts.some(({ storage }) => path.startsWith(`${storage}/`));
}
