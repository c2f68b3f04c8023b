import { readLiveInstallation } from "../../release/liveInstallation.ts";
import { committedPaths, findSharedFiles, type FileSharing } from "../../checkout/sharedFiles.ts";
import { textAt } from "../../cluster/fields.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { known, notKnown, type Observed } from "./observed.ts";
import type { Reader } from "./reader.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { hardenedValues, wholePaths } from "../../openbao/config/hardenedValues.ts";
import { ServerConfigError } from "../../openbao/config/hclTokens.ts";
import { readSeal } from "../../steps/harden/wantedSeal.ts";

/** The timeout for the search, as a multiple of the normal read timeout, because it may parse a large repository. */
const SEARCH_TIMEOUT_FACTOR = 12;

/** Who else reads the files that this program commits to. */
export interface SharingView extends FileSharing {
  /** The Flux Kustomization that applies the HelmRelease. */
  readonly owner?: { readonly namespace: string; readonly name: string };
  /** The name of the Argo CD Application that applies the chart. */
  readonly application?: string;
  /** The paths of the Helm values that the configured stage harden changes. */
  readonly hardenedPaths: readonly (readonly (string | number)[])[];
}

/** Searches the checkout. Returns undefined if the config names none. `values` are the Helm values of the release. */
export async function readSharing(
  reader: Reader,
  values: Promise<object | undefined>,
): Promise<Observed<SharingView | undefined>> {
  const { config } = reader;
  const { git, replicas } = config;
  if (git === undefined) return known(undefined);
  const paths = committedPaths(git, { replicas, makesNewKeys: migrationMethod(config).makesNewKeys });
  const seen = await reader.read(
    "the other readers of the files in Git",
    async (kube) => {
      const here = await readLiveInstallation(kube, config);
      const [namespace, name] = ["namespace", "name"].map((key) => textAt(here.owner, "metadata", key));
      const isFlux = textAt(here.owner, "kind") === "Kustomization";
      const owner = isFlux && namespace !== undefined && name !== undefined ? { namespace, name } : undefined;
      const application = isFlux ? undefined : name;
      const hardenedPaths = pathsToHarden(config, (await values) ?? {});
      return findSharedFiles(paths, here).then(
        (sharing) =>
          known({ ...sharing, hardenedPaths, ...(owner && { owner }), ...(application && { application }) }),
        (error: unknown) => {
          if (error instanceof LandRefusal) return notKnown(error.message);
          throw error;
        },
      );
    },
    SEARCH_TIMEOUT_FACTOR * reader.timeoutMs,
  );
  return seen.known ? seen.value : seen;
}

function pathsToHarden(config: MigrationConfig, values: object): SharingView["hardenedPaths"] {
  try {
    const wanted = readSeal(config);
    return wanted === undefined ? [] : wholePaths(hardenedValues(values, wanted));
  } catch (error) {
    // Stage harden refuses this by itself.
    if (error instanceof ServerConfigError) return [];
    throw error;
  }
}
