import { down, kubeconfigPath, status, up, type ClusterStatus } from "./cluster.ts";
import { runCommand } from "../tools/runCommand.ts";

const USAGE = `Usage: npm run cluster -- up | status | down
  up      starts the disposable three-node Kubernetes cluster, or repairs it
  status  shows nodes, processes, DNS and pods; exit code 1 if the cluster is not up
  down    removes the cluster and everything that it left on the machine
`;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Formats rows as a table, padding each column to its widest cell. */
function table(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => (row[column] ?? "").length)),
  );
  return rows
    .map((row) =>
      row
        .map((cell, i) => cell.padEnd(widths[i] ?? 0))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

function show(found: ClusterStatus): void {
  print(`Cluster: ${found.state}`);
  if (found.state === "down") return;
  print(
    `API server: ${found.apiReady ? "ready" : "not ready"}   DNS: ${found.dnsAnswers ? "answers" : "does not answer"}`,
  );
  print(`Kubeconfig: ${kubeconfigPath()} (context rehearsal)\n`);
  print(
    table([
      ["NODE", "ADDRESS", "READY"],
      ...found.nodes.map((n) => [n.name, n.address, n.ready ? "yes" : "no"]),
    ]),
  );
  const dead = found.processes.filter((p) => !p.alive).map((p) => p.name);
  print(
    `\nProcesses: ${found.processes.length - dead.length} of ${found.processes.length} running${dead.length ? `; exited: ${dead.join(", ")}` : ""}\n`,
  );
  const pods = found.pods.map((p) => [
    p.namespace,
    p.name,
    p.node,
    p.address,
    p.phase,
    p.ready ? "yes" : "no",
  ]);
  print(table([["NAMESPACE", "POD", "NODE", "ADDRESS", "PHASE", "READY"], ...pods]));
}

async function main(args: readonly string[]): Promise<number> {
  const [command, ...rest] = args;
  if (command === "--help") {
    print(USAGE);
    return 0;
  }
  if (rest.length > 0 || !command || !["up", "status", "down"].includes(command)) {
    process.stderr.write(`Found "${args.join(" ")}".\n${USAGE}`);
    return 2;
  }
  if (command === "up") await up(print);
  if (command === "down") await down(print);
  if (command !== "status") return 0;
  const found = await status();
  show(found);
  return found.state === "up" ? 0 : 1;
}

// A reader such as `| head` may close the pipe early. That does not mean that the command failed.
process.stdout.on("error", () => undefined);

runCommand(main);
