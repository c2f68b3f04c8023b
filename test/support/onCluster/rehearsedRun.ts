import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import type { RehearsalOptions } from "../../../rehearsal/options/options.ts";
import { loudEnv, watchLeaks } from "../leaks/leakWatch.ts";
import type { RunReport } from "../../../rehearsal/report/runReport.ts";

const CHECKOUT = resolve(import.meta.dirname, "../../..");

export interface RehearsedRun {
  readonly options: RehearsalOptions;
  readonly code: number;
  /** The run's folder, which has the Pulumi backend with the dev stack. */
  readonly runDir: string;
  /** The claims that fail, or else the last lines that it printed. */
  readonly why: string;
  /** What the leak scan found, in words. */
  readonly leaks: readonly string[];
}

/** Runs a rehearsal under the leak scan, which does not change what the rehearsal does or prints. */
export async function rehearse(...args: string[]): Promise<RehearsedRun> {
  const options = parseOptions(args);
  // The leak scan needs the rehearsal's cluster before the rehearsal starts.
  await up(console.log, undefined, options.replicas === 1 ? 1 : undefined);
  process.env["KUBECONFIG"] = kubeconfigPath();
  const watched = cacheDir("runs", `e2e-${Date.now()}`);
  const watch = await watchLeaks(kubeClient(loadKubeConfig()), watched);
  const loud = loudEnv(watched);
  const child = spawn(process.execPath, ["rehearsal/rehearse.ts", ...args], {
    cwd: CHECKOUT,
    env: { ...process.env, ...loud },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk: Buffer) => {
      output += chunk.toString("utf8");
      process.stdout.write(chunk);
    });
  const code = await new Promise<number>((done, reject) => {
    child.on("error", reject);
    child.on("close", (status) => done(status ?? -1));
  });
  const runDir = /run folder: (.*)/.exec(output)?.[1] ?? "";
  const why = output.match(/FAILS: .*/g)?.join("; ") ?? output.slice(-400);
  return { options, code, runDir, why, leaks: await watch.stop(runDir) };
}

export function reportOf({ runDir }: RehearsedRun): RunReport {
  return JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
}

/** A missed aim, such as a failed request outside the cutover, leaves the exit code at 0. These tests demand the aims, too. */
export function assertEveryClaimHolds({ claims }: RunReport): void {
  assert.deepEqual(
    claims.filter(({ holds }) => !holds),
    [],
  );
}
