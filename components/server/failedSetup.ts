// Recognises in a server's log that its post-unseal setup has failed, and gives the remedy. That setup loads the mounts
// and the audit devices. After a failure, a server on Raft stays unsealed, gives up the leadership, and tries again
// whenever it is elected. A server on the old storage seals itself again.
import { posix } from "node:path";
import { docsPath, kubectl, own } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { redactLine } from "../jobs/start/podWarnings.ts";
import { logEntries } from "./logEntries.ts";

/** A server on Raft repeats a failed setup within this time, so an older line describes no present fault. */
export const SETUP_LOG_SECONDS = 30;
/** Each attempt logs a line for every mount. */
export const SETUP_LOG_LINES = "5000";
const SHOWN_ERRORS = 3;

/** A standby that answers reads runs a setup of its own, which says nothing about its ability to lead. */
const STANDBY_SETUP = /enabling horizontal scalability|entering read-enabled standby mode/;
const ACTIVE_SETUP = "acquired lock, enabling active operation";
const CORE_ERROR = /\[ERROR\] +core[.:]|"@level":"error".*"@module":"core[".]/;
/** A setup also ends when the server loses the leadership or stops, which is no fault of the setup. */
const INTERRUPTED = /context canceled|leadership lost|leadership transfer in progress|node is not the leader/;
/** The path is quoted once or twice, depending on the version and the log format. */
const AUDIT_FILE = /unable to open \\*"(\/[^"\\]+)\\*" for writing/;
/** The error of an older version on a store that OpenBao 2.7 has served (seen with 2.4.0 and 2.6.6). */
const STORE_IS_NEWER = /failed to load response wrapping policy: .*check-and-set/;

export interface FailedSetup {
  /** The errors of the last attempt, without secrets. The last one is the failure itself. */
  readonly lines: readonly string[];
  /** The folders in which audit devices could not open their files. */
  readonly auditFolders: readonly string[];
}

/** The failed setups, by pod name. */
export type FailedSetups = ReadonlyMap<string, FailedSetup>;

/** Returns the last failure of the setup, unless the server has completed a setup since. */
export function failedSetupIn(log: string): FailedSetup | undefined {
  let failure: string[] | undefined;
  let errors: string[] = [];
  let isStandby = false;
  for (const entry of logEntries(log)) {
    if (STANDBY_SETUP.test(entry)) isStandby = true;
    else if (entry.includes(ACTIVE_SETUP)) isStandby = false;
    else if (/post-unseal setup starting|read-only post-unseal setup failed/.test(entry)) errors = [];
    else if (entry.includes("post-unseal setup complete") && !isStandby) failure = undefined;
    // The server goes on without a mount whose plugin is missing, so the error before this line is not the cause.
    else if (entry.includes("skipping plugin-based")) errors.pop();
    else if (entry.includes("post-unseal setup failed")) {
      const lines = [...errors.slice(-SHOWN_ERRORS), entry];
      if (!lines.slice(-2).some((line) => INTERRUPTED.test(line))) failure = lines;
      errors = [];
    } else if (CORE_ERROR.test(entry)) errors.push(entry);
  }
  if (failure === undefined) return undefined;
  const files = failure.flatMap((line) => AUDIT_FILE.exec(line)?.[1] ?? []);
  // A command with a redacted path would create another folder.
  const folders = files.map((file) => posix.dirname(file)).filter((one) => redactLine(one) === one);
  return { lines: failure.map((line) => redactLine(line, 500)), auditFolders: [...new Set(folders)] };
}

/** Returns true if the setup has failed because OpenBao was downgraded from 2.7 or later. */
export function showsNewerStore({ lines }: FailedSetup): boolean {
  return lines.some((line) => STORE_IS_NEWER.test(line));
}

export interface SetupAdvice {
  /** A clause without a full stop. It quotes nothing from the log, so the journal may have it. */
  readonly cause: string;
  readonly evidence: readonly string[];
  readonly remedy: readonly RemedyPart[];
}

/** Returns the cause and the remedy, or undefined if no setup has failed. */
export function adviseOnSetups(setups: FailedSetups): SetupAdvice | undefined {
  const [first] = setups;
  if (first === undefined) return undefined;
  const [pod, setup] = first;
  const evidence = setup.lines.map((line) => `Log of ${pod}: ${line}`);
  const notActive = `${[...setups.keys()].join(", ")} cannot become active`;
  if (showsNewerStore(setup))
    return {
      cause: `${notActive}, because OpenBao was downgraded after 2.7 or later had served the store`,
      evidence,
      remedy: ["The data is intact. The status shows how to return to the newer version:", own("status")],
    };
  const commands = [...setups].flatMap(([name, { auditFolders }]) =>
    auditFolders.length === 0 ? [] : makeFolders(name, auditFolders),
  );
  const page = docsPath("troubleshooting.md#a-server-cannot-become-active");
  const why = commands.length > 0 ? "an audit device cannot open its file" : "the post-unseal setup fails";
  return {
    cause: `${notActive}, because ${why}`,
    evidence,
    remedy:
      commands.length > 0
        ? [
            "The data is intact. Neither a restart nor a rollback provides the folder of that file. Create it, which needs no restart:",
            ...commands,
            `Every new pod needs that folder, too. ${page} has the lasting cure, and says what to do if the command fails.`,
          ]
        : [
            `Do not initialise the server, and do not delete its claim. Remove the cause that its log names, as ${page} describes:`,
            kubectl(["logs", pod, "--tail=100"]),
          ],
  };
}

/**
 * OpenBao creates a missing folder with the mode of the audit file, 0600 by default, and then cannot enter it. So the command
 * also repairs each folder on the way, from the top down.
 */
function makeFolders(pod: string, folders: readonly string[]): RemedyPart {
  const paths = folders.flatMap((folder) =>
    [...`${folder}/`.matchAll(/(?<=.)\//g)].map(({ index }) => folder.slice(0, index)),
  );
  const script = 'for d; do mkdir -p "$d" && test -x "$d" || chmod u+x "$d"; done';
  return kubectl(["exec", pod, "--", "sh", "-c", script, "sh", ...new Set(paths)]);
}
