import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { KubeError, type KubeClient } from "../../components/cluster/kubeClient.ts";
import { KubeTransport } from "../../components/cluster/kubeTransport.ts";

const SILENCE_MS = 30_000;
const OVERLAP_SECONDS = 5;
const REOPEN_MS = 250;

/** A pod's log that is being copied to a local file. */
export interface FollowedPodLog {
  /**
   * Signals that the container has exited, so that copying stops once the next log stream has been read to
   * its end.
   */
  containerEnded(): void;
  /**
   * Waits at most `seconds` for the log to end.
   * @returns all lines copied so far
   * @throws the error that interrupted the copying, if any
   */
  finish(seconds: number): Promise<string[]>;
}

/**
 * Copies a container's log to `file` (mode 0600) while it is written, so that the kubelet's log rotation
 * loses nothing. A broken stream is reopened from a few seconds earlier, so lines may be duplicated but are
 * not lost.
 * @param path the API path of the pod's log
 * @param onLine receives each line, and returns true if that line is the last one
 * @param container needed if the pod has several containers
 */
export function followPodLog(
  kube: KubeClient,
  path: string,
  file: string,
  onLine: (line: string) => boolean,
  container?: string,
): FollowedPodLog {
  const transport = new KubeTransport(kube.config);
  const target = openSync(file, "a", 0o600);
  let over = false;
  let ended = false;
  let newestMs = 0;
  const take = (line: string): boolean => {
    if (over) return false;
    newestMs = Date.now();
    writeSync(target, `${line}\n`);
    over = onLine(line);
    return !over;
  };
  const copy = async (): Promise<void> => {
    while (!over) {
      const back = newestMs === 0 ? 0 : Math.ceil((Date.now() - newestMs) / 1000) + OVERLAP_SECONDS;
      const query = {
        follow: "true",
        ...(container !== undefined && { container }),
        ...(back > 0 && { sinceSeconds: String(back) }),
      };
      const isLast = ended;
      try {
        await transport.lines({ method: "GET", path, query, timeoutMs: SILENCE_MS }, take);
        if (isLast) over = true;
      } catch (error) {
        if (!(error instanceof KubeError)) throw error;
        // Stop if the pod is gone. After any other API error, the stream is reopened.
        if (error.status === 404) over = true;
      }
      if (!over) await delay(REOPEN_MS);
    }
  };
  const copied = copy();
  // Prevent an unhandled rejection. finish() throws the error, and may be called much later.
  copied.catch(() => undefined);
  return {
    containerEnded: () => {
      ended = true;
    },
    finish: async (seconds) => {
      const timeout = new AbortController();
      const waited = delay(seconds * 1000, undefined, { signal: timeout.signal }).catch(() => undefined);
      try {
        await Promise.race([copied, waited]);
      } finally {
        over = true;
        timeout.abort();
        closeSync(target);
      }
      return readFileSync(file, "utf8").split("\n");
    },
  };
}
