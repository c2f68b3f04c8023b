// Finds the Helm values with which the official chart renders an edit. They are printed, so none may be secret.
import { isDeepStrictEqual } from "node:util";
import { at, listAt, nameOf, textAt } from "../../cluster/fields.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { merged } from "../values/mergeValues.ts";
import { hiddenTexts } from "./describeEdit.ts";
import { SERVER_FIELD, type Edit } from "./edit.ts";
import { uiService } from "../../chart/objects.ts";
import { helmValues, storageValue, valueIn, VALUES } from "../../chart/values.ts";

type Values = Record<string, unknown>;
type Probe = "readinessProbe" | "livenessProbe";

/** The fields of the StatefulSet that a single value sets. */
const PLAIN_VALUES: Readonly<Record<string, string>> = {
  "spec.updateStrategy.type": VALUES.updateStrategyType,
  "spec.podManagementPolicy": VALUES.podManagementPolicy,
  "spec.template.spec.terminationGracePeriodSeconds": VALUES.terminationGracePeriodSeconds,
  "spec.template.spec.priorityClassName": VALUES.priorityClassName,
  "spec.template.spec.hostNetwork": VALUES.hostNetwork,
};

/** The environment variables for which the chart has a dedicated Helm value, with the path of that value. */
const VARIABLES: Readonly<Record<string, string>> = {
  BAO_LOG_LEVEL: VALUES.logLevel,
  BAO_LOG_FORMAT: VALUES.logFormat,
};

const PROBE_TIMING = /(?:Seconds|Threshold)$/;

/** Returns the values for OpenBao's chart that keep the edit, or undefined if there are no obvious ones. */
export function keepingValues(edit: Edit, release: string): Values | undefined {
  const { object, live, wanted } = edit;
  if (isServerImage(edit, release)) return imageValues(String(live), String(wanted));
  if (object.kind === "Service") return serviceValues(edit, release);
  if (object.kind !== "StatefulSet" || nameOf(object) !== release) return undefined;
  const probe = probeOf(edit);
  if (probe !== undefined) return probeValues(edit, probe);
  const byName = workloadValues(edit);
  return byName && helmValues(byName);
}

/** Returns true if it is known that no Helm value keeps the edit, for example because the release has them already. */
export function isBeyondValues(edit: Edit, release: string): boolean {
  const needed = keepingValues(edit, release);
  if (needed === undefined) {
    const probe = nameOf(edit.object) === release ? probeOf(edit) : undefined;
    return probe !== undefined && /\.httpGet\.(?:scheme|host|httpHeaders)/.test(edit.field);
  }
  // A null removes a default of the chart, which the release's own values do not show.
  const removes = JSON.stringify(needed).includes(":null");
  return !removes && edit.appliedValues !== undefined && hasValues(edit.appliedValues, needed);
}

export function hasValues(values: Values, needed: Values): boolean {
  return isDeepStrictEqual(merged(values, needed), merged(values, {}));
}

export function isServerImage({ object, field }: Edit, release: string): boolean {
  return object.kind === "Pod" || (nameOf(object) === release && field === `${SERVER_FIELD}.image`);
}

function imageValues(live: string, wanted: string): Values {
  const [, registry = "docker.io", repository, tag = "latest", digest = ""] =
    /^(?:([^/]*[.:][^/]*|localhost)\/)?([^:@]+)(?::([^@]+))?(@.+)?$/.exec(live) ?? [];
  const isSameRepository = wanted.startsWith(`${registry}/${repository}:`);
  return helmValues({
    ...(!isSameRepository && { [VALUES.imageRegistry]: registry, [VALUES.imageRepository]: repository }),
    [VALUES.imageTag]: `${tag}${digest}`,
  });
}

