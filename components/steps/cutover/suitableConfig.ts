// Proves that the config that the chart has rendered for Raft suits the store as it is now.
import { cacheSetting, DISABLE_CACHE_LINE } from "../../openbao/config/cacheSetting.ts";
import { deployedOptions } from "../../openbao/config/deployedOptions.ts";
import { DEFAULT_MAX_ENTRY_BYTES, entryBytes } from "../../run/entrySize.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { storeFacts } from "../../run/storeFacts.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { readState } from "../../run/state/readState.ts";

const NEXT_RUN = "The next run of this stage puts that setting into the Helm values.";

/** @throws Refused if the rendered config lacks a setting that the store needs (I13, F118) */
export async function refuseUnsuitableConfig(ctx: StepContext<"keepCache">): Promise<void> {
  const [config, migration] = await Promise.all([serverConfig(ctx), readState(ctx)]);
  const { largestFile = 0, risksTransitKeys = false } = storeFacts(migration);
  const { maxEntrySize = DEFAULT_MAX_ENTRY_BYTES } = deployedOptions(config);
  if (entryBytes(largestFile) > maxEntrySize)
    throw new Refused(
      `the largest entry needs a max_entry_size of at least ${entryBytes(largestFile)}, but the Raft config has ${maxEntrySize}`,
      "I13",
      NEXT_RUN,
    );
  if (risksTransitKeys && ctx.input.keepCache !== true && cacheSetting(config) === "not-set")
    throw new Refused(
      `a transit mount could lose keys, because the Raft config lacks ${DISABLE_CACHE_LINE}`,
      "F118",
      NEXT_RUN,
    );
}
