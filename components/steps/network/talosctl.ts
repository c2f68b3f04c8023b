import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { mutating } from "../../cluster/failpoint.ts";
import { listAt, numberAt, textAt, textsAt } from "../../cluster/fields.ts";
import { RAFT_PORTS } from "../../cluster/raftPolicyObjects.ts";
import { clean } from "../../text/text.ts";

const TIMEOUT_MS = 60_000;
const MAX_BYTES = 8 << 20;
/** The lines that talosctl prints before an error. It reports a patch as done even if the node has rejected it. */
const NOTICE = /^(?:WARNING: |patched \S+ at the node )/;

/**
 * The error for a talosctl call that failed or returned unusable output. The output is never shown, because a
 * machine config contains the cluster's keys.
 */
export class TalosctlError extends Error {
  override readonly name = "TalosctlError";
}

/** What the ingress firewall of one node does with Raft's ports. */
export type Firewall =
  /** The firewall blocks by default, and allows Raft's ports from every node subnet. */
  | "open"
  /** The firewall blocks by default, and a rule for Raft's ports is missing. */
  | "closed"
  /**
   * The firewall is off, or accepts by default. Adding a rule would close the ports to everything but the
   * rule's subnets.
   */
  | "accepts";

/**
 * Reads how a node's firewall treats Raft's ports. It uses the nftables chain that Talos generated from the
 * machine config, because the chain is what filters packets, and contains no secret.
 * @throws TalosctlError if talosctl is not installed, the node does not respond, or its output is not
 * understood
 */
export async function readFirewall(node: string, nodeSubnets: readonly string[]): Promise<Firewall> {
  const answer = await talosctl(node, "get", "nftableschains.net.talos.dev", "--output", "json");
  const chains = parseJsonObjects(node, answer);
  const ingress = chains.find((chain) => textAt(chain, "metadata", "id") === "ingress");
  if (ingress === undefined || textAt(ingress, "spec", "policy") !== "drop") return "accepts";
  const rules = listAt(ingress, "spec", "rules");
  const open = nodeSubnets.every((subnet) =>
    RAFT_PORTS.every((port) => rules.some((rule) => allowsPort(rule, subnet, port))),
  );
  return open ? "open" : "closed";
}

/**
 * Adds the YAML document in `file` to the node's machine config, without a reboot.
 * @param dryRun if true, only checks that the node would accept the patch
 * @throws TalosctlError if the node rejects the patch, or would have to reboot
 */
export async function patchNode(node: string, file: string, dryRun: boolean): Promise<void> {
  const patch = ["patch", "machineconfig", "--mode", "no-reboot", "--patch", `@${file}`];
  if (dryRun) await talosctl(node, ...patch, "--dry-run");
  else
    await mutating(
      `talosctl patch on node ${node}`,
      () => talosctl(node, ...patch),
      (message) => new TalosctlError(message),
    );
}

function allowsPort(rule: unknown, subnet: string, port: number): boolean {
  const ranges = listAt(rule, "matchLayer4", "matchDestinationPort", "ranges");
  return (
    textAt(rule, "verdict") === "accept" &&
    textAt(rule, "matchLayer4", "protocol") === "tcp" &&
    textsAt(rule, "matchSourceAddress", "includeSubnets").includes(subnet) &&
    listAt(rule, "matchSourceAddress", "excludeSubnets").length === 0 &&
    ranges.some((range) => (numberAt(range, "lo") ?? 1) <= port && port <= (numberAt(range, "hi") ?? 0))
  );
}

/** Parses talosctl's output, which is a sequence of indented JSON objects. */
function parseJsonObjects(node: string, text: string): unknown[] {
  try {
    return text
      .split(/^(?=\{)/m)
      .filter((part) => part.trim() !== "")
      .map((part) => JSON.parse(part) as unknown);
  } catch {
    throw new TalosctlError(`talosctl on node ${node}: the output is not JSON, expected nftables chains`);
  }
}

async function talosctl(node: string, ...args: string[]): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)("talosctl", ["--nodes", node, ...args], {
      timeout: TIMEOUT_MS,
      maxBuffer: MAX_BYTES,
    });
    return stdout;
  } catch (error) {
    throw new TalosctlError(
      `talosctl ${args.slice(0, 2).join(" ")} on node ${node}: ${describeFailure(error)}`,
    );
  }
}

function describeFailure(error: unknown): string {
  const { code, killed, stderr } = error as { code?: unknown; killed?: boolean; stderr?: string };
  if (code === "ENOENT") return "no talosctl on PATH; install it, or leave talos.nodes empty";
  if (killed === true) return `no answer within ${TIMEOUT_MS / 1000} s`;
  return `${clean(reasonIn(stderr ?? ""), 300) || "no reason given"} (exit ${String(code)})`;
}

/** Returns only the first error, because talosctl may quote the rejected machine config below it. */
function reasonIn(stderr: string): string {
  const [first = "", next = ""] = stderr
    .split("\n")
    .filter((line) => line.trim() !== "" && !NOTICE.test(line));
  return first.replace(/\d+ errors? occurred:$/, () => /^\s+\* (.*)/.exec(next)?.[1] ?? "").trim();
}
