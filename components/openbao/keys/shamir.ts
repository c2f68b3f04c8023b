import { amount } from "../../text/text.ts";

/**
 * Multiplies in GF(256), using OpenBao's polynomial x^8 + x^4 + x^3 + x + 1 (OpenBao's sdk/helper/shamir).
 */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let bit = 0; bit < 8; bit++) {
    if ((b >> bit) & 1) product ^= a;
    a = (a << 1) ^ (a & 0x80 ? 0x11b : 0);
  }
  return product;
}

/** a^254 is the inverse of a in GF(256). */
function inverse(a: number): number {
  let result = 1;
  for (let n = 0; n < 254; n++) result = multiply(result, a);
  return result;
}

/**
 * Combines key shares as `bao operator unseal` does. Each share has as many bytes as the key, followed by one
 * byte for its x coordinate.
 * @throws Error for fewer than two shares, shares of unequal length, or the same share twice
 */
export function combineShares(shares: readonly Buffer[]): Buffer {
  const length = shares[0]?.length ?? 0;
  if (shares.length < 2)
    throw new Error(`${amount(shares.length, "key share")}, expected at least 2 to combine`);
  if (length < 2 || shares.some((share) => share.length !== length)) {
    throw new Error("the key shares differ in length, so they do not belong to the same key");
  }
  const xCoordinates = shares.map((share) => share[length - 1]!);
  if (new Set(xCoordinates).size !== xCoordinates.length) throw new Error("a key share was given twice");
  // Compute the weights for Lagrange interpolation at x = 0. In GF(256) subtraction is XOR, so 0 - x equals
  // x.
  const weights = xCoordinates.map((own, i) =>
    xCoordinates.reduce(
      (weight, other, j) => (i === j ? weight : multiply(weight, multiply(other, inverse(other ^ own)))),
      1,
    ),
  );
  const key = Buffer.alloc(length - 1);
  for (let at = 0; at < key.length; at++) {
    key[at] = shares.reduce((sum, share, i) => sum ^ multiply(share[at]!, weights[i]!), 0);
  }
  return key;
}

/**
 * Decodes a key or key share as printed by `bao operator init`. Like OpenBao's API, it tries hex first and
 * then base64.
 */
export function keyBytes(text: string): Buffer | undefined {
  if (/^(?:[0-9a-fA-F]{2})+$/.test(text)) return Buffer.from(text, "hex");
  const base64 = text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text);
  return base64 ? Buffer.from(text, "base64") : undefined;
}
