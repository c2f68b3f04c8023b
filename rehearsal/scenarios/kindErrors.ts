// Turns the output of a failed `docker info` or `kind create cluster` into its cause and a remedy.
import { clean } from "../../components/text/text.ts";
import type { MissingItem } from "../tools/tools.ts";

const MAX_LINE = 400;
const MAX_DETAILS = 5;

/** Docker's CLI says "Docker daemon" in older releases, and "docker API" in newer ones. */
const NO_PERMISSION = /permission denied while trying to connect/i;
const NOT_RUNNING = /cannot connect to the docker daemon|failed to connect to the docker api|daemon running/i;

/**
 * Explains why Docker is not usable, with a command that may fix it.
 * @param output the errors that `docker info` printed; empty if it timed out
 */
export function dockerLack(output: string, platform = process.platform): MissingItem {
  const isMac = platform === "darwin";
  if (NO_PERMISSION.test(output) && !isMac)
    return {
      what: 'permission to use Docker: your user needs the group "docker". Add it, then log out and in again',
      command: 'sudo usermod -aG docker "$USER"',
    };
  const last = output.split("\n").findLast((line) => /error|connect/i.test(line)) ?? output.trim();
  const found = last === "" ? "gave no answer" : `failed: ${clean(last.trim(), MAX_LINE)}`;
  if (!NOT_RUNNING.test(output))
    return { what: `a working Docker: "docker info" ${found}. Check it with`, command: "docker info" };
  return {
    what: `a running Docker: "docker info" ${found}`,
    command: isMac ? "open -a Docker" : "sudo systemctl start docker",
  };
}

/** kubeadm runs with --v=6, so its output has klog lines, and ends with a Go stack. */
const KLOG = /^[IW]\d{4} /;
const GO_STACK = /^\s+\S+\.(?:go|s):\d+|^[\w./-]+\.[\w.()*]+$|^Stack Trace:/;
const NAMES_AN_ERROR = /error|fail|cannot|denied|refused|timeout|timed out|no space|too many|not healthy/i;

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /too many open files|inotify|could not find a log line that matches/i,
    "A frequent cause on Linux is the limit of inotify instances; the cluster needs about 66 free ones. To raise the limits:\n" +
      "  sudo sysctl fs.inotify.max_user_instances=512 fs.inotify.max_user_watches=524288",
  ],
  [
    /failed to pull image/,
    "Docker could not pull kind's node image. Check Docker's connection and its proxy settings.",
  ],
  [/no space left on device/i, "Docker's disk is full. To see what uses it:\n  docker system df"],
];

/**
 * Returns kind's `ERROR:` line, the errors of the command that kind ran, and a remedy if the cause is a known
 * one.
 */
export function kindFailure(output: string): string[] {
  const lines = output
    .split("\n")
    .filter((line) => line.trim() !== "" && !KLOG.test(line) && !GO_STACK.test(line));
  const at = lines.findIndex((line) => line.startsWith("ERROR: "));
  const details = lines.slice(at + 1).filter((line) => at < 0 || NAMES_AN_ERROR.test(line));
  const shown = [...(at < 0 ? [] : [lines[at]!]), ...[...new Set(details)].slice(-MAX_DETAILS)];
  const remedy = REMEDIES.find(([pattern]) => shown.some((line) => pattern.test(line)))?.[1];
  return [
    ...shown.map((line) => `  ${clean(line.trim(), MAX_LINE)}`),
    ...(remedy === undefined ? [] : [remedy]),
  ];
}
