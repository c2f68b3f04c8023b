// Finds the Helm values with which the official chart renders an edit. They are printed, so none may be secret.
import { at, listAt, nameOf, textAt } from "../../cluster/fields";
import type { KubeObject } from "../../cluster/kubeObject";
import { serverContainer } from "../../cluster/serverContainer";
import { SERVER_FIELD, type Edit } from "./edit";

type Values = Record<string, unknown>;

/** The fields of the StatefulSet that a single value below `server` sets. */
const PLAIN_VALUES: Readonly<Record<string, string>> = {
  "spec.updateStrategy.type": "updateStrategyType",
  "spec.podManagementPolicy": "podManagementPolicy",
  "spec.template.spec.terminationGracePeriodSeconds": "terminationGracePeriodSeconds",
  "spec.template.spec.priorityClassName": "priorityClassName",
  "spec.template.spec.hostNetwork": "hostNetwork",
  [`${SERVER_FIELD}.env[BAO_LOG_LEVEL].value`]: "logLevel",
  [`${SERVER_FIELD}.env[BAO_LOG_FORMAT].value`]: "logFormat",
};

/** Returns the values for OpenBao's chart that keep the edit, or undefined if there are no obvious ones. */
export function keepingValues(edit: Edit, release: string): Values | undefined {
  const { object, live, wanted } = edit;
  if (isServerImage(edit, release)) return { server: { image: imageValues(String(live), String(wanted)) } };
  if (object.kind === "Service") return serviceValues(edit, release);
  const server =
    object.kind === "StatefulSet" && nameOf(object) === release ? workloadValues(edit) : undefined;
  return server && { server };
}

export function isServerImage({ object, field }: Edit, release: string): boolean {
  return object.kind === "Pod" || (nameOf(object) === release && field === `${SERVER_FIELD}.image`);
}

function imageValues(live: string, wanted: string): Values {
  const [, registry = "docker.io", repository, tag = "latest", digest = ""] =
    /^(?:([^/]*[.:][^/]*|localhost)\/)?([^:@]+)(?::([^@]+))?(@.+)?$/.exec(live) ?? [];
  const isSameRepository = wanted.startsWith(`${registry}/${repository}:`);
  return { ...(!isSameRepository && { registry, repository }), tag: `${tag}${digest}` };
}

function serviceValues({ object, field, live }: Edit, release: string): Values | undefined {
  const isUi = nameOf(object) === `${release}-ui`;
  if (!isUi && nameOf(object) !== release) return undefined;
  const nest = (values: Values): Values => (isUi ? { ui: values } : { server: { service: values } });
  if (field === "spec.publishNotReadyAddresses") return nest({ publishNotReadyAddresses: live === true });
  if (!/^spec\.(?:type|externalTrafficPolicy|ports\[https?\]\.nodePort)$/.test(field)) return undefined;
  const [type, nodePort] = [at(object, "spec", "type"), at(object, "spec", "ports", 0, "nodePort")];
  const policy = at(object, "spec", "externalTrafficPolicy");
  return nest({
    [isUi ? "serviceType" : "type"]: type,
    ...(nodePort !== undefined && { [isUi ? "serviceNodePort" : "nodePort"]: nodePort }),
    // The chart renders its own policy as soon as the type allows one.
    ...(policy !== undefined && { externalTrafficPolicy: policy }),
  });
}

function workloadValues({ object, field, live, path }: Edit): Values | undefined {
  const plain = PLAIN_VALUES[field];
  if (plain !== undefined) return { [plain]: live ?? null };
  if (field.startsWith("spec.volumeClaimTemplates")) return claimValues(at(path, 2, "item"), field, live);
  if (!field.startsWith(`${SERVER_FIELD}.`)) return undefined;
  const [part = "", ...below] = path.slice(5).filter((step) => typeof step === "string");
  if (part === "imagePullPolicy") return { image: { pullPolicy: live } };
  if (part === "resources")
    return { resources: below.reduceRight<unknown>((inner, key) => ({ [key]: inner }), live ?? null) };
  const probe = /^(?:readiness|liveness)Probe$/.test(part) ? probeValues(object, part, below[0]) : undefined;
  return probe && { [part]: probe };
}

function claimValues(claim: unknown, field: string, live: unknown): Values | undefined {
  const key = field.endsWith(".storage")
    ? "size"
    : field.endsWith(".storageClassName")
      ? "storageClass"
      : undefined;
  return key && { [`${nameOf(claim)}Storage`]: { [key]: live ?? null } };
}

function probeValues(set: KubeObject, name: string, key = "httpGet"): Values | undefined {
  const probe = at(serverContainer(listAt(set, "spec", "template", "spec", "containers")), name);
  if (probe === undefined) return { enabled: false };
  if (/(?:Seconds|Threshold)$/.test(key)) return { [key]: at(probe, key) ?? 0 };
  const path = textAt(probe, "httpGet", "path");
  return path?.startsWith("/v1/sys/")
    ? { enabled: true, path, port: at(probe, "httpGet", "port") }
    : undefined;
}
