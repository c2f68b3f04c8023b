import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { tempFolder } from "../../../support/tempFolder.ts";

/** One node's ingress firewall, as the fake keeps it. */
export interface FakeNode {
  readonly policy: "drop" | "accept" | "off";
  readonly subnets: readonly string[];
  /** If set, every patch fails with this text on standard error. */
  readonly refuses?: string;
}

/**
 * Imitates the `get` and `patch` calls that the program makes. It answers from prepared files, and logs each
 * call.
 */
const PROGRAM = `#!/bin/sh
cd "\${0%/*}" || exit 1
printf '%s\\n' "$(printf '%s\\t' "$@")" >> calls
[ "$1" = --nodes ] && [ -f "$2.now" ] || { echo "rpc error: no such node" >&2; exit 1; }
node=$2
[ "$3" = get ] && exec cat "$node.now"
[ -f "$node.refuses" ] && { cat "$node.refuses" >&2; exit 1; }
echo "token: canary-in-the-diff"
dry=; for word; do
  case "$word" in @*) cat "\${word#@}" > patch.yaml ;; --dry-run) dry=1 ;; esac
done
[ -n "$dry" ] || cp "$node.patched" "$node.now"
`;

/** Returns the output of `get`, which is a sequence of indented JSON objects. */
function chains({ policy, subnets }: FakeNode): string {
  if (policy === "off") return "";
  const rule = (from: readonly string[], ports: readonly number[]) => ({
    matchSourceAddress: { includeSubnets: from },
    matchLayer4: {
      protocol: "tcp",
      matchDestinationPort: { ranges: ports.map((port) => ({ lo: port, hi: port })) },
    },
    verdict: "accept",
  });
  const rules = [rule(["10.0.0.0/8"], [50000]), ...(subnets.length > 0 ? [rule(subnets, [8200, 8201])] : [])];
  return [
    { metadata: { id: "ingress" }, spec: { type: "filter", policy, rules } },
    { metadata: { id: "prerouting" }, spec: { type: "filter", policy: "accept", rules: [] } },
  ]
    .map((chain) => `${JSON.stringify(chain, null, 4)}\n`)
    .join("");
}

/** A fake talosctl in its own folder, which is first on PATH until `remove` is called. */
export class FakeTalosctl {
  private readonly folder = tempFolder("fake-talosctl");
  private readonly path = process.env["PATH"];

  /** @param subnets the subnets that a patch opens */
  constructor(nodes: Readonly<Record<string, FakeNode>>, subnets: readonly string[]) {
    writeFileSync(join(this.folder, "talosctl"), PROGRAM);
    chmodSync(join(this.folder, "talosctl"), 0o755);
    for (const [name, node] of Object.entries(nodes)) {
      const put = (ending: string, text: string) =>
        writeFileSync(join(this.folder, `${name}.${ending}`), text);
      put("now", chains(node));
      put("patched", chains({ ...node, subnets }));
      if (node.refuses !== undefined)
        put("refuses", `${node.refuses}\n+    token: canary-in-the-quoted-config\n`);
    }
    process.env["PATH"] = `${this.folder}${delimiter}${this.path ?? ""}`;
  }

  /** Every call's arguments. */
  calls(): string[][] {
    const file = join(this.folder, "calls");
    const lines = existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : [];
    return lines.map((line) => line.split("\t").filter((word) => word !== ""));
  }

  /** Returns the nodes that were patched, without dry runs. */
  patched(): string[] {
    return this.calls()
      .filter((call) => call[2] === "patch" && !call.includes("--dry-run"))
      .map((call) => call[1]!);
  }

  /** The text of the newest patch. */
  patch(): string {
    return readFileSync(join(this.folder, "patch.yaml"), "utf8");
  }

  remove(): void {
    process.env["PATH"] = this.path;
  }
}
