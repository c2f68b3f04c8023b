// Asks a running server whether its store uses something that an upgrade to OpenBao 2.7 takes away. It reads no secret.
import { posix } from "node:path";
import { textAt } from "../../cluster/fields.ts";
import type { StoreUse } from "../../cluster/stepFacts.ts";
import { clean } from "../../text/text.ts";
import { sampleOf } from "../differences/differences.ts";
import type { Credential } from "../keys/concealed.ts";
import { logsOfDevices, readAuditDevices } from "../neededFiles.ts";
import type { OpenBao } from "../openBaoClient.ts";
import { listMounts } from "../passiveEngines.ts";

/** The auth methods and secrets engines that 2.4 to 2.6 have built in, and 2.7 has not. */
const REMOVED_TYPES: readonly string[] = ["ldap", "openldap", "kerberos", "radius"];
/** The folders that the images up to 2.6 declare as volumes, so that they are writable even with a read-only root. */
const IMAGE_VOLUME = /^\/openbao\/(?:logs|file)\//;
/** Keeps the journal's entry small. */
const MOST_FILES = 5;

/** @throws Error if the server does not list its mounts */
export async function readStoreUse(bao: OpenBao, token: Credential): Promise<StoreUse> {
  const [mounts, devices] = await Promise.all([listMounts(bao, token), readAuditDevices(bao, token)]);
  const removed = mounts.filter(({ builtIn = "" }) => REMOVED_TYPES.includes(builtIn));
  const kubernetes = mounts.filter(
    ({ builtIn, path, namespace }) => builtIn === "kubernetes" && path.startsWith(`${namespace}auth/`),
  );
  return {
    removedMounts: sampleOf(removed.map(({ path, type }) => `${path} (${type})`)),
    kubernetesAuth: sampleOf(kubernetes.map(({ path }) => path)),
    ...(devices && {
      audit: {
        jsonx: sampleOf(jsonxDevices(devices)),
        filesOnImageVolumes: logsOfDevices(devices)
          .map(({ path }) => clean(posix.normalize(path)))
          .filter(isOnImageVolume)
          .slice(0, MOST_FILES),
      },
    }),
  };
}

/** @param devices the audit devices by their paths */
export function jsonxDevices(devices: Readonly<Record<string, unknown>>): string[] {
  return Object.keys(devices).filter((path) => textAt(devices[path], "options", "format") === "jsonx");
}

export function isOnImageVolume(path: string): boolean {
  return IMAGE_VOLUME.test(path);
}
