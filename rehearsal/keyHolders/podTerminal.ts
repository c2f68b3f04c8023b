import { join } from "node:path";
import { PassThrough, Writable } from "node:stream";
import { Exec } from "@kubernetes/client-node";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary.ts";

/** The parts of a `kubectl exec` command: the target container and the arguments to run in it. */
interface PodCommand {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly words: string[];
}

/**
 * Parses a `kubectl exec -it` command line.
 * @throws Error for any other command
 */
export function parsePodCommand(command: string): PodCommand {
  const [, namespace, pod, container, words] =
    / -n (\S+).* exec -it (\S+) -c (\S+) -- (.+)$/.exec(command) ?? [];
  if (namespace === undefined || pod === undefined || container === undefined || words === undefined)
    throw new Error(`found "${command}", expected kubectl -n NAMESPACE exec -it POD -c CONTAINER -- COMMAND`);
  // The command that verifies a new key share passes a script in double quotes to `sh -c`.
  const split = [...words.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  return { namespace, pod, container, words: split };
}

/**
 * Runs a `kubectl exec -it` command through the Kubernetes API. The terminal is allocated in the pod, so this
 * machine does not need one.
 * @param home the home directory that contains the kubeconfig
 * @param answer receives the terminal's whole output so far, and returns the text to type
 * @returns the terminal's output
 */
export async function runInPodTerminal(
  command: string,
  home: string,
  timeoutMs: number,
  answer: (shown: string) => string,
): Promise<string> {
  const { namespace, pod, container, words } = parsePodCommand(command);
  const config = new KubeConfig();
  config.loadFromFile(join(home, ".kube", "config"));
  const keyboard = new PassThrough();
  let shown = "";
  const screen = new Writable({
    write(chunk: Buffer, _encoding, done) {
      shown += chunk.toString("utf8");
      const typed = answer(shown);
      if (typed !== "") keyboard.write(typed);
      done();
    },
  });
  try {
    const socket = await new Exec(config).exec(
      namespace,
      pod,
      container,
      words,
      screen,
      null,
      keyboard,
      true,
    );
    const timer = setTimeout(() => socket.terminate(), timeoutMs);
    await new Promise((resolve) => socket.once("close", resolve));
    clearTimeout(timer);
    return shown;
  } catch (error) {
    // Report a missing pod with kubectl's message, because the simulated key holders match on that text.
    const message = String((error as { message?: unknown }).message);
    return message.includes("404") ? "Error from server (NotFound)" : message;
  }
}
