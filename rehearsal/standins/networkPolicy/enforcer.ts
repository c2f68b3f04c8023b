import { spawn } from "node:child_process";
import { stat } from "node:fs/promises";
import { text } from "node:stream/consumers";

const commandTimeoutMs = 10_000;

/** Loads nftables rulesets into the network namespace of one node, and remembers which ruleset is active. */
export class Enforcer {
  private inForce: { ruleset: string; namespace: string } | undefined;
  readonly node: string;
  private readonly netns: string;

  /** @param netns name of the node's network namespace, as under /run/netns. */
  constructor(node: string, netns: string) {
    this.node = node;
    this.netns = netns;
  }

  /**
   * Loads a ruleset, unless it is already active in the network namespace. If the namespace was recreated
   * under the same name, the ruleset is loaded again.
   * @returns whether anything was changed
   * @throws Error if nft rejects the ruleset or the namespace does not exist
   */
  async enforce(ruleset: string): Promise<boolean> {
    const path = `/run/netns/${this.netns}`;
    // The inode number alone does not identify a namespace, because the kernel reuses it after the namespace
    // is removed.
    const { ino, ctimeNs } = await stat(path, { bigint: true });
    const namespace = `${ino}:${ctimeNs}`;
    if (this.inForce?.namespace === namespace && this.inForce.ruleset === ruleset) return false;
    // Without this, frames between two pods of one node cross the CNI bridge unseen by the forward hook.
    if (this.inForce?.namespace !== namespace) {
      await this.runInNamespace(path, ["tee", "/proc/sys/net/bridge/bridge-nf-call-iptables"], "1");
    }
    this.inForce = undefined;
    await this.runInNamespace(path, ["nft", "-f", "-"], ruleset);
    this.inForce = { ruleset, namespace };
    return true;
  }

  private async runInNamespace(path: string, command: readonly string[], input: string): Promise<void> {
    const child = spawn("nsenter", [`--net=${path}`, ...command], {
      stdio: ["pipe", "ignore", "pipe"],
      timeout: commandTimeoutMs,
    });
    // Ignore write errors. nft may fail and exit before it has read all input, and its exit code is more
    // informative than the broken pipe.
    child.stdin.on("error", () => undefined).end(input);
    const [stderr, outcome] = await Promise.all([
      text(child.stderr),
      new Promise<string>((resolve, reject) => {
        child.on("error", reject);
        child.on("close", (code, signal) => resolve(signal ?? String(code)));
      }),
    ]);
    if (outcome !== "0") {
      throw new Error(
        `"${command.join(" ")}" in ${path} ended with ${outcome}, expected 0: ${stderr.trim()}`,
      );
    }
  }
}
