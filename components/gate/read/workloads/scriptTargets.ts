// Works out from a script and its variables which of the servers it addresses.
import { isUnsealTool, UNSEAL_CALL, type Script } from "./scriptActions.ts";
import type { Alias, ServerNames } from "./serverNames.ts";
import { headlessService } from "../../../chart/objects.ts";

/** How a script reaches the servers. It has only names of the cluster's objects, and no text of the script. */
export type Target =
  | { readonly kind: "services"; readonly services: readonly string[]; readonly isRouted: boolean }
  | { readonly kind: "pods"; readonly ordinals: readonly number[] }
  | { readonly kind: "each-pod" | "own-pod" | "other-server" | "unknown" };

/** Stands for a part of a name that is known only when the script runs. */
export const ANY = "*";
const VARIABLE = /\$\{(\w+)(?::?[-=]([^}\n]{0,300}))?\}|\$\((\w+)\)|\$(\w+)/g;
export const CLI_ADDRESSES = ["BAO_ADDR", "VAULT_ADDR"];
const HOST = /(?::\/\/(?:[^\s/@]{1,200}@)?|\b(?:svc|service)\/)([\w*.-]+)|(?<![\w*.-])([\w*.-]+):8200\b/g;
/** Matches a script or a setting that asks Kubernetes or DNS for all pods. */
const FINDS_PODS =
  /\bget\s+(?:po|pods?|endpoints)\s[^\n]*(?:-l|--selector)\b|label_?selector|\b(?:nslookup|getent|dig)\s.*-internal/i;
const TAKES_FIRST_POD = /items\[0\]|\bget\s+po[^\n;)]*\|\s*head\s+-(?:n\s*)?1\b/;

/** @param namespace the namespace in which the script runs */
export function targetOf(
  script: Script,
  variables: ReadonlyMap<string, string>,
  namespace: string,
  names: ServerNames,
): Target {
  const text = expand(script, variables);
  const isNear = namespace === names.namespace;
  const servicesIn = (part: string) => hostsIn(part).flatMap((host) => resolve(host, isNear, names));
  const pods = podsIn(text, isNear, names);
  const findsPods = FINDS_PODS.test(text) && (isNear || text.split(/[^\w-]+/).includes(names.namespace));
  const reachesSeveral = pods.includes(ANY) || pods.length > 1;
  // A script that goes through the pods may use a Service afterwards, and may name the leader to join. It
  // depends on a Service only if it uses that Service before it has unsealed.
  const lines = text.split("\n");
  const untilUnsealed = lines.slice(0, lines.findLastIndex((line) => UNSEAL_CALL.test(line)) + 1);
  const used =
    reachesSeveral || (findsPods && /\bexec\b|:\/\/\*/.test(text))
      ? servicesIn(untilUnsealed.join("\n")).filter(({ service }) => !/-(?:active|internal)$/.test(service))
      : servicesIn(text);
  const services = [...new Set(used.map(({ service }) => service))];
  if (used.length > 0) return { kind: "services", services, isRouted: used.some((one) => one.isRouted) };
  if (findsPods && pods.length === 0 && TAKES_FIRST_POD.test(text)) return { kind: "pods", ordinals: [0] };
  if (pods.includes(ANY) || (findsPods && pods.length === 0)) return { kind: "each-pod" };
  if (pods.length > 0) return { kind: "pods", ordinals: pods.map(Number).sort((a, b) => a - b) };
  const hosts = hostsIn(text).filter((host) => !host.startsWith("kubernetes.default"));
  const hasHiddenAddress = [...variables].some(
    ([name, value]) => value === ANY && /ADDR|URL|_HOST$|NODES/.test(name),
  );
  if (hasHiddenAddress && hosts.every((host) => host.startsWith(ANY))) return { kind: "unknown" };
  if (hosts.some((host) => /^(?:127\.|localhost$)/.test(host)) && !/\bkubectl\b/.test(text))
    return { kind: "own-pod" };
  const isOther = (host: string) =>
    /^[^*]+\.svc\b/.test(host) || host.split(".", 2).some((one) => names.otherServices.includes(one));
  return { kind: !isNear || (hosts.length > 0 && hosts.every(isOther)) ? "other-server" : "unknown" };
}

