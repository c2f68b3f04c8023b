import { join } from "node:path";
import { PassThrough, Writable } from "node:stream";
import { Exec } from "@kubernetes/client-node";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary";

/** Where a `kubectl exec` runs what. */
interface PodCommand {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly words: string[];
}

/** Pure. @throws Error for any other command */
export function podCommandOf(command: string): PodCommand {
  const [, namespace, pod, container, words] =
    / -n (\S+).* exec -it (\S+) -c (\S+) -- (.+)$/.exec(command) ?? [];
  if (namespace === undefined || pod === undefined || container === undefined || words === undefined)
    throw new Error(`found "${command}", expected kubectl -n NAMESPACE exec -it POD -c CONTAINER -- COMMAND`);
  // The command that verifies a new key share passes a script in double quotes to `sh -c`.
  const split = [...words.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  return { namespace, pod, container, words: split };
}

/**
 * Does what a `kubectl exec -it` does, by the API: the terminal is the pod's, so this machine needs none.
 * @param home has the kubeconfig
 * @param answer gets all that the terminal has shown so far, and gives what to type
 * @returns what the terminal showed
 */
export async function inPodTerminal(
  command: string,
  home: string,
  timeoutMs: number,
  answer: (shown: string) => string,
): Promise<string> {
  const { namespace, pod, container, words } = podCommandOf(command);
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
    const bound = setTimeout(() => socket.terminate(), timeoutMs);
    await new Promise((resolve) => socket.once("close", resolve));
    clearTimeout(bound);
    return shown;
  } catch (error) {
    // In kubectl's words, by which a key holder knows a pod that is gone.
    const said = String((error as { message?: unknown }).message);
    return said.includes("404") ? "Error from server (NotFound)" : said;
  }
}
