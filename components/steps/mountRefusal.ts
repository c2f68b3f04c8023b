// The refusal for mounts that have worked before, and whose plugin does not run on a server now. The journal gets the
// message, which has only ids and types. The paths may be confidential, so only the remedy on the screen has them.
import { posix } from "node:path";
import { bao, docsPath, kubectl } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { redactLine } from "../jobs/start/podWarnings.ts";
import type { ProbedMount } from "../openbao/inventory/probeMounts.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { SETUP_LOG_LINES } from "../server/failedSetup.ts";
import { logEntries } from "../server/logEntries.ts";
import { readServerLog } from "../server/serverPods.ts";
import { amount, clean } from "../text/text.ts";
import { acceptIds } from "./comparisonVerdict.ts";

const SHOWN = 5;
/** Keeps the journal's entry small. */
const RECORDED = 100;
const FAILED_MOUNT = /failed to create (?:mount|credential) entry/;
/** OpenBao opens the plugin's file to verify its checksum. From 2.6.3 on, it resolves the path before that. */
const MISSING_FILE = /(?:open|lstat) (\/[^\s"\\]+): no such file/;

export interface BrokenMount extends ProbedMount {
  /** The id that `inventory.accepted` takes. */
  readonly id: string;
}

export interface BrokenServer {
  readonly pod: string;
  readonly broken: readonly BrokenMount[];
  /** True if the failover test has made this server the leader. @default false */
  readonly byFailover?: boolean;
  /** The server that has taken the leadership back, and on which the mounts work. @default `pod` is still the leader */
  readonly workingLeader?: string | undefined;
}

export function describeMounts(mounts: readonly BrokenMount[]): string {
  return listSome(mounts, ({ type, id }) => `type ${clean(type)}, id ${id}`);
}

function listSome(mounts: readonly BrokenMount[], describe: (mount: BrokenMount) => string): string {
  const rest = mounts.length > SHOWN ? [`and ${mounts.length - SHOWN} more`] : [];
  return [...mounts.slice(0, SHOWN).map(describe), ...rest].join("; ");
}

export async function brokenMountsRefusal(
  ctx: StepContext<"accepted">,
  { pod, broken, byFailover = false, workingLeader }: BrokenServer,
): Promise<Refused> {
  const effect =
    workingLeader !== undefined
      ? `Those requests failed while the failover test had made ${pod} the leader. The test has passed the leadership on to ${workingLeader}, where they succeed, but they will fail whenever ${pod} leads`
      : `Those requests are failing NOW, because ${byFailover ? `the failover test has made ${pod}` : `${pod} is`} the leader`;
  const line = await findLogLine(ctx, pod, broken[0]!);
  const ids = broken.map(({ id }) => id);
  return new Refused(
    `${pod} cannot serve requests to ${amount(broken.length, "mount")} that worked before, because the plugin does not run there (${describeMounts(broken)}). ${effect}`,
    "F71",
    [
      `No data is lost. Affected: ${listSome(broken, ({ namespace, path, id }) => `${clean(namespace + path)} (id ${id})`)}.`,
      ...(line === undefined ? [] : [`Log of ${pod}: ${line}`]),
      ...(workingLeader === undefined ? reviveOn(pod, broken, line) : []),
      `Every server needs the plugin in each new pod, also after a rollback. Provide it as ${docsPath("troubleshooting.md#a-mount-does-not-work")} describes.`,
      "If nobody needs a mount, accept its id instead:",
      acceptIds(ctx, ids.slice(0, SHOWN)),
    ],
  ).withFacts({ deadOn: pod, deadMounts: ids.slice(0, RECORDED) });
}

/** Returns the steps that make the mounts work on the present leader, without a restart. */
function reviveOn(pod: string, broken: readonly BrokenMount[], line = ""): RemedyPart[] {
  const file = MISSING_FILE.exec(line)?.[1];
  const reloads = broken
    .slice(0, SHOWN)
    .map(({ namespace, path }) =>
      bao("plugin", "reload", ...(namespace === "" ? [] : [`-namespace=${namespace}`]), `-mounts=${path}`),
    );
  return file === undefined
    ? [
        `To end the failures now, make the plugin's file available in ${pod}, and reload each mount:`,
        ...reloads,
      ]
    : [
        "To end the failures now, copy the plugin's executable FILE into the pod, and reload each mount:",
        kubectl(["exec", pod, "--", "mkdir", "-p", posix.dirname(file)]),
        kubectl(["cp", "FILE", `${pod}:${file}`]),
        ...reloads,
      ];
}

/** The log has a mount's path without its namespace, and that of an auth method without `auth/`. */
async function findLogLine(
  ctx: StepContext,
  pod: string,
  { path }: BrokenMount,
): Promise<string | undefined> {
  const log = await readServerLog(ctx, pod, { tailLines: SETUP_LOG_LINES }).catch(() => "");
  const logged = path.replace(/^auth\//, "");
  const line = logEntries(log).findLast(
    (one) => FAILED_MOUNT.test(one) && [`path=${logged} `, `"${logged}"`].some((text) => one.includes(text)),
  );
  return line && redactLine(line.replaceAll("\\t", "").replace(/ +/g, " "), 600);
}
