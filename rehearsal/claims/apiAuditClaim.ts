import { randomUUID } from "node:crypto";
import type { BaoSession } from "../source/baoSession.ts";
import { runScript, type Shell } from "../source/podShell.ts";
import type { Claim } from "./claim.ts";

/** The active server, and the file that its audit device must write. */
export interface AuditedLeader {
  readonly pod: string;
  readonly root: Pick<BaoSession, "reply">;
  readonly shell: Shell;
  readonly file: string;
}

/**
 * Sends the leader a request with a new path, and looks for that path in the device's file. A successful request proves
 * nothing, because OpenBao answers as long as any one of its devices works.
 */
export async function apiAuditClaim({ pod, root, shell, file }: AuditedLeader): Promise<Claim> {
  const path = `cubbyhole/${randomUUID()}`;
  await root.reply("GET", path, undefined, [404]);
  const holds = (await runScript(shell, 'if grep -qF "$1" "$2"; then echo found; fi', [path, file])) !== "";
  return {
    claim: "the leader writes to the audit device that was enabled through the API",
    holds,
    seen: `a request to ${pod} is ${holds ? "" : "not "}in its ${file}`,
  };
}
