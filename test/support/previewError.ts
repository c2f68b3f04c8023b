import { createRequire } from "node:module";
import { mock } from "node:test";
import { parseConfig } from "../../components/config/readConfig";
import * as gate from "../../components/gate/gate";
import type { ClusterAccess } from "../../components/gate/read/clusterState";
import { recordResources } from "./recordResources";

const load = createRequire(__filename);

/**
 * Runs the program of index.ts as a preview under Pulumi's mocks. Its gate gets this config and this cluster.
 * @returns the error with which the program ends, or undefined if it ends with exit code 0
 */
export async function previewError(
  config: Record<string, unknown>,
  access: ClusterAccess,
): Promise<string | undefined> {
  const [program, gateModule] = [
    load.resolve("../../index"),
    load.cache[load.resolve("../../components/gate/gate")]!,
  ];
  const real: unknown = gateModule.exports;
  gateModule.exports = { passGate: () => gate.passGate(parseConfig(config), access) };
  delete load.cache[program];
  const main = load(program) as () => Promise<unknown>;
  gateModule.exports = real;
  // Without an engine, Pulumi writes its log to the console.
  const [log, error] = [
    mock.method(console, "log", () => undefined),
    mock.method(console, "error", () => undefined),
  ];
  const exitCode = process.exitCode;
  try {
    process.exitCode = 0;
    await recordResources(true, main);
    return process.exitCode === 0 ? undefined : String(error.mock.calls.at(-1)?.arguments[0]).slice(0, 300);
  } finally {
    process.exitCode = exitCode;
    for (const one of [log, error]) one.mock.restore();
  }
}
