import type { MigrationConfig } from "../../config/configSchema.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import type { UnsealMethod } from "../../openbao/keys/unsealMethod.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";

/**
 * Returns true if `rehearse --like` can run stage harden for this server, which is also when the gate asks for its
 * evidence. The rehearsal needs the server's original keys in a Secret, and Helm values that it can apply without a merge.
 */
export function rehearsesHarden(config: MigrationConfig, unsealMethod: UnsealMethod): boolean {
  const hasKeysInSecret =
    unsealMethod !== "itself" && config.keyFile === undefined && !migrationMethod(config).makesNewKeys;
  return hasKeysInSecret && deliveryInfo(config).readsValues;
}
