import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseDocument, YAMLSeq } from "yaml";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { makeServerPki } from "../cluster/pki.ts";
import type { SourceNames } from "../objects/names.ts";
import { TLS_SECRET, TLS_FOLDER, TLS_CA_FILE } from "../cluster/servers.ts";

const MOST_REPLICAS = 7;

/**
 * Lists the names that Raft peers, clients and the postStart hook use to reach the server, for its
 * certificate.
 */
function serverNames(release: string, namespace: string, replicas: number): string[] {
  const nodes = Array.from({ length: replicas }, (_, ordinal) => `${release}-${ordinal}.${release}-internal`);
  const services = [
    release,
    `${release}-active`,
    `${release}-standby`,
    `${release}-internal`,
    `${release}-ui`,
  ].flatMap((one) => [
    one,
    `${one}.${namespace}`,
    `${one}.${namespace}.svc`,
    `${one}.${namespace}.svc.cluster.local`,
  ]);
  const advertised = `*.${release}-internal.${namespace}.svc`;
  return [...[...nodes, advertised, ...services, "localhost"].map((name) => `DNS:${name}`), "IP:127.0.0.1"];
}

/** A certificate, its private key and its CA, under the key names of a TLS Secret. */
export type Certificate = Readonly<Record<"ca.crt" | "tls.crt" | "tls.key", string>>;

/** Creates the server's certificate and returns it as the Secret that the pods mount. */
export async function tlsSecret(
  namespace: string,
  { statefulSet }: SourceNames,
): Promise<KubeObject & { stringData: Certificate }> {
  const stringData = await newCertificate("openbao", serverNames(statefulSet, namespace, MOST_REPLICAS));
  return { apiVersion: "v1", kind: "Secret", metadata: { name: TLS_SECRET, namespace }, stringData };
}

/**
 * Creates a certificate signed by a new CA. The CA's private key is discarded.
 * @param names the subject alternative names, as "DNS:NAME" or "IP:ADDRESS"
 */
export async function newCertificate(commonName: string, names: readonly string[]): Promise<Certificate> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "openbao-tls-"));
  await makeServerPki(folder.path, { commonName, names });
  const read = (name: string): string => readFileSync(join(folder.path, name), "utf8");
  return { "ca.crt": read("ca.crt"), "tls.crt": read("server.crt"), "tls.key": read("server.key") };
}

/**
 * Enables TLS on the listener in the Helm values in the text of the HelmRelease file, as a user would who has followed
 * the remedy of the check leader-address.
 */
export function withTls(text: string, { statefulSet }: SourceNames, namespace: string): string {
  const document = parseDocument(text);
  const values = ["spec", "values"];
  const server = [...values, "server"];
  const config = String(document.getIn([...server, "standalone", "config"]));
  const files = `tls_cert_file = "${TLS_FOLDER}/tls.crt"\n  tls_key_file  = "${TLS_FOLDER}/tls.key"`;
  const secured = config.replace(/tls_disable += 1/, files);
  if (secured === config) throw new Error("the platform's listener has no tls_disable = 1: this is a bug");
  document.setIn([...server, "standalone", "config"], secured);
  document.setIn([...values, "global"], { tlsDisable: false });
  document.setIn([...server, "extraEnvironmentVars", "BAO_CACERT"], TLS_CA_FILE);
  const apiAddr = `https://$(BAO_K8S_POD_NAME).${statefulSet}-internal.${namespace}.svc:8200`;
  document.setIn([...server, "ha", "apiAddr"], apiAddr);
  const add = (list: string, item: object): void =>
    (document.getIn([...server, list]) as YAMLSeq).add(document.createNode(item));
  add("volumes", { name: "tls", secret: { secretName: TLS_SECRET } });
  add("volumeMounts", { name: "tls", mountPath: TLS_FOLDER, readOnly: true });
  return document.toString({ lineWidth: 0 });
}
