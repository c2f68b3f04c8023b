import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import {
  NS,
  raftFixture,
  RELEASE,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { refuse } from "./admissionHazards.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const INGRESS = "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/openbao";

const OF_CHART = { "app.kubernetes.io/managed-by": "Helm", "app.kubernetes.io/instance": "openbao" };

/** Adds the chart's Ingress and Service, as they are in standalone mode. */
export function withIngress(fixture: GateFixture, service: object = {}, metadata: object = {}): GateFixture {
  const paths = [{ path: "/", backend: { service: { name: "openbao", port: { number: 8200 } } } }];
  fixture.kube
    .put(INGRESS, {
      metadata: { labels: OF_CHART },
      spec: { rules: [{ host: "bao.example.test", http: { paths } }] },
    })
    .put(`${NS}/services/openbao`, {
      metadata,
      spec: { ports: [{ port: 8200, nodePort: 31000 }], ...service },
    });
  return fixture;
}

/** Adds an admission rule that refuses the writes for which `refuses` is true. */
export function rule(
  fixture: GateFixture,
  path: RegExp | string,
  refuses: (body: string) => boolean = () => true,
): GateFixture {
  for (const verb of ["create", "mergePatch"])
    fixture.kube.answer(verb, path, (asked, _query, body) => {
      if (!refuses(JSON.stringify(body))) return undefined;
      throw new KubeError(`POST ${asked}: HTTP 422 Invalid denied by a policy`, 422, "Invalid");
    });
  return fixture;
}

/** Takes one verb on one resource away from the user's Role. */
export function mayNot(fixture: GateFixture, verb: "create" | "patch", resource: string): GateFixture {
  fixture.kube
    .fail(verb === "create" ? verb : "mergePatch", new RegExp(`/${resource}(/|$)`), 403, "Forbidden")
    .answer("create", /selfsubjectaccessreviews$/, (_path, _query, body) => {
      const asked = (body as { spec: { resourceAttributes: Record<string, string> } }).spec
        .resourceAttributes;
      return { status: { allowed: asked["verb"] !== verb || asked["resource"] !== resource } };
    });
  return fixture;
}

export const raftWriteHazards: readonly PlantedHazard[] = [
  {
    check: "next-pod-starts",
    title: "a deleted ConfigMap that only an init container reads (F117)",
    plant: (fixture) => {
      const initContainers = [{ name: "prepare", envFrom: [{ configMapRef: { name: "mirror" } }] }];
      fixture.patch(STATEFUL_SET, { spec: { template: { spec: { initContainers } } } });
    },
    found: /^init container prepare needs ConfigMap mirror, which does not exist$/,
  },
  {
    check: "server-pod-admitted",
    title: "a Pod Security level that would refuse the server's next pod, in a migration to one node (F59)",
    config: { replicas: 1 },
    beside: ["one-node"],
    plant: (fixture) => refuse(fixture, /^openbao-0$/, 'violates PodSecurity "restricted:latest"'),
    found: /^Pod openbao-0: HTTP 403 Forbidden violates PodSecurity "restricted:latest"$/,
  },
  {
    check: "server-pod-admitted",
    title: "a policy that refuses the server's pod only once it has the settings for Raft (F59)",
    plant: (fixture) => rule(fixture, `${NS}/pods`, (body) => body.includes("BAO_RAFT_NODE_ID")),
    found: /^Pod openbao-0: HTTP 422/,
  },
  {
    check: "server-pod-admitted",
    title: "a policy that would refuse the server's pod when stage verify restarts it (F59)",
    fixture: raftFixture,
    plant: (fixture) => refuse(fixture, /^openbao-0$/, "denied"),
    found: /^Pod openbao-0: /,
  },
  {
    check: "raft-objects-admitted",
    title: "a policy that refuses a PodDisruptionBudget with maxUnavailable 0 (I36)",
    plant: (fixture) => rule(fixture, /poddisruptionbudgets/, (body) => body.includes('"maxUnavailable":0')),
    found: /^PodDisruptionBudget openbao: HTTP 422 Invalid denied by a policy$/,
  },
  {
    check: "raft-objects-admitted",
    title: "a policy that refuses the Ingress once it leads to the active Service (F54)",
    beside: ["sealed-traffic"],
    plant: (fixture) =>
      rule(withIngress(fixture), INGRESS, (body) => body.includes('"name":"openbao-active"')),
    found: /^Ingress openbao: HTTP 422/,
  },
  {
    check: "raft-objects-admitted",
    title: "a dry run that ends in a server error (F59)",
    plant: ({ kube }) => kube.fail("create", /poddisruptionbudgets/, 500, "InternalError"),
    found: /HTTP 500/,
    remedy: /could not complete the dry run/,
    beside: ["replica-objects-admitted"],
  },
  {
    check: "replica-objects-admitted",
    title: "a policy that allows at most two replicas (F59)",
    plant: (fixture) => rule(fixture, STATEFUL_SET, (body) => body.includes('"replicas":3')),
    found: /^StatefulSet openbao: HTTP 422/,
  },
  {
    check: "raft-objects-tried",
    title: "that the user lacks the permission for a dry run of the PodDisruptionBudget (F59)",
    plant: (fixture) => mayNot(fixture, "create", "poddisruptionbudgets"),
    found: /^you may not create poddisruptionbudgets.policy$/,
  },
  {
    check: "clients-served",
    title: "that the user may not set the pod label that the Ingress will need to reach the server (I7)",
    beside: ["sealed-traffic"],
    plant: (fixture) => mayNot(withIngress(fixture), "patch", "pods"),
    found:
      /^Ingress openbao will lead to the pod with the label openbao-active, and this user may not patch pods/,
  },
  {
    check: "clients-served",
    title: "an external-dns host name that the standby Service would get, too (I7)",
    beside: ["sealed-traffic"],
    plant: (fixture) =>
      withIngress(
        fixture,
        {},
        { annotations: { "external-dns.alpha.kubernetes.io/hostname": "bao.example.test" } },
      ),
    found: /^external-dns would send bao.example.test to Service openbao-standby, too/,
  },
  {
    check: "clients-served",
    title: "a server error in the dry run that labels the server's pod as active (I7)",
    plant: (fixture) =>
      withIngress(fixture).kube.fail("mergePatch", `${NS}/pods/openbao-0`, 500, "InternalError"),
    found: /HTTP 500/,
    remedy: /could not complete the dry run/,
    beside: ["sealed-traffic"],
  },
  {
    check: "added-load-balancers",
    title: "a Service of type LoadBalancer, to which the chart will add two more load balancers",
    beside: ["sealed-traffic"],
    plant: (fixture) => withIngress(fixture, { type: "LoadBalancer" }),
    found: /^the chart would add Service openbao-active and Service openbao-standby with type LoadBalancer/,
    remedy: /server.service.active.enabled and server.service.standby.enabled to false/,
  },
  {
    check: "added-load-balancers",
    title: "a Service of type NodePort, to which the chart will add further ports on every node",
    beside: ["sealed-traffic"],
    plant: (fixture) => withIngress(fixture, { type: "NodePort" }),
    found: /with type NodePort$/,
  },
  {
    check: "added-load-balancers",
    title: "an annotation that publishes the Service through a tunnel, which the new Services would inherit",
    beside: ["sealed-traffic"],
    plant: (fixture) => withIngress(fixture, {}, { annotations: { "tailscale.com/expose": "true" } }),
    found: /with the annotation tailscale.com\/expose$/,
  },
  {
    check: "clients-served",
    title: "an Ingress that would lead to the active Service, which the user has disabled (I7)",
    beside: ["sealed-traffic"],
    plant: (fixture) => {
      const service = { active: { enabled: false }, standby: { enabled: false } };
      withIngress(fixture, { type: "NodePort" }).patch(RELEASE, {
        spec: { values: { server: { service } } },
      });
    },
    found: /^Ingress openbao would use Service openbao-active, which is disabled/,
    remedy: /server.ingress.activeService to false/,
  },
];
