// Finds out when the kubeconfig's credential expires.
import { X509Certificate } from "node:crypto";
import type { RequestOptions } from "node:https";
import { pluginCredential } from "./credentialPlugin";
import { numberAt } from "./fields";
import type { KubeConfig } from "./kubernetesLibrary";

/** A login that expires within this time may end during an outage, which can begin some minutes after the question. */
export const SOON_MINUTES = 30;

/** Returns the minutes for which the credential stays valid, or undefined if it does not show that. Never throws. */
export async function loginMinutes(config: KubeConfig): Promise<number | undefined> {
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
  const times = readers.map(timeOrNaN).filter(Number.isFinite);
  return times.length === 0 ? undefined : Math.max(0, Math.floor((Math.min(...times) - Date.now()) / 60_000));
}

function timeOrNaN(read: () => number): number {
  try {
    return read();
  } catch {
    return NaN;
  }
}
