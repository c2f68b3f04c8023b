// Tells the user how to restore the issuer of identity tokens, if a run has ended without doing that.
import { issuerCommands } from "../../openbao/issuer.ts";
import { pendingIssuers } from "../../run/state/issuerRecord.ts";
import { migrationIn } from "../derived/progress.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Advice } from "./advice.ts";

/** @param isServed whether OpenBao is available, or null if that is not known */
export function missingIssuerAdvice(facts: StatusFacts, isServed: boolean | null): Advice | undefined {
  const pending = pendingIssuers(migrationIn(facts));
  const { isOnRaft, outage } = migrationIn(facts);
  // The old server has its issuer for as long as it runs.
  const hasLeftOldServer = isOnRaft || (outage !== undefined && isServed !== true);
  if (pending === undefined || (pending.record === "issuer-record" && !hasLeftOldServer)) return undefined;
  const when = isServed === true ? "now" : "as soon as OpenBao is unsealed";
  return {
    text: `No run has restored the issuer of identity tokens yet, so the services that trust it may reject new tokens. The migration writes it if its token may. To write it yourself ${when}, with an administrator's token:`,
    commands: issuerCommands(pending.issuers),
  };
}
