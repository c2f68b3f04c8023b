import { KEY_SECRET } from "../objects/names.ts";

/** How the source server is unsealed. */
export interface SourceSeal {
  /**
   * With "shamir", the key shares are in the key Secret. With "people", only key holders have them. With
   * "file", they are only in a file on this machine. "static" and "transit" are auto-unseal.
   */
  readonly kind: "shamir" | "people" | "file" | "static" | "transit";
  /** Number of key shares. With auto-unseal, this is the number of recovery key shares. */
  readonly shares: number;
  readonly threshold: number;
}

/** A single unseal key in a Secret, as most small installations have. */
export const ONE_KEY: SourceSeal = { kind: "shamir", shares: 1, threshold: 1 };

/** Describes the valid values of `--seal`, for error messages. */
export const SEALS =
  "static, transit, shamir:SHARES/THRESHOLD, people:SHARES/THRESHOLD or file:SHARES/THRESHOLD, such as shamir:5/3";

/** The most key shares that the config key `keySecret.unsealKey` accepts. */
const MOST_SHARES = 20;

/** Parses the value of `--seal`. Returns undefined if the text describes no valid seal. */
export function parseSeal(text: string): SourceSeal | undefined {
  if (text === "static" || text === "transit") return { kind: text, shares: 5, threshold: 3 };
  const [, kind, ...counts] = /^(shamir|people|file):(\d{1,2})\/(\d{1,2})$/.exec(text) ?? [];
  if (kind !== "shamir" && kind !== "people" && kind !== "file") return undefined;
  const [shares = 0, threshold = 0] = counts.map(Number);
  // OpenBao does not allow a threshold of 1 with more than one share.
  const possible = shares === 1 ? threshold === 1 : threshold > 1 && threshold <= shares;
  return possible && shares <= MOST_SHARES ? { kind, shares, threshold } : undefined;
}

/**
 * The kinds of postStart hook that unseal the source server. "retry" keeps trying for two minutes, and a
 * follower's name is missing from DNS for that long. "once" waits 5 s and until the server answers, and then
 * tries once. "none" is no hook. All three occur in real installations.
 */
export const HOOKS = ["retry", "once", "none"] as const;
export type Hook = (typeof HOOKS)[number];

/** How a server gets unsealed: its seal, and the postStart hook that submits the keys. */
export interface UnsealSetup {
  /** @default ONE_KEY */
  readonly seal?: SourceSeal;
  /** @default the hook that `hookOf` chooses for the seal */
  readonly hook?: Hook;
}

/**
 * Returns the chosen hook. The default is "once" if the unseal keys are in a Secret, and otherwise "none",
 * because a hook would have no keys.
 */
export function hookOf({ seal = ONE_KEY, hook }: UnsealSetup): Hook {
  return hook ?? (seal.kind === "shamir" ? "once" : "none");
}

/** The seal with which stage harden replaces an unseal key that is stored in a Secret. */
export type Hardening = SourceSeal & { readonly kind: "people" | "static" | "transit" };

/**
 * Parses the value of `--harden`, which names the seal to change to after the migration. Returns undefined if
 * the text is not valid.
 */
export function parseHardening(text: string): Hardening | undefined {
  const seal = /^(?:people|shamir)/.test(text) ? undefined : parseSeal(text.replace(/^shares:/, "people:"));
  return seal === undefined || seal.kind === "shamir" || seal.kind === "file"
    ? undefined
    : { ...seal, kind: seal.kind };
}

/** Formats a seal as a value of `--seal`. */
export function sealText({ kind, shares, threshold }: SourceSeal): string {
  return isAutoUnseal({ kind }) ? kind : `${kind}:${shares}/${threshold}`;
}

/** Returns true for auto-unseal, where a starting server needs no key shares. */
export function isAutoUnseal({ kind }: Pick<SourceSeal, "kind">): boolean {
  return kind === "static" || kind === "transit";
}

/** Returns true if no Secret has the key shares or the program's token. */
export function hasKeysOutside({ kind }: Pick<SourceSeal, "kind">): boolean {
  return kind === "people" || kind === "file";
}

/** Returns the field names in the key Secret, one for each key share. */
export function shareKeys({ kind, shares }: SourceSeal): string[] {
  if (kind !== "shamir") return [];
  if (shares === 1) return [KEY_SECRET.unsealKey];
  return Array.from({ length: shares }, (_, at) => `${KEY_SECRET.unsealKey}-${at + 1}`);
}
