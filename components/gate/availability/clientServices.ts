// Works out whether the chart's Services can send a client to a server that cannot answer.
import { matches } from "../../cluster/fields.ts";
import type { PodView } from "../../cluster/readWorkload.ts";
import { SERVICE_VALUES, servicesOf, type ServiceValue } from "../../release/values/serviceValues.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { ACTIVE_LABEL } from "../../chart/objects.ts";

export interface ClientService {
  readonly name: string;
  /** The Helm value that makes the Service include pods that are not ready. Absent if it includes none. */
  readonly publishedBy?: ServiceValue;
  /** True if the Service selects sealed servers, and the readiness probe may report them as ready. */
  readonly trustsWeakProbe: boolean;
  /** The pods to which the Service sends clients at this moment. */
  readonly pods: readonly string[];
  /** The pods behind the Service whose servers cannot answer at this moment. */
  readonly failingPods: readonly string[];
}

/** Returns the chart's Services for clients, or undefined if the cluster could not be read. */
export function clientServices(facts: StatusFacts, release: string): ClientService[] | undefined {
  const { services, pods } = facts;
  const set = valueOr(facts.statefulSet, undefined);
  if (!services.known || !pods.known || set === undefined) return undefined;
  return services.value.flatMap(({ name, selector, publishesNotReady }) => {
    const value = SERVICE_VALUES.find((one) => servicesOf(one, release).includes(name));
    if (value === undefined) return [];
    const isBehind = ({ labels, phase, ready, terminating }: PodView): boolean =>
      phase === "Running" && matches(selector, labels) && (publishesNotReady || (ready && !terminating));
    // A sealed server is not labelled as active, but a leader that hangs keeps its label and its open port.
    const isProbeEnough =
      selector[ACTIVE_LABEL] === "true" ? ["http", "exec"].includes(set.readiness) : set.rejectsSealed;
    return {
      name,
      ...(publishesNotReady && { publishedBy: value }),
      trustsWeakProbe: !isProbeEnough,
      pods: pods.value.filter(isBehind).map((pod) => pod.name),
      failingPods: pods.value
        .filter((pod) => isBehind(pod) && cannotAnswer(facts, pod))
        .map((pod) => pod.name),
    };
  });
}

export function isUnprotected({ publishedBy, trustsWeakProbe }: ClientService): boolean {
  return publishedBy !== undefined || trustsWeakProbe;
}

/** A ready pod that gives this program no answer does not count, because the port-forward may be at fault. */
function cannotAnswer({ servers }: StatusFacts, { name, ready }: PodView): boolean {
  const answer = servers[name];
  return answer?.known === true ? answer.value.seal.sealed : !ready;
}
