// A model of the chart's Services, of the EndpointSlice controller, and of a client of the main Service.
import type { V1Pod, V1Service } from "@kubernetes/client-node";
import { at } from "../../../components/cluster/fields.ts";
import { isPodReady } from "../../../components/server/endpoints.ts";
import type { FakeKube } from "../fakes/fakeKube.ts";
import { selects } from "../fakes/fakeKubeRules.ts";
import { NS } from "../fixtures/gateFixture.ts";
import { LABELS } from "../fixtures/workloadObjects.ts";
import type { Servers } from "./servers.ts";

const pathOf = (service: string) => `${NS}/services/${service}`;

export class Services {
  private readonly kube: FakeKube;
  private readonly servers: Servers;

  constructor(kube: FakeKube, servers: Servers) {
    this.kube = kube;
    this.servers = servers;
    kube.answer("get", /endpointslices$/, (_path, query) => ({
      items: ["openbao", "openbao-active"]
        .filter((service) => kube.peek(pathOf(service)) !== undefined)
        .map((service) => ({
          metadata: { labels: { "kubernetes.io/service-name": service } },
          endpoints: this.podsBehind(service).map((name) => ({
            addresses: ["10.0.0.1"],
            targetRef: { name },
          })),
        }))
        .filter((slice) => selects(slice, query)),
    }));
  }

  /** Applies the chart's Services. As with Helm's three-way merge, a label that was added to a selector stays. */
  apply(values: object, metadata: object): void {
    const publishNotReadyAddresses = at(values, "server", "service", "publishNotReadyAddresses") ?? true;
    const put = (service: string, selector: object) =>
      this.kube.patch(pathOf(service), { metadata, spec: { selector, publishNotReadyAddresses } });
    put("openbao", LABELS);
    if (at(values, "server", "ha", "enabled") === true)
      put("openbao-active", { ...LABELS, "openbao-active": "true" });
  }

  /** Returns why a client of the main Service may get no answer, or undefined if every endpoint serves it. */
  whyNotServed(): string | undefined {
    const pods = this.podsBehind("openbao");
    if (pods.length === 0) return "the main Service has no endpoint";
    const failing = pods.find((pod) => !this.servers.isServing(pod));
    return failing && `the main Service routes to ${failing}, which cannot serve a request`;
  }

  private podsBehind(service: string): string[] {
    const spec = this.kube.peek<V1Service>(pathOf(service))?.spec;
    if (spec?.selector === undefined) return [];
    const isSelected = ({ metadata }: V1Pod) =>
      Object.entries(spec.selector!).every(([label, value]) => metadata!.labels![label] === value);
    return [0, 1, 2]
      .flatMap((n) => this.kube.peek<V1Pod>(`${NS}/pods/openbao-${n}`) ?? [])
      .filter((pod) => isSelected(pod) && (spec.publishNotReadyAddresses === true || isPodReady(pod)))
      .map(({ metadata }) => metadata!.name!);
  }
}
