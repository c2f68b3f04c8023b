// The CAs for an API server whose kubeconfig names none. kubectl then trusts the system's CAs, while Node would trust only
// its own list. The locations are those of Go's crypto/x509 (root_linux.go and root_unix.go). On Linux,
// tls.getCACertificates("system") finds fewer: it stops at a damaged certificate, and takes SSL_CERT_DIR for one folder.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import * as tls from "node:tls";

/** Only the first of these that can be read counts. */
const FILES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const FOLDERS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Returns the system's CAs and Node's own, one certificate in each entry, so that a damaged one hides no other. */
export function readTrustedCertificates(env: NodeJS.ProcessEnv = process.env): string[] {
  const files = env["SSL_CERT_FILE"] ? [env["SSL_CERT_FILE"]] : FILES;
  const folders = env["SSL_CERT_DIR"] ? env["SSL_CERT_DIR"].split(":") : FOLDERS;
  const texts = [
    ...files.flatMap(readIfPossible).slice(0, 1),
    ...folders.flatMap(listIfPossible).flatMap(readIfPossible),
    // On macOS, the system's CAs are in the keychain.
    ...(process.platform === "linux" ? [] : tls.getCACertificates("system")),
    ...tls.rootCertificates,
    ...readIfPossible(env["NODE_EXTRA_CA_CERTS"] ?? ""),
  ];
  const certificates = texts.flatMap((text) => text.match(CERTIFICATE) ?? []);
  return [...new Map(certificates.map((one) => [one.replace(/\s/g, ""), one])).values()];
}

function readIfPossible(file: string): string[] {
  try {
    return statSync(file).isFile() ? [readFileSync(file, "latin1")] : [];
  } catch {
    return [];
  }
}

function listIfPossible(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}
