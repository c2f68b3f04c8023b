// Decides whether stage verify may refresh an ExternalSecret that the user has not chosen. Such a refresh must only do
// early what the operator does periodically anyway, and must not create a credential.
import { at, booleanAt, listAt, nameOf, textAt, timeOf } from "../../cluster/fields.ts";
import { namespaceOf } from "./listVisible.ts";
import { parseGoDurationMs } from "../../text/goDuration.ts";

/** A SecretStore or ClusterSecretStore with the provider `vault` or `openBao`, which have these fields in common. */
export interface Store {
  /** namespace/name, with an empty namespace for a ClusterSecretStore. */
  readonly id: string;
  readonly server: string;
  readonly mount: string;
  readonly isKvV1: boolean;
}

/**
 * A store for KV version 1 sends its path unchanged, so it can read from any secrets engine. Only a token could show the
 * mount's type. These are the endpoints at which the engines and their common plugins issue a credential for a read.
 */
const ISSUING_PATH =
  /\/(?:creds?|credentials|sts|code|token|key|user_token)\/[^/]|\/(?:roleset|static-account|impersonated-account)\/|github[^/]*\/token$/;
/** The template functions whose result differs at each refresh. */
const GENERATING_FUNCTION =
  /(?<![\w.$"-])(?:(?:rand|gen)[A-Z]\w*|uuidv4|shuffle|bcrypt|htpasswd|encryptAES|now|\w*emToPkcs12\w*)\b/;
/** How late a refresh may be, because of the operator's queue or this machine's clock. */
const LATE_MS = 3_600_000;

/** Returns undefined for a store that has another provider, or that the operator has found broken. */
export function storeOf(object: unknown): Store | undefined {
  const provider = at(object, "spec", "provider", "vault") ?? at(object, "spec", "provider", "openBao");
  if (provider === undefined || textAt(readyCondition(object), "status") === "False") return undefined;
  return {
    id: `${namespaceOf(object)}/${nameOf(object)}`,
    server: textAt(provider, "server") ?? "",
    mount: textAt(provider, "path") ?? "",
    isKvV1: textAt(provider, "version") === "v1",
  };
}

/**
 * Returns the stores that a refresh would test. The list is empty if the refresh is not safe, or would also depend on
 * a store that is not among `stores`.
 */
export function safelyTestedStores(secret: unknown, stores: ReadonlyMap<string, Store>): Store[] {
  if (!isSynced(secret) || !refreshesPeriodically(secret) || mayGenerateInTemplate(secret)) return [];
  // A ClusterExternalSecret removes the annotation that requests a refresh, so the step could miss the refresh.
  if (
    listAt(secret, "metadata", "ownerReferences").some(
      (one) => textAt(one, "kind") === "ClusterExternalSecret",
    )
  )
    return [];
  const used = [...listAt(secret, "spec", "data"), ...listAt(secret, "spec", "dataFrom")].map((item) => {
    const ref = at(item, "sourceRef", "storeRef") ?? at(secret, "spec", "secretStoreRef");
    const namespace = textAt(ref, "kind") === "ClusterSecretStore" ? "" : namespaceOf(secret);
    const store = stores.get(`${namespace}/${textAt(ref, "name") ?? ""}`);
    return store === undefined || generatesCredential(item, store) ? undefined : store;
  });
  return used.every((store) => store !== undefined) ? used : [];
}

function readyCondition(object: unknown): unknown {
  return listAt(object, "status", "conditions").find((one) => textAt(one, "type") === "Ready");
}

/** The operator also reports Ready if it has found nothing to read, or no Secret to merge into. */
function isSynced(secret: unknown): boolean {
  const ready = readyCondition(secret);
  return (
    textAt(ready, "status") === "True" &&
    !/Deleted|Missing/.test(textAt(ready, "reason") ?? "") &&
    at(secret, "metadata", "deletionTimestamp") === undefined
  );
}

/**
 * With the policy OnChange or with sync windows, a forced refresh would work, but would roll out a new value at a time
 * that the owner has ruled out. An overdue refresh shows that no operator handles the ExternalSecret any more.
 */
function refreshesPeriodically(secret: unknown): boolean {
  const spec = at(secret, "spec");
  const intervalMs = parseGoDurationMs(textAt(spec, "refreshInterval") ?? "1h") ?? 0;
  const refreshedAt = timeOf(textAt(secret, "status", "refreshTime"));
  const isOverdue = refreshedAt !== undefined && Date.now() > refreshedAt + intervalMs + LATE_MS;
  return (
    (textAt(spec, "refreshPolicy") ?? "Periodic") === "Periodic" &&
    intervalMs > 0 &&
    !isOverdue &&
    at(spec, "syncWindows") === undefined &&
    booleanAt(spec, "target", "immutable") !== true
  );
}

function generatesCredential(item: unknown, { isKvV1, mount }: Store): boolean {
  const key =
    textAt(item, "remoteRef", "key") ??
    textAt(item, "extract", "key") ??
    `${textAt(item, "find", "path") ?? ""}/*`;
  return (
    at(item, "sourceRef", "generatorRef") !== undefined || (isKvV1 && ISSUING_PATH.test(`${mount}/${key}`))
  );
}

/** A template in a ConfigMap or a Secret is not read, so it may generate anything. */
function mayGenerateInTemplate(secret: unknown): boolean {
  const template = at(secret, "spec", "target", "template") ?? {};
  const actions = JSON.stringify(template)
    .replace(/\\[nt]/g, " ")
    .split("{{")
    .slice(1);
  return (
    actions.some((action) => GENERATING_FUNCTION.test(action.split("}}")[0] ?? "")) ||
    listAt(template, "templateFrom").some((one) => at(one, "literal") === undefined)
  );
}
