// Chooses the ExternalSecrets that `init` puts into the config, for stage verify to refresh.
import { dryRun } from "../../cluster/dryRun.ts";
import { nameOf, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { samplePermissions } from "../../gate/permissions/optionalPermissions.ts";
import { isAllowed } from "../../gate/read/cluster/readAccess.ts";
import { observe } from "../../gate/read/observed.ts";
import type { FoundServer } from "../../gate/read/server/findServers.ts";
import { API_VERSIONS, refreshPatch } from "../../steps/verify/externalSecrets.ts";
import { listVisible, namespaceOf, visiblePages } from "./listVisible.ts";
import { safelyTestedStores, storeOf, type Store } from "./safeRefresh.ts";
import { readAddressTest } from "./serverAddresses.ts";

const MAX_SAMPLES = 3;
const SEARCH_MS = 10_000;
/** After this many refused dry runs, an admission policy is taken to refuse them all. */
const MAX_REFUSALS = 10;
const OPERATOR_PODS = { labelSelector: "app.kubernetes.io/name=external-secrets" };

type Samples = MigrationConfig["externalSecrets"];

/**
 * Returns up to three ExternalSecrets that read from this server, and that the user may safely refresh. It never throws:
 * after an error or ten seconds, it returns those that it has found.
 * @param keySecret the name of the Secret with the unseal key, which nothing may rewrite during the migration
 */
export async function findExternalSecrets(
  kube: KubeReader,
  server: FoundServer,
  keySecret?: string,
): Promise<Samples> {
  const samples: Samples = [];
  const permitted = new Map<string, boolean>();
  let refusals = 0;
  let hasEnded = false;
  await observe("the ExternalSecrets", SEARCH_MS, async () => {
    for await (const object of candidates(kube, server)) {
      if (hasEnded) return;
      const [namespace, name] = [namespaceOf(object), nameOf(object)];
      if (namespace === server.namespace && (textAt(object, "spec", "target", "name") ?? name) === keySecret)
        continue;
      if (!permitted.has(namespace)) permitted.set(namespace, await passesGate(kube, namespace));
      if (!permitted.get(namespace)) continue;
      const { answer } = await dryRun(kube, namespace, { object, patch: refreshPatch() });
      if (answer === "admitted") samples.push({ namespace, name });
      else refusals++;
      if (samples.length === MAX_SAMPLES || refusals === MAX_REFUSALS) return;
    }
  });
  hasEnded = true;
  return [...samples];
}

/** Returns true if the user has the permissions that the gate requires for an ExternalSecret in this namespace. */
async function passesGate(kube: KubeReader, namespace: string): Promise<boolean> {
  const answers = await Promise.all(
    samplePermissions(namespace).map((one) => isAllowed(kube, one, namespace)),
  );
  return answers.every(Boolean);
}

/** Yields the ExternalSecrets that are safe to refresh. It reads the next page only if the caller needs more. */
async function* candidates(kube: KubeReader, server: FoundServer): AsyncGenerator<KubeObject> {
  for (const version of API_VERSIONS) {
    const api = `/apis/external-secrets.io/${version}`;
    const lists = await Promise.all(
      ["secretstores", "clustersecretstores"].map((resource) =>
        listVisible(kube, api, resource, server.namespace),
      ),
    );
    const stores = lists.flat().flatMap((one) => storeOf(one) ?? []);
    if (stores.length === 0) continue;
    const operators = await listVisible(kube, "/api/v1", "pods", server.namespace, OPERATOR_PODS);
    const leadsHere = await readAddressTest(kube, server, operators.map(namespaceOf));
    const own = new Map(stores.filter((one) => leadsHere(one.server)).map((one) => [one.id, one]));
    if (own.size > 0)
      for await (const page of visiblePages(kube, api, "externalsecrets", server.namespace))
        yield* bestFirst(page, own);
    return;
  }
}

/** KV version 2 comes first, because it cannot issue credentials. The stores take turns, because each has its own login. */
function bestFirst(secrets: readonly KubeObject[], stores: ReadonlyMap<string, Store>): KubeObject[] {
  const turns = new Map<Store, number>();
  return secrets
    .flatMap((secret) => {
      const tested = safelyTestedStores(secret, stores);
      const [store] = tested;
      if (store === undefined) return [];
      const turn = turns.get(store) ?? 0;
      turns.set(store, turn + 1);
      return [{ secret, turn, usesKvV1: tested.some((one) => one.isKvV1) }];
    })
    .sort((a, b) => Number(a.usesKvV1) - Number(b.usesKvV1) || a.turn - b.turn)
    .map(({ secret }) => secret);
}
