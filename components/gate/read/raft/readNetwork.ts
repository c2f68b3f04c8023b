import { at, booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "../../../cluster/fields";
import { selectorMatchesLabels } from "../../../cluster/selector";
import { exposureOf } from "../../../cluster/exposure";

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

/** A webhook that can change or refuse a pod. */
export interface WebhookView {
  readonly name: string;
  readonly operations: readonly string[];
}

/**
 * Matches the webhooks of the OpenBao and Vault agent injectors. They are ignored, because they change a pod
 * only once, and only if the pod requests an agent.
 */
const INJECTOR = /^(?:vault\.hashicorp\.com|openbao\.org)$/;

type Labels = Readonly<Record<string, string>>;

/**
 * Returns the webhooks of a MutatingWebhookConfiguration that apply to the server's pods.
 * @param server the labels of the server's pods and of their namespace
 */
export function podWebhooks(
  object: unknown,
  server: { readonly pod: Labels; readonly namespace: Labels },
): WebhookView[] {
  return listAt(object, "webhooks").flatMap((hook) => {
    const rules = listAt(hook, "rules").filter(
      (rule) =>
        textsAt(rule, "resources").some((one) => ["pods", "*", "pods/*", "*/*"].includes(one)) &&
        (at(rule, "apiGroups") === undefined ||
          textsAt(rule, "apiGroups").some((one) => ["", "*"].includes(one))),
    );
    const selects =
      selectorMatchesLabels(at(hook, "objectSelector") ?? {}, server.pod) &&
      selectorMatchesLabels(at(hook, "namespaceSelector") ?? {}, server.namespace);
    if (rules.length === 0 || !selects || INJECTOR.test(textAt(hook, "name") ?? "")) return [];
    const operations = [...new Set(rules.flatMap((rule) => textsAt(rule, "operations")))].sort();
    return [{ name: `${nameOf(object)}/${textAt(hook, "name") ?? "?"}`, operations }];
  });
}
