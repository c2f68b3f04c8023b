import { KEY_SECRET } from "../objects/names";

/** What opens the source's servers. */
export interface SourceSeal {
  /** shamir: the key Secret has the shares; people: only people have them; static and transit: auto-unseal. */
  readonly kind: "shamir" | "people" | "static" | "transit";
  /** Key shares; with auto-unseal those of the recovery key. */
  readonly shares: number;
  readonly threshold: number;
}

/** One key that opens everything, as most small platforms have it. */
export const ONE_KEY: SourceSeal = { kind: "shamir", shares: 1, threshold: 1 };

/** As option `--seal` takes them. */
export const SEALS =
  "static, transit, shamir:SHARES/THRESHOLD or people:SHARES/THRESHOLD, such as shamir:5/3";

/** As many as the config key `keySecret.unsealKey` takes. */
const MOST_SHARES = 20;

/** @returns undefined for a text that names no seal which OpenBao can have */
export function sealOf(text: string): SourceSeal | undefined {
  if (text === "static" || text === "transit") return { kind: text, shares: 5, threshold: 3 };
  const [, kind, ...counts] = /^(shamir|people):(\d{1,2})\/(\d{1,2})$/.exec(text) ?? [];
  if (kind !== "shamir" && kind !== "people") return undefined;
  const [shares = 0, threshold = 0] = counts.map(Number);
  // OpenBao makes no several shares of which one is enough.
  const possible = shares === 1 ? threshold === 1 : threshold > 1 && threshold <= shares;
  return possible && shares <= MOST_SHARES ? { kind, shares, threshold } : undefined;
}

/**
 * The postStart hook that unseals: "retry" tries for two minutes, which keeps a follower's name out of DNS as long;
 * "once" waits 5 s and for an answer, and tries once. Platforms have either (facts: Unseal Secret and hook), or "none".
 */
export const HOOKS = ["retry", "once", "none"] as const;
export type Hook = (typeof HOOKS)[number];

/** What opens a server: its seal, and the hook that has the keys. */
export interface Opening {
  /** @default ONE_KEY */
  readonly seal?: SourceSeal;
  /** @default by hookOf */
  readonly hook?: Hook;
}

/** Only a source whose keys are in the cluster can have a hook. */
export function hookOf({ seal = ONE_KEY, hook }: Opening): Hook {
  return hook ?? (seal.kind === "shamir" ? "once" : "none");
}

/** What stage harden puts in the place of a key in a Secret. */
export type Hardening = SourceSeal & { readonly kind: "people" | "static" | "transit" };

/** As option `--harden` takes it. @returns undefined for a text that names none */
export function hardeningOf(text: string): Hardening | undefined {
  const seal = /^(?:people|shamir)/.test(text) ? undefined : sealOf(text.replace(/^shares:/, "people:"));
  return seal === undefined || seal.kind === "shamir" ? undefined : { ...seal, kind: seal.kind };
}

/** As `--seal` names it. */
export function sealText({ kind, shares, threshold }: SourceSeal): string {
  return opensItself({ kind }) ? kind : `${kind}:${shares}/${threshold}`;
}

/** True for auto-unseal: a server that starts needs nobody. */
export function opensItself({ kind }: Pick<SourceSeal, "kind">): boolean {
  return kind === "static" || kind === "transit";
}

/** The keys of the key Secret that hold the shares, one each. */
export function shareKeys({ kind, shares }: SourceSeal): string[] {
  if (kind !== "shamir") return [];
  if (shares === 1) return [KEY_SECRET.unsealKey];
  return Array.from({ length: shares }, (_, at) => `${KEY_SECRET.unsealKey}-${at + 1}`);
}
