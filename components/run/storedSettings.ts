// Stores the settings of a migration in a ConfigMap beside the journal, so that anybody can take the migration over.
import { z } from "zod";
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import { at } from "../cluster/fields.ts";
import type { KubeClient, KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { snapshotSchema } from "../config/carryConfig.ts";
import { configSchema, type MigrationConfig } from "../config/configSchema.ts";
import { sanitizeLengths } from "../config/configValue.ts";
import { configMapsPath } from "../cluster/paths.ts";

export const SETTINGS_NAME = "openbao-raft-migration-settings";
const DATA_KEY = "settings.json";
const FORMAT = 1;
const MAX_CHARACTERS = 256 * 1024;

const { shape } = configSchema;

/**
 * The config keys that are stored. Parsing drops all others: paths and names that are only valid on one
 * machine, `harden`, whose seal block may contain a credential, and the keys that request an action.
 */
export const settingsSchema = configSchema
  .pick({
    release: true,
    helmRelease: true,
    delivery: true,
    carry: true,
    reseed: true,
    replicas: true,
    keepServices: true,
    standbyReads: true,
    keepCache: true,
    performanceMultiplier: true,
    keySecret: true,
    unseal: true,
    tls: true,
    talos: true,
    externalSecrets: true,
    alerts: true,
    rehearsal: true,
    jobImage: true,
    jobResources: true,
    trial: true,
    unsealTimeoutSeconds: true,
    readTimeoutSeconds: true,
    podTimeoutSeconds: true,
    copyTimeoutSeconds: true,
    discardEdits: true,
    waivers: true,
  })
  .extend({
    snapshot: snapshotSchema.omit({ file: true }).strip().optional(),
    git: shape.git.unwrap().omit({ checkout: true }).strip().optional(),
    inventory: shape.inventory.unwrap().omit({ namesFile: true }).strip().prefault({}),
  })
  .strip();

export type Settings = z.output<typeof settingsSchema>;

const recordSchema = z.object({
  format: z.literal(FORMAT),
  /**
   * False if the cutover ran without stored settings, as it does in release 1.0.0. The record then comes from a
   * later run, and does not prove which settings the cutover had.
   */
  coversCutover: z.boolean(),
  settings: settingsSchema,
});

/** The content of the ConfigMap, or the reason why it cannot be used. */
export type StoredSettings =
  | (z.output<typeof recordSchema> & { readonly fault?: undefined })
  | { readonly fault: string; readonly settings?: undefined; readonly coversCutover?: undefined };

/**
 * Reads and validates the stored settings. Anybody who may write ConfigMaps can have changed them.
 * @returns undefined if there are none
 * @throws KubeError if the request fails
 */
export async function readSettings(kube: KubeReader, namespace: string): Promise<StoredSettings | undefined> {
  const map = await kube.find<KubeObject>(configMapsPath(namespace, SETTINGS_NAME));
  if (map === undefined) return undefined;
  const text = at(map, "data", DATA_KEY);
  if (typeof text !== "string") return { fault: `their ConfigMap has no key ${DATA_KEY}` };
  if (text.length > MAX_CHARACTERS) return { fault: `they are longer than ${MAX_CHARACTERS} characters` };
  try {
    const json = sanitizeLengths(JSON.parse(text) as Record<string, unknown>);
    if (at(json, "format") !== FORMAT) return { fault: "this release does not know their format" };
    const parsed = recordSchema.safeParse(json);
    return parsed.data ?? { fault: `${parsed.error?.issues[0]?.path.slice(0, 2).join(".")} is not valid` };
  } catch {
    return { fault: "they are not valid JSON" };
  }
}

/**
 * Stores the settings of a config that the gate has accepted, unless they are stored already.
 * @param stored what `readSettings` has returned
 * @param isPastStop true if the cutover has already stopped the old server
 * @throws KubeError if the request fails
 */
export async function storeSettings(
  kube: KubeClient,
  config: MigrationConfig,
  stored: StoredSettings | undefined,
  isPastStop: boolean,
): Promise<void> {
  const text = JSON.stringify({
    format: FORMAT,
    coversCutover: !isPastStop || stored?.coversCutover === true,
    settings: settingsSchema.parse({
      ...config,
      // Whoever takes over does not have the key file, so key holders unseal for them.
      ...(config.keyFile !== undefined && { unseal: "people" }),
      // Somebody who only ends an outage has no checkout, and stage land still needs the names of its files.
      git: config.git ?? (isPastStop ? stored?.settings?.git : undefined),
    }),
  });
  if (text === JSON.stringify(stored)) return;
  const [collection, data] = [configMapsPath(config.namespace), { [DATA_KEY]: text }];
  const metadata = { name: SETTINGS_NAME, labels: OUR_LABELS };
  if (stored === undefined)
    await kube.create(collection, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
  else await kube.mergePatch(`${collection}/${SETTINGS_NAME}`, { data });
}
