// Runs a command in a container, as `kubectl exec` does. SECURITY.md lists the files that may use this.
import { once, type EventEmitter } from "node:events";
import { Writable } from "node:stream";
import { KubeError } from "./kubeClient.ts";
import { Exec, type KubeConfig } from "./kubernetesLibrary.ts";

const MAX_OUTPUT_BYTES = 1 << 20;

export interface ContainerName {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
}

/**
 * Returns the first MiB of the command's standard output, whatever its exit code is.
 * @throws KubeError if the command cannot be started, with status 403 if the user lacks the permission. Also if it has
 * not ended in time
 */
export async function runInContainer(
  config: KubeConfig,
  { namespace, pod, container }: ContainerName,
  command: readonly string[],
  timeoutMs: number,
): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  let printed = Buffer.alloc(0);
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      printed = Buffer.concat([printed, chunk]).subarray(0, MAX_OUTPUT_BYTES);
      done();
    },
  });
  const run = async (): Promise<void> => {
    const opening = new Exec(config).exec(namespace, pod, container, [...command], output, null, null, false);
    const socket = (await opening) as EventEmitter & { terminate(): void };
    await once(socket, "close", { signal }).finally(() => socket.terminate());
  };
  try {
    await Promise.race([run(), once(signal, "abort")]);
    signal.throwIfAborted();
    return printed.toString();
  } catch (error) {
    if (signal.aborted)
      throw new KubeError(`a command in ${pod} did not end within ${timeoutMs} ms`, 0, "Timeout");
    // The library reports the HTTP status only in its message.
    throw /server response: 403$/.test(String((error as Error).message))
      ? new KubeError("this user may not run a command in a pod (pods/exec)", 403, "Forbidden")
      : new KubeError(`no command could be started in ${pod}`, 0, "NoAnswer");
  }
}
