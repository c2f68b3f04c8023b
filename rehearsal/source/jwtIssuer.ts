import { generateKeyPairSync, sign } from "node:crypto";
import { numberAt } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { placeScript } from "../cluster/placeProgram.ts";
import { LOAD_NAMESPACE, scriptSpec } from "../objects/clientObjects.ts";
import { NODE_IMAGE } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { secret, type TextSecret } from "./sourceSecrets.ts";
import { newCertificate } from "./sourceTls.ts";

/**
 * A JWT issuer that the source server trusts. Its private key is discarded after it has signed a single JWT.
 */
export interface Issuer {
  readonly url: string;
  /** The documents that OpenBao fetches from the issuer, keyed by URL path. */
  readonly documents: Readonly<Record<string, string>>;
  readonly audience: string;
  readonly jwt: string;
}

const NAME = "issuer";
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${LOAD_NAMESPACE}/deployments`;
const HOST = `${NAME}.${LOAD_NAMESPACE}.svc`;
/**
 * The issuer uses the API server's port number, because the NetworkPolicies of the sample GitOps repository
 * already allow OpenBao to connect to that port.
 */
const PORT = 6443;
/** The destinations for an audit device of type socket (`address`) or http (`uri`). */
export const AUDIT_SINK = { address: `${HOST}:443`, uri: `https://${HOST}/audit` };
/**
 * The Secret with the issuer's CA. The source server's Helm values mount it and point SSL_CERT_FILE at its
 * file.
 */
const CA_SECRET = "company-ca";
const VALID_SECONDS = 365 * 24 * 3600;

/** Creates an issuer with a new signing key. The caller must serve the issuer's documents at `url`. */
export function newIssuer(url: string): Issuer {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const head = { alg: "ES256", kid: "rehearsal" };
  const audience = "openbao";
  const iat = Math.floor(Date.now() / 1000);
  const claims = { iss: url, sub: "pipeline", aud: audience, iat, exp: iat + VALID_SECONDS };
  const signed = [head, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = sign("sha256", Buffer.from(signed), { key: privateKey, dsaEncoding: "ieee-p1363" });
  const documents = {
    ".well-known/openid-configuration": JSON.stringify({ issuer: url, jwks_uri: `${url}/keys` }),
    keys: JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), ...head }] }),
  };
  return { url, documents, audience, jwt: `${signed}.${signature.toString("base64url")}` };
}

/**
 * Starts a JWT issuer in the client namespace, with a certificate from a new CA. As with a company's private
 * CA, only a pod that has the OpenBao server's environment variables and mounts trusts the certificate.
 * @returns the issuer, and a Secret with the CA certificate for the source server's namespace
 */
export async function startIssuer(kube: KubeClient): Promise<{ issuer: Issuer; ca: TextSecret }> {
  const issuer = newIssuer(`https://${HOST}`);
  const certificate = await newCertificate(NAME, [`DNS:${HOST}`]);
  await placeScript(kube, "source/issuer", NAME);
  for (const [collection, object] of objects(issuer, certificate)) await kube.create(collection, object);
  return { issuer, ca: secret(SOURCE_NAMESPACE, CA_SECRET, { "ca.crt": certificate["ca.crt"] }) };
}

/**
 * Waits until the issuer's pod is ready, which may include pulling its image. The issuer must run before
 * OpenBao is initialised, because OpenBao tests its audit devices then.
 */
export async function issuerRuns(kube: KubeClient): Promise<void> {
  const runs = (seen: unknown) => numberAt(seen, "status", "readyReplicas") === 1;
  const what = `Deployment ${NAME} in ${LOAD_NAMESPACE} to run (can the nodes pull the image ${NODE_IMAGE}?)`;
  await kube.waitFor(DEPLOYMENTS, NAME, runs, { what, timeoutSeconds: 300 });
}

function objects(
  { documents }: Issuer,
  certificate: Record<string, string>,
): [collection: string, object: KubeObject & { data?: object; spec?: object }][] {
  const core = `/api/v1/namespaces/${LOAD_NAMESPACE}`;
  const metadata = { name: NAME };
  const labels = { app: NAME };
  const data = { "documents.json": JSON.stringify(documents) };
  const volumes = [
    { name: "documents", configMap: { name: NAME } },
    { name: "tls", secret: { secretName: NAME, defaultMode: 0o440 } },
  ];
  const pod = scriptSpec({ name: NAME, args: [String(PORT)], volumes });
  const template = { metadata: { labels }, spec: { ...pod, automountServiceAccountToken: false } };
  const ports = [{ port: 443, targetPort: PORT }];
  return [
    [`${core}/secrets`, secret(LOAD_NAMESPACE, NAME, certificate)],
    [`${core}/configmaps`, { apiVersion: "v1", kind: "ConfigMap", metadata, data }],
    [`${core}/services`, { apiVersion: "v1", kind: "Service", metadata, spec: { selector: labels, ports } }],
    [
      DEPLOYMENTS,
      {
        apiVersion: "apps/v1",
        kind: "Deployment",
        metadata,
        spec: { selector: { matchLabels: labels }, template },
      },
    ],
  ];
}
