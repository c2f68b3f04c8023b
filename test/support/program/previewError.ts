import { mock } from "node:test";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { passGate } from "../../../components/gate/gate.ts";
import type { ClusterAccess } from "../../../components/gate/read/clusterState.ts";
import { runProgram } from "../../../index.ts";
import { recordResources, type Recorded } from "./recordResources.ts";

/**
 * Runs the program of index.ts as a preview under Pulumi's mocks. Its gate gets this config and this cluster.
 * @returns the declared resources, and what the program has logged as errors unless it ends with exit code 0
 */
export async function previewProgram(
  config: Record<string, unknown>,
  access: ClusterAccess,
): Promise<{ resources: Recorded[]; errors: string[] }> {
  const main = () => runProgram(() => passGate(parseConfig(config), access));
  // Without an engine, Pulumi writes its log to the console.
  const [log, error] = [
    mock.method(console, "log", () => undefined),
    mock.method(console, "error", () => undefined),
  ];
  const exitCode = process.exitCode;
  try {
    process.exitCode = 0;
    const resources = await recordResources(true, main);
    const errors = process.exitCode === 0 ? [] : error.mock.calls.map((call) => String(call.arguments[0]));
    return { resources, errors };
  } finally {
    process.exitCode = exitCode;
    for (const one of [log, error]) one.mock.restore();
  }
}

/** Returns the start of the error with which such a preview ends, or undefined if it ends with exit code 0. */
export async function previewError(...args: Parameters<typeof previewProgram>): Promise<string | undefined> {
  return (await previewProgram(...args)).errors.at(-1)?.slice(0, 300);
}
