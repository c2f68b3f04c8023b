import { join } from "node:path";
import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import type { MigrationConfig } from "../../components/config/configSchema.ts";
import { TRANSIT_CACHE_CHECK } from "../../components/run/stepInput.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { HELM_RELEASE_FILE, OVERLAY_FILES, VALUES_FILE, VARIABLES_FILE } from "../source/platformFiles.ts";
import { type SourceContent, namespaceNames } from "../source/content.ts";
import { ONE_KEY, shareKeys, type UnsealSetup } from "../options/seal.ts";
import { useSops } from "../source/sopsCheckout.ts";
import { TLS_CONFIG } from "../cluster/servers.ts";
import { ALERTS_CONFIG } from "../standins/prometheusOperator/alerts.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { LATE } from "../source/loadEngines.ts";
import { REBUILT, RESEED_JOB } from "../source/reseedJob.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";

/**
 * The mounts that are lost with the migration method reseed, which starts with an empty store: every mount in
 * the source server's root namespace that the rehearsal may have filled.
 */
const DISCARDED_MOUNTS = ["kv1/", "secret/", "transit/", "pki/", "sys/", "auth/", "identity/", `${LATE}/`];

/** Returns the value of the config key `git`, which describes the rehearsal's checkout. */
function gitConfig(
  checkout: string,
  delivery: RehearsalOptions["delivery"],
  push: boolean,
): Readonly<Record<string, unknown>> {
  // The rehearsal's Argo CD applies only the chart, so the policies do not belong into its commit.
  if (usesDelivery("argocd", { delivery })) return { checkout, push: true, values: VALUES_FILE };
  const { patch, ...policies } = OVERLAY_FILES;
  return {
    checkout,
    push,
    ...policies,
    ...(usesDelivery("flux", { delivery })
      ? { helmRelease: HELM_RELEASE_FILE, patch, variables: VARIABLES_FILE }
      : { values: VALUES_FILE }),
  };
}

/**
 * How long a step waits for the key holders. It is short because the simulated key holders respond at once,
 * and a rehearsal with `--kill` lets this timeout expire on purpose.
 */
const UNSEAL_SECONDS = 120;

/** Returns the config keys that say where the unseal keys are. Auto-unseal needs none. */
function sealConfig(seal = ONE_KEY): Readonly<Record<string, unknown>> {
  if (seal.kind === "people") return { unseal: "people", unsealTimeoutSeconds: UNSEAL_SECONDS };
  const unsealKey = shareKeys(seal);
  return unsealKey.length > 1 ? { keySecret: { unsealKey } } : {};
}

/** Returns the config values of the rehearsal's stack, which override those in Pulumi.dev.yaml. */
export async function stackConfig(
  options: Pick<RehearsalOptions, "delivery" | "flux" | "sops" | "context" | "tls" | "method"> &
    Pick<SourceContent, "namespaces"> &
    Pick<UnsealSetup, "seal"> &
    Partial<Pick<RehearsalOptions, "names" | "replicas">>,
  runDir: string,
  checkout: string,
  externalSecrets: readonly object[],
  log: (line: string) => void,
): Promise<Readonly<Record<string, unknown>>> {
  const sopsKeyFile = options.sops && { keySecret: await useSops(checkout, runDir, log) };
  return {
    delivery: options.delivery,
    ...(options.names !== undefined && { release: options.names.statefulSet }),
    ...(options.replicas !== undefined && options.replicas !== 3 && { replicas: options.replicas }),
    ...(!deliveryInfo(options).userAppliesValues && {
      git: { ...gitConfig(checkout, options.delivery, options.flux), ...sopsKeyFile },
    }),
    externalSecrets,
    ...(options.context === undefined && { alerts: ALERTS_CONFIG }),
    ...(options.tls && { tls: TLS_CONFIG }),
    ...sealConfig(options.seal),
    ...methodConfig(options, runDir),
  };
}

/**
 * Adds the waiver with which the user of a source on Raft or PebbleDB confirms that its transit keys are stored. That is true
 * here, because the rehearsal's clients provoke no loss on such a source.
 */
export function waiveTransitCache(
  { storage }: Pick<RehearsalOptions, "storage">,
  waivers: MigrationConfig["waivers"] = [],
): Partial<Pick<MigrationConfig, "waivers">> {
  if (storage === "file" || waivers.some(({ check }) => check === TRANSIT_CACHE_CHECK)) return {};
  const expires = new Date(Date.now() + 7 * 86_400_000).toISOString().slice(0, 10);
  return {
    waivers: [...waivers, { check: TRANSIT_CACHE_CHECK, reason: "The transit keys are stored", expires }],
  };
}

/** The config keys that belong to the migration method. */
function methodConfig(
  { method, namespaces }: Pick<RehearsalOptions, "method"> & Pick<SourceContent, "namespaces">,
  runDir: string,
): Record<string, unknown> {
  const { makesNewKeys, usesSnapshot, fromSnapshotFile } = REHEARSED_METHODS[method];
  const file = join(runDir, "source.snap");
  if (fromSnapshotFile) return { carry: "restore", snapshot: { file, from: "file" } };
  if (!makesNewKeys) return usesSnapshot ? { carry: method, snapshot: { file } } : { carry: method };
  const jobs = [{ name: RESEED_JOB, rebuilds: [REBUILT.path] }];
  const children = namespaceNames(namespaces).filter((name) => !name.includes("/"));
  return {
    carry: method,
    reseed: { jobs, discard: [...DISCARDED_MOUNTS, ...children.map((name) => `${name}/`)] },
  };
}
