// Tells the user how an unsealer has to address the servers.
import { bao, commandLine, docsPath } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { ANY_PLACE } from "../../findingLines.ts";
import { migrationHasBegun, isPastStage } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import type { UnsealerView } from "../../read/workloads/readUnsealers.ts";
import { neededServices } from "../../derived/unsealers.ts";
import { headlessService } from "../../../chart/objects.ts";

/** Returns the address of one server. It resolves while the server is sealed, and before the migration, too. */
export function podAddress(ordinal: string, config: MigrationConfig, state?: ClusterState): string {
  const { release, namespace } = config;
  return `${schemeOf(config, state)}://${release}-${ordinal}.${headlessService(release)}.${namespace}.svc:8200`;
}

export function unsealerRemedy(
  config: MigrationConfig,
  state?: ClusterState,
  found: readonly UnsealerView[] = [],
): RemedyPart[] {
  const inServerPod = found.filter(({ part }) => part !== undefined);
  const isPastLand = state !== undefined && isPastStage(state, "land");
  const parts: RemedyPart[] = [];
  if (found.length === 0 || inServerPod.length < found.length)
    parts.push(
      "Give the unsealer the address of each pod. This script skips a pod that does not exist yet. Mount the required key shares from their Secret, each as one file, and list the files in place of KEY_FILES:",
      { snippet: unsealScript(config, state) },
    );
  if (inServerPod.length > 0)
    parts.push(
      `A hook or sidecar of the server has to use ${schemeOf(config, state)}://127.0.0.1:8200. Change it in the Helm values, before the cutover or after stage land, and restart the pods.`,
    );
  if (schemeOf(config, state) === "https")
    parts.push(
      "BAO_CACERT has to name the CA's file, and BAO_TLS_SERVER_NAME a name in the server's certificate.",
    );
  if (found.some((one) => one.state === "finished"))
    parts.push("Delete a finished Job or pod that you no longer need.");
  if (found.some(({ target }) => target.kind === "services" && target.isRouted))
    parts.push(
      "From the cutover on, the chart's Ingress and routes lead only to the leader, and never to a sealed server.",
    );
  if (state !== undefined && migrationHasBegun(state) && !isPastLand)
    parts.push(
      "If the migration has paused the tool that deploys the unsealer, change both its source and the object in the cluster.",
    );
  const needed = found.flatMap((one) => neededServices(one, config.release));
  const closed = (state === undefined ? [] : valueOr(state.services, [])).find(
    ({ name, publishesNotReady }) => needed.includes(name) && !publishesNotReady,
  );
  if (closed !== undefined)
    parts.push(
      `The Service ${closed.name} already leaves out pods that are not ready, so an unsealer that uses it is cut off from them now.`,
    );
  else if (config.replicas > 1 && needed.length > 0)
    parts.push(
      isPastLand
        ? "Once the unsealer is changed, the status command says whether the Helm values still let clients reach a sealed server."
        : "Until the unsealer is changed, the migration leaves the Service as it is, so clients can reach a sealed server. A run before stage land then adds the value publishNotReadyAddresses: false. A waiver of this check adds it, too, so waive it only if no unsealer needs the Service.",
    );
  return [...parts, `${docsPath("unsealers.md")} has a complete example.`];
}

/** `bao status` exits with 2 for a sealed server. The key goes through a pipe, so that it is in no argument. */
function unsealScript(config: MigrationConfig, state?: ClusterState): string[] {
  const { release, replicas, tls } = config;
  const inPod = (...args: string[]) => commandLine(bao(...args), ANY_PLACE);
  const serverName = tls?.serverName ?? `${release}-$n.${headlessService(release)}`;
  return [
    `for n in ${Array.from({ length: replicas }, (_, n) => n).join(" ")}; do`,
    `  export BAO_ADDR=${podAddress("$n", config, state)}`,
    ...(schemeOf(config, state) === "https" ? [`  export BAO_TLS_SERVER_NAME=${serverName}`] : []),
    "  for file in KEY_FILES; do",
    `    code=0; ${inPod("status")} > /dev/null || code=$?`,
    '    [ "$code" = 2 ] || break',
    `    tr -d '\\n' < "$file" | ${inPod("write", "sys/unseal", "key=-")} || break`,
    "  done",
    "done",
  ];
}

function schemeOf({ tls }: MigrationConfig, state?: ClusterState): "http" | "https" {
  const listensWithTls = state && valueOr(state.serverConfig, undefined)?.tls;
  return (listensWithTls ?? tls !== undefined) ? "https" : "http";
}
