// Finds out when the kubeconfig's credential expires.
import { X509Certificate } from "node:crypto";
import type { RequestOptions } from "node:https";
import { pluginCredential } from "./credentialPlugin.ts";
import { numberAt } from "./fields.ts";
import type { KubeConfig } from "./kubernetesLibrary.ts";

/** A login that expires within this time may end during an outage, which can begin some minutes after the question. */
const SOON_MINUTES = 30;

/** Returns when the credential expires, in milliseconds since 1970, or Infinity if it does not show that. Never throws. */
export async function loginExpiry(config: KubeConfig): Promise<number> {
  const options: RequestOptions = {};
  const announced = await config
    .applyToHTTPSOptions(options)
    .then(() => pluginCredential(config))
    .catch(() => undefined);
  const [, claims = ""] = String(Reflect.get(options.headers ?? {}, "Authorization")).split(".");
  const readers = [
    () => Date.parse(announced?.expirationTimestamp ?? ""),
    () => 1000 * (numberAt(JSON.parse(Buffer.from(claims, "base64url").toString()), "exp") ?? NaN),
    () => Date.parse(new X509Certificate(options.cert as string | Buffer).validTo),
  ];
  return Math.min(...readers.map(timeOrNaN).filter(Number.isFinite));
}

/** Returns a clause that says how soon the login expires, or undefined if it does not expire soon. */
export function describeExpiry(expiry: number): string | undefined {
  const minutes = Math.max(0, Math.floor((expiry - Date.now()) / 60_000));
  return minutes < SOON_MINUTES ? `your Kubernetes login expires within ${minutes + 1} min` : undefined;
}

function timeOrNaN(read: () => number): number {
  try {
    return read();
  } catch {
    return NaN;
  }
}
