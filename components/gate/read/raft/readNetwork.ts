import { booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "../../../cluster/fields.ts";
import { exposureOf } from "../../../cluster/exposure.ts";

export interface ServiceView {
  readonly name: string;
  readonly selector: Readonly<Record<string, string>>;
  readonly headless: boolean;
  readonly publishesNotReady: boolean;
  /** Present if it is reachable from outside the cluster. */
  readonly isExposed?: true;
  /** The names of its annotations. */
  readonly annotations: readonly string[];
}

export function serviceView(object: unknown): ServiceView {
  return {
    name: nameOf(object),
    selector: labelsAt(object, "spec", "selector"),
    headless: textAt(object, "spec", "clusterIP") === "None",
    publishesNotReady: booleanAt(object, "spec", "publishNotReadyAddresses") === true,
    ...(exposureOf(object) !== undefined && { isExposed: true }),
    annotations: Object.keys(labelsAt(object, "metadata", "annotations")),
  };
}

/** The pods behind a Service, according to its EndpointSlices. */
export interface EndpointsView {
  readonly service: string;
  /** False if the Service has no EndpointSlice. Kubernetes keeps an empty one for a Service that selects no pod. */
  readonly exists: boolean;
  readonly pods: readonly string[];
}

export function endpointsView(slices: readonly unknown[], service: string): EndpointsView {
  const own = slices.filter(
    (slice) => labelsAt(slice, "metadata", "labels")["kubernetes.io/service-name"] === service,
  );
  const pods = own
    .flatMap((slice) => listAt(slice, "endpoints"))
    .map((endpoint) => textAt(endpoint, "targetRef", "name") ?? textsAt(endpoint, "addresses")[0] ?? "?");
  return { service, exists: own.length > 0, pods: [...new Set(pods)].sort() };
}
