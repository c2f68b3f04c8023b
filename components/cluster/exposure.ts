import { labelsAt, textAt, textsAt } from "./fields.ts";

/** The annotation with which the operators of tunnels publish a Service, such as tailscale.com/expose. */
const EXPOSE = /\/expose$/;

/** Returns what makes a Service reachable from outside the cluster, such as "type NodePort", or undefined if nothing does. */
export function exposureOf(service: unknown): string | undefined {
  const type = textAt(service, "spec", "type");
  if (type === "LoadBalancer" || type === "NodePort") return `type ${type}`;
  if (textsAt(service, "spec", "externalIPs").length > 0) return "externalIPs";
  const annotations = Object.entries(labelsAt(service, "metadata", "annotations"));
  const [name] = annotations.find(([key, value]) => EXPOSE.test(key) && value !== "false") ?? [];
  return name && `the annotation ${name}`;
}
