// Classifies why a request to an OpenBao server got no usable response, by inspecting the error and its
// causes.
import { KubeError } from "../cluster/kubeClient.ts";
import { textAt } from "../cluster/fields.ts";
import { NoAnswer } from "./openBaoClient.ts";
import { UnexpectedReply } from "./openBaoStatus.ts";
import { LoopbackDenied } from "./podListeners.ts";
import { NoCaCertificate } from "./podTrust.ts";
import { RateLimited } from "./quota/rateLimited.ts";

export type RequestFailure =
  | {
      readonly kind:
        | "timeout"
        | "no-connection"
        | "port-forward-forbidden"
        | "unexpected-reply"
        | "rate-limited"
        | "listener-has-tls"
        | "listener-has-no-tls"
        | "client-certificate-required"
        | "ca-unreadable"
        | "certificate-untrusted"
        | "certificate-expired";
    }
  /** The certificate is signed by the trusted CA, but does not contain the expected host name. */
  | { readonly kind: "certificate-name"; readonly dnsNames: readonly string[] }
  /** No connection was opened, because the listener would close if `peer` connected. */
  | { readonly kind: "loopback-denied"; readonly peer: string };

/** Node's and OpenSSL's error codes. */
const BY_CODE: Readonly<
  Record<string, Exclude<RequestFailure["kind"], "certificate-name" | "loopback-denied">>
> = {
  CERT_HAS_EXPIRED: "certificate-expired",
  CERT_NOT_YET_VALID: "certificate-expired",
  CERT_SIGNATURE_FAILURE: "certificate-untrusted",
  DEPTH_ZERO_SELF_SIGNED_CERT: "certificate-untrusted",
  SELF_SIGNED_CERT_IN_CHAIN: "certificate-untrusted",
  UNABLE_TO_GET_ISSUER_CERT: "certificate-untrusted",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "certificate-untrusted",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "certificate-untrusted",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "listener-has-no-tls",
  ERR_SSL_WRONG_VERSION_NUMBER: "listener-has-no-tls",
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: "client-certificate-required",
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: "client-certificate-required",
};

const MAX_NAMES = 100;

export function classifyFailure(error: unknown): RequestFailure {
  for (let cause = error; cause !== undefined && cause !== null; cause = (cause as Error).cause) {
    const requestFailure = classifySingleError(cause);
    if (requestFailure !== undefined) return requestFailure;
  }
  return { kind: "no-connection" };
}

/** True if the same request may succeed a moment later. */
export function isTransientFailure({ kind }: RequestFailure): boolean {
  return kind === "timeout" || kind === "no-connection";
}

function classifySingleError(error: unknown): RequestFailure | undefined {
  if (error instanceof NoAnswer) return { kind: "timeout" };
  if (error instanceof LoopbackDenied) return { kind: "loopback-denied", peer: error.peer };
  if (error instanceof RateLimited) return { kind: "rate-limited" };
  // Go answers plain HTTP on a TLS port with status 400.
  if (error instanceof UnexpectedReply)
    return { kind: error.status === 400 ? "listener-has-tls" : "unexpected-reply" };
  // A KubeError can only concern the Secret with the CA, because the other reads for a connection throw
  // plain errors.
  if (error instanceof NoCaCertificate || (error instanceof KubeError && [403, 404].includes(error.status)))
    return { kind: "ca-unreadable" };
  const { code = "", message = "", cert } = error as { code?: string; message?: string; cert?: unknown };
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return { kind: "certificate-name", dnsNames: dnsNames(textAt(cert, "subjectaltname") ?? "") };
  // The WebSocket library reports the refusal of a port-forward only in its message.
  if (message.endsWith("server response: 403")) return { kind: "port-forward-forbidden" };
  const kind = Object.hasOwn(BY_CODE, code) ? BY_CODE[code] : undefined;
  return kind && { kind };
}

/**
 * Extracts the DNS names from a certificate's subjectAltName. Names with unusual characters, which Node puts
 * in quotes, are skipped.
 */
function dnsNames(subjectAltName: string): string[] {
  return subjectAltName
    .split(", ")
    .flatMap((entry) => /^DNS:((?:\*\.)?[-a-z0-9.]{1,253})$/i.exec(entry)?.[1]?.toLowerCase() ?? [])
    .slice(0, MAX_NAMES);
}
