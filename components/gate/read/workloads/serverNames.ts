// Collects the names and addresses under which a workload can reach the servers.
import { at, labelsAt, listAt, matches, nameOf, numberAt, textAt, textsAt } from "../../../cluster/fields.ts";
import { chartServices, headlessService } from "../../../chart/objects.ts";

export interface ServerNames {
  readonly namespace: string;
  readonly release: string;
  /** The Services that select the servers. */
  readonly services: readonly string[];
  /** The other Services of the namespace. */
  readonly otherServices: readonly string[];
  /** The chart's Services that do not exist although the followers do, because the Helm values disable them. */
  readonly disabled: readonly string[];
  /** The IP addresses of the servers' Services, and the host names of the routes to them. */
  readonly aliases: readonly Alias[];
}

export interface Alias {
  readonly host: string;
  readonly service: string;
  readonly isRouted: boolean;
}

/** @param routes the namespace's Ingresses and HTTPRoutes */
export function serverNames(
  { namespace, release }: Pick<ServerNames, "namespace" | "release">,
  set: unknown,
  allServices: readonly unknown[],
  routes: readonly unknown[],
): ServerNames {
  const labels = labelsAt(set, "spec", "template", "metadata", "labels");
  const selecting = allServices.filter(
    (one) => at(one, "spec", "selector") !== undefined && matches(labelsAt(one, "spec", "selector"), labels),
  );
  const services = [...chartServices(release), headlessService(release), ...selecting.map(nameOf)];
  const isComplete = selecting.length > 0 && (numberAt(set, "spec", "replicas") ?? 0) > 1;
  const aliasesOf = (object: unknown, service: string, isRouted: boolean): Alias[] =>
    services.includes(service) ? hostsOf(object).map((host) => ({ host, service, isRouted })) : [];
  return {
    namespace,
    release,
    services,
    otherServices: allServices.map(nameOf).filter((name) => !services.includes(name)),
    disabled: isComplete ? services.filter((name) => !allServices.some((one) => nameOf(one) === name)) : [],
    aliases: [
      ...allServices.flatMap((one) => aliasesOf(one, nameOf(one), false)),
      ...routes.flatMap((one) => backendsOf(one).flatMap((service) => aliasesOf(one, service, true))),
    ],
  };
}

function hostsOf(object: unknown): string[] {
  return [
    textAt(object, "spec", "clusterIP"),
    ...textsAt(object, "spec", "hostnames"),
    ...listAt(object, "spec", "rules").map((rule) => textAt(rule, "host")),
    ...listAt(object, "status", "loadBalancer", "ingress").map(
      (one) => textAt(one, "ip") ?? textAt(one, "hostname"),
    ),
  ].filter((host) => host !== undefined);
}

function backendsOf(route: unknown): string[] {
  const rules = listAt(route, "spec", "rules");
  const paths = rules.flatMap((rule) => listAt(rule, "http", "paths"));
  const backends = [at(route, "spec", "defaultBackend"), ...paths.map((one) => at(one, "backend"))];
  return [
    ...backends.map((one) => textAt(one, "service", "name")),
    ...rules.flatMap((rule) => listAt(rule, "backendRefs")).map((one) => textAt(one, "name")),
  ].filter((name) => name !== undefined);
}