function serviceValues({ object, field, live }: Edit, release: string): Values | undefined {
  const isUi = nameOf(object) === uiService(release);
  if (!isUi && nameOf(object) !== release) return undefined;
  if (field === "spec.publishNotReadyAddresses")
    return helmValues({
      [isUi ? VALUES.uiPublishesNotReady : VALUES.servicePublishesNotReady]: live === true,
    });
  if (!/^spec\.(?:type|externalTrafficPolicy|ports\[https?\]\.nodePort)$/.test(field)) return undefined;
  const [type, nodePort] = [at(object, "spec", "type"), at(object, "spec", "ports", 0, "nodePort")];
  const policy = at(object, "spec", "externalTrafficPolicy");
  return helmValues({
    [isUi ? VALUES.uiServiceType : VALUES.serviceType]: type,
    ...(nodePort !== undefined && { [isUi ? VALUES.uiNodePort : VALUES.serviceNodePort]: nodePort }),
    // The chart renders its own policy as soon as the type allows one.
    ...(policy !== undefined && { [isUi ? VALUES.uiTrafficPolicy : VALUES.serviceTrafficPolicy]: policy }),
  });
}

/** Returns the Helm values that keep an edit of the StatefulSet, with their dotted paths as the keys. */
function workloadValues({ field, live, path, appliedValues }: Edit): Values | undefined {
  const plain = PLAIN_VALUES[field];
  if (plain !== undefined) return { [plain]: live ?? null };
  if (field.startsWith("spec.volumeClaimTemplates")) return claimValues(at(path, 2, "item"), field, live);
  if (!field.startsWith(`${SERVER_FIELD}.`)) return undefined;
  const [part = "", ...below] = path.slice(5).filter((step) => typeof step === "string");
  if (part === "imagePullPolicy") return { [VALUES.imagePullPolicy]: live };
  if (part === "resources")
    return {
      [VALUES.resources]: below.reduceRight<unknown>((inner, key) => ({ [key]: inner }), live ?? null),
    };
  const variable = textAt(path[6], "item", "name") ?? "";
  const key =
    part === "env" && below[0] === "value" && Object.hasOwn(VARIABLES, variable) && VARIABLES[variable];
  if (!key || hiddenTexts(path, live).length > 0) return undefined;
  return at(valueIn(appliedValues, VALUES.extraEnvironmentVars), variable) === undefined
    ? { [key]: live ?? null }
    : { [VALUES.extraEnvironmentVars]: { [variable]: live ?? null } };
}

function claimValues(claim: unknown, field: string, live: unknown): Values | undefined {
  const key = field.endsWith(".storage")
    ? "size"
    : field.endsWith(".storageClassName")
      ? "storageClass"
      : undefined;
  return key && { [storageValue(nameOf(claim))]: { [key]: live ?? null } };
}

/** Returns the name of the server's probe that an edit of the StatefulSet changes, if the chart has values for it. */
function probeOf({ field, path }: Edit): Probe | undefined {
  const name = path[5];
  const isProbe = name === "readinessProbe" || name === "livenessProbe";
  return isProbe && field.startsWith(`${SERVER_FIELD}.`) ? name : undefined;
}

function probeValues({ object, path }: Edit, name: Probe): Values | undefined {
  const container = serverContainer(listAt(object, "spec", "template", "spec", "containers"));
  const probe = at(container, name);
  const nest = (values: Values): Values => helmValues({ [VALUES[name]]: values });
  if (probe === undefined) return nest({ enabled: false });
  const [key, inner] = path.slice(6);
  if (typeof key === "string" && PROBE_TIMING.test(key))
    return key.startsWith("termination") ? undefined : nest({ [key]: at(probe, key) ?? 0 });
  const { path: url, port, scheme = "HTTP", ...others } = record(at(probe, "httpGet"));
  if (url === undefined || hiddenTexts(["httpGet", "path"], url).length > 0) return undefined;
  const request = nest({ enabled: true, path: url, port });
  if (inner === "path" || inner === "port") return request;
  // The chart has one scheme for its probes and its addresses. Only the server's own port can tell that it is wrong.
  const address = listAt(container, "env").find((one) => at(one, "name") === "BAO_ADDR");
  const chartScheme = textAt(address, "value")?.split(":")[0]?.toUpperCase();
  const tls = scheme === "HTTPS" && port === 8200 ? helmValues({ [VALUES.tlsDisable]: false }) : undefined;
  if (inner === "scheme") return tls;
  if (inner !== undefined || Object.keys(others).length > 0) return undefined;
  const timing = Object.entries(key === undefined ? record(probe) : {}).filter(([one]) =>
    PROBE_TIMING.test(one),
  );
  const all = merged(request, nest(Object.fromEntries(timing)));
  return (chartScheme ?? scheme) === scheme ? all : tls && { ...all, ...tls };
}
