import { docsPath, setConfig } from "../config/commands.ts";
import { MAX_READ_TIMEOUT_SECONDS, type MigrationConfig } from "../config/configSchema.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { RATE_LIMIT_REMEDY } from "../openbao/quota/rateLimited.ts";
import type { Check } from "./checks/check.ts";
import type { ReadFailure } from "./read/observed.ts";
import { waive } from "./waivers.ts";

/**
 * Returns the remedy for a failed read: raise the timeout, request the permission, or waive the affected
 * checks.
 * @param stopped the checks that block this run because they needed the result of the read
 */
export function unreadRemedy(
  failure: ReadFailure,
  stopped: readonly Check[],
  config: MigrationConfig,
  now: string,
): RemedyPart[] {
  if (failure === "timeout") return moreTime(config);
  if (failure === "rate-limited") return [...RATE_LIMIT_REMEDY];
  const ask =
    failure === "forbidden"
      ? [
          `Ask your cluster administrator for that permission. ${docsPath("security.md#kubernetes-permissions")} has the Roles.`,
        ]
      : [];
  if (stopped.length === 0 || stopped.some(({ waivable }) => !waivable)) return ask;
  return [
    ...ask,
    "If the program cannot be given access, verify this yourself, and waive the checks that could not run:",
    waive(
      stopped.map(({ id }) => id),
      "verified by hand, because the program cannot read it",
      config,
      now,
    ),
  ];
}

export function moreTime({ readTimeoutSeconds }: MigrationConfig): RemedyPart[] {
  const longer = Math.min(MAX_READ_TIMEOUT_SECONDS, 4 * readTimeoutSeconds);
  return longer > readTimeoutSeconds
    ? ["If the response is only slow, raise the timeout:", setConfig({ readTimeoutSeconds: String(longer) })]
    : [];
}
