import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { CGROUP } from "../../../rehearsal/cluster/layout.ts";
import { followJobLogs } from "../onCluster/jobLogs.ts";
import { watchProcesses } from "./processWatch.ts";
import { type ProcessText, leakedPlaces } from "../../../rehearsal/claims/leaks/leakedPlaces.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { readStoredKeys } from "../../../rehearsal/claims/leaks/knownKeys.ts";

/** Every run has these processes. If the watch did not see one of them, it cannot have seen a leak there. */
const ALWAYS_SEEN = ["pulumi up", "launch.mjs", "bao server"];

export interface LeakWatch {
  /**
   * Ends the watch, and removes its copies unless there is a finding.
   * @param runDir the run's own folder
   * @returns a message for each place with a leaked secret, and for each kind of place of which nothing was
   * seen
   */
  stop(runDir: string): Promise<string[]>;
}

/**
 * Returns the environment that makes Pulumi write everything to `folder`: its temporary files, the most
 * verbose logs of the CLI and its plugins, and each message between them. Pulumi's own output does not
 * change.
 */
export function loudEnv(folder: string): NodeJS.ProcessEnv {
  const tmp = tmpOf(folder);
  mkdirSync(tmp, { recursive: true, mode: 0o700 });
  return {
    TMPDIR: tmp,
    PULUMI_OPTION_VERBOSE: "11",
    PULUMI_OPTION_LOGFLOW: "true",
    PULUMI_DEBUG_GRPC: messagesOf(folder),
  };
}

/**
 * The leak scan that every test on the throw-away cluster ends with. It watches this process, what it starts, and the
 * cluster's own processes, and copies the Jobs' logs into `folder`; runs of Pulumi get `loudEnv` of the same folder.
 * @param root the process that is watched with what it starts
 */
export async function watchLeaks(kube: KubeClient, folder: string, root = process.pid): Promise<LeakWatch> {
  const keys = await readStoredKeys(kube);
  const processes = watchProcesses(root, { cgroup: CGROUP });
  const jobLogs = followJobLogs(kube, SOURCE_NAMESPACE, join(folder, "jobs"));
  return {
    stop: async (runDir) => {
      const [words, jobs] = await Promise.all([processes.stop(), jobLogs.stop()]);
      // This is no finding, because a pod of a killed run may never have logged anything.
      if (jobs.missed.length > 0)
        process.stderr.write(`The leak scan saw no log of these pods: ${jobs.missed.join(", ")}\n`);
      const places = await leakedPlaces({ kube, runDir, throwAway: true, watched: { folder, words, keys } });
      const findings = [
        ...places.map((place) => `a secret leaked into ${place}`),
        ...unseen(folder, words, jobs.copied),
      ];
      if (findings.length === 0) rmSync(folder, { recursive: true, force: true });
      return findings;
    },
  };
}

/** Reports the kinds of place of which nothing was seen, because the scan proves nothing about them. */
function unseen(folder: string, words: readonly ProcessText[], jobs: readonly string[]): string[] {
  const messages = messagesOf(folder);
  const logs = existsSync(tmpOf(folder)) ? readdirSync(tmpOf(folder)) : [];
  return [
    ...ALWAYS_SEEN.filter((program) => !words.some(({ text }) => text.includes(program))).map(
      (program) => `no process "${program}" was seen`,
    ),
    ...(jobs.length > 0 ? [] : ["no log of a Job was copied"]),
    ...(logs.some((name) => name.startsWith("pulumi.")) ? [] : ["pulumi wrote no log"]),
    ...(existsSync(messages) && statSync(messages).size > 0 ? [] : ["pulumi wrote no messages"]),
  ];
}

function tmpOf(folder: string): string {
  return join(folder, "tmp");
}

function messagesOf(folder: string): string {
  return join(tmpOf(folder), "messages.json");
}