/** Returns true if the script spells out the address of an OpenBao, instead of taking it from where this search cannot look. */
export function hasLiteralAddress(script: Script, variables: ReadonlyMap<string, string>): boolean {
  return /(?:_ADDR=|\s--?address[= ])["']?https?:\/\/\w/.test(expand(script, variables));
}

/** Returns the script with the values of its variables, after the settings that it uses without naming them. */
function expand(script: Script, variables: ReadonlyMap<string, string>): string {
  const values = new Map(variables);
  for (const [, name = "", value = ""] of script.text.matchAll(
    /\b(\w+)=["']?([a-z][\w.-]*)["']?(?=[\s;]|$)/g,
  ))
    values.set(name, value);
  const setsAddress = /\b(?:BAO|VAULT)_ADDR=|\s--?address[= ]/.test(script.text);
  const usesCli = /\b(?:bao|vault)\s+write\b|\boperator\s/.test(script.text);
  const ofCli = usesCli && !setsAddress ? CLI_ADDRESSES.find((name) => variables.has(name)) : undefined;
  const isUsed = (name: string) =>
    isUnsealTool(script) ||
    name === ofCli ||
    [`"${name}"`, `'${name}'`, `env.${name}`].some((form) => script.text.includes(form));
  const settings = [...variables].filter(([name]) => isUsed(name)).map((pair) => pair.join("="));
  const fill = (text: string, depth: number): string =>
    text.replace(VARIABLE, (_all, braced?: string, fallback?: string, round?: string, bare?: string) => {
      const name = braced ?? round ?? bare ?? "";
      // Kubernetes gives each pod a variable with the address of each Service in its namespace.
      const service = /^(\w+)_SERVICE_HOST$/.exec(name)?.[1]?.toLowerCase().replaceAll("_", "-");
      const isReplaced = new RegExp(`\\b${name}=["']?http|\\bfor ${name} in`).test(script.text);
      const value = isReplaced ? undefined : (values.get(name) ?? fallback ?? service);
      return value === undefined || depth === 0 ? ANY : fill(value.slice(0, 1000), depth - 1);
    });
  return fill([...settings, script.text].join("\n"), 2).replace(/\{[\w.,]*\}|%[sd]/g, ANY);
}

function hostsIn(text: string): string[] {
  return [...text.matchAll(HOST)].map(([, inUrl, withPort]) => (inUrl ?? withPort ?? "").toLowerCase());
}

function resolve(host: string, isNear: boolean, names: ServerNames): Alias[] {
  const [service = "", ...domain] = host.split(".");
  if (names.services.includes(service) && isOurDomain(domain, isNear, names))
    return [{ host, service, isRouted: false }];
  return names.aliases.filter((alias) => [host, [ANY, ...domain].join(".")].includes(alias.host));
}

function isOurDomain([space, next = "svc"]: readonly string[], isNear: boolean, names: ServerNames): boolean {
  return next === "svc" && (space === names.namespace || (isNear && (space ?? ANY) === ANY));
}

/** Returns the ordinals of the pods that the text names, in addresses or as arguments of kubectl. */
function podsIn(text: string, isNear: boolean, names: ServerNames): string[] {
  const words = text.replace(/["']/g, "").split(/[^\w*.-]+/);
  const isInNamespace = isNear || words.includes(names.namespace);
  const found = words.flatMap((word) => {
    const [name = "", service, ...domain] = word.split(".");
    const isAddress = service === headlessService(names.release) && isOurDomain(domain, isNear, names);
    if (isAddress && name === ANY) return [ANY];
    const [, prefix, ordinal = ""] = /^(.+)-(\d{1,2}|\*)$/.exec(name) ?? [];
    return prefix === names.release && (isAddress || (service === undefined && isInNamespace))
      ? [ordinal]
      : [];
  });
  // A loop over a fixed list of ordinals reaches only those pods.
  const loop = new RegExp(`\\bfor \\w+ in ((?:(?:${names.release}-)?\\d{1,2}\\b *)+)[;\\n]`, "g");
  const [only, ...others] = [...text.matchAll(loop)];
  const listed: string[] = only?.[1]?.match(/\d+(?= |$)/g) ?? [];
  const isFixed = others.length === 0 && listed.includes("0");
  return [...new Set(found.flatMap((one) => (one === ANY && isFixed ? listed : [one])))];
}
