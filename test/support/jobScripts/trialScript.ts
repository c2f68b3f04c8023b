import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { readJobScripts } from "../../../components/jobs/jobFiles.ts";
import { migrateConfigs } from "../../../components/jobs/migrateConfigs.ts";
import { blankConfig, trialConfig } from "../../../components/openbao/config/loopbackConfig.ts";
import { openBaoAt, type OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { health, sealStatusIfUp, unseal } from "../../../components/openbao/openBaoStatus.ts";
import { DEFAULT_MAX_ENTRY_BYTES } from "../../../components/run/entrySize.ts";
import type { RunningTestServer } from "../../../components/server/testServer.ts";

const SOURCE =
  'listener "tcp" {\n  address = "[::]:8200"\n}\nstorage "file" {\n  path = "/openbao/data"\n}\n';

export interface TrialOptions {
  /** The subfolder `data` is the volume, with the file storage of a stopped server. */
  readonly folder: string;
  /** The server's binary. */
  readonly bao: string;
  /** Two free ports, this one and the next. */
  readonly port: number;
  readonly key: string;
  readonly token: string;
  readonly quiet: readonly string[];
  /** The storage paths of the mounts whose entries only the test server of start 4 gets. @default none */
  readonly unloaded?: readonly string[];
  /** A `seal` stanza, or other settings of the source's config. @default none */
  readonly seal?: string;
  /** Variables of the pod. */
  readonly env?: Readonly<Record<string, string>>;
  /** If set, trialBack.sh runs instead of trial.sh, and this function fills its empty Raft server. */
  readonly back?: (running: RunningTestServer) => Promise<void>;
}

export interface TrialEnd {
  readonly code: number;
  readonly result: Record<string, unknown>;
  readonly lines: readonly string[];
}

/**
 * Runs trial.sh as the Job does, with the real server, on a folder in place of the volume.
 * @param at what the caller does at each start; the copy is unsealed then
 */
export async function runTrial(
  { folder, bao, port, key, token, quiet, unloaded = [], seal = "", env = {}, back }: TrialOptions,
  at: (start: number, copy: OpenBao) => Promise<void>,
): Promise<TrialEnd> {
  const data = join(folder, "data");
  const [work, job, bin, source] = ["work", "job", "bin", "source"].map((name) => join(folder, name)) as [
    string,
    string,
    string,
    string,
  ];
  for (const one of [work, job, bin]) mkdirSync(one, { recursive: true });
  symlinkSync(data, source);
  symlinkSync(bao, join(bin, "bao"));
  const moved = (text: string) =>
    text
      .replaceAll("/openbao/data", data)
      .replaceAll("/openbao/source", source)
      .replaceAll("/scratch", work)
      .replaceAll("/dev/termination-log", join(folder, "message"))
      .replaceAll("/job/", `${job}/`)
      .replaceAll("127.0.0.1:8200", `127.0.0.1:${port}`)
      .replaceAll("127.0.0.1:8201", `127.0.0.1:${port + 1}`);
  const server = { path: "/scratch/raft", nodeId: "openbao-0", address: "openbao-0.openbao-internal:8201" };
  const onRaft = trialConfig(SOURCE + seal, {
    ...server,
    maxEntryBytes: DEFAULT_MAX_ENTRY_BYTES,
    rawStorage: true,
  });
  const onFiles = trialConfig(SOURCE + seal, {
    ...server,
    path: "/scratch/file",
    oldStorage: "file",
    maxEntryBytes: DEFAULT_MAX_ENTRY_BYTES,
    rawStorage: back === undefined,
  });
  const script = back === undefined ? "trial.sh" : "trialBack.sh";
  const files = {
    ...migrateConfigs("openbao", DEFAULT_MAX_ENTRY_BYTES),
    "start-1.hcl": onRaft,
    "start-2.hcl": onRaft,
    "start-3.hcl": onFiles,
    "start-4.hcl": onRaft,
    ...(back && {
      "start-0.hcl": blankConfig({ ...server, path: "/scratch/source" }),
      "start-2.hcl": onFiles,
    }),
    ...readJobScripts({ script }),
    quiet: quiet.join("\n"),
    unloaded: unloaded.map((path) => `${path}\n`).join(""),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(job, name), moved(text));
  const child = spawn("sh", [join(job, script)], {
    env: { ...process.env, ...env, PATH: `${bin}:${process.env["PATH"]}` },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  const ended = once(child, "close") as Promise<[number]>;
  const copy = openBaoAt(`http://127.0.0.1:${port}`);
  const seen = async (look: () => boolean | Promise<boolean>) => {
    while (child.exitCode === null && !(await look())) await delay(100);
  };
  await back?.({ pod: "", bao: copy, waitForLogLine: (line) => seen(() => lines.includes(line)) });
  for (const start of env["ONLY_CONTROL"] === "yes" ? [3] : unloaded.length > 0 ? [1, 2, 4, 3] : [1, 2, 3]) {
    await seen(() => lines.includes(`@start ${start}`));
    await seen(async () => (await sealStatusIfUp(copy))?.initialized === true);
    await unseal(copy, key).catch(() => undefined);
    await seen(async () => (await health(copy)) === 200);
    if (child.exitCode === null)
      await at(start, copy).catch((error: unknown) => {
        // The script stops its server, and then exits.
        child.kill();
        throw error;
      });
    await seen(() => lines.includes(`@open ${start}`));
    await copy.request("PUT", "/v1/sys/seal", { token }).catch(() => undefined);
  }
  const [code] = await ended;
  copy.close();
  return {
    code,
    lines,
    result: JSON.parse(readFileSync(join(folder, "message"), "utf8")) as Record<string, unknown>,
  };
}
