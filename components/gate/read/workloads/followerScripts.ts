// Recognises two kinds of script that work on a single server, but not on a follower. A finding stops the run, so a
// script that leaves any doubt is not reported. Stage replicas then sees what it does.
import { failsStandby } from "../../../cluster/readinessProbe.ts";

/** Matches a script that tests whether the pod's name has ordinal 0, which suggests that it acts only on the first server. */
export const FIRST_ONLY = /(?:hostname|pod_name)\b.*(?:-0\b|(?:=|-eq|-ne)\s*["']?0\b)|\*-0\)/i;

const HEALTH_URL = /([^\s"']{0,200})(\/v1\/sys\/health\b[^\s"';|)]*)/;
/** Matches the start of a command that fails if the answer has an HTTP error status. */
const STRICT_REQUEST = /^(?:exec )?(?:\S*\/)?(?:wget\s|curl\s(?:.*\s)?(?:-[a-zA-Z]*f|--fail))/;
const LOOPBACK = /\/\/(?:127\.0\.0\.1|localhost|\[::1\]):8200$|^(?:127\.0\.0\.1|localhost):8200$/;
const OWN_ADDRESS = /\$[{(]?(?:(?:BAO|VAULT)_(?:API_)?ADDR|HOSTNAME|POD_IP)\b/;
const REDIRECTION = /\s*[12&]?>>?\s*(?:&[12]|[^\s;&|]+)/g;
/** Matches the keywords with which a script can react to a failed command. */
const BRANCH = /\b(?:if|case|while|until|trap)\b/;

/**
 * Returns true if a probe's script asks its own server for sys/health, and fails with the answer of a standby.
 * @param isServer false for a sidecar, whose variables may have the address of a Service
 */
export function rejectsStandby(script: string, isServer: boolean): boolean {
  if (BRANCH.test(script) || FIRST_ONLY.test(script)) return false;
  const commands = script
    .replace(REDIRECTION, "")
    .replace(/\|\|\s*exit [1-9]\d*/g, "&& fails")
    .split(/\n|;/)
    .map((one) => one.trim())
    .filter((one) => one !== "");
  const stopsAtError = commands.some((one) => /^set -[a-z]*e/.test(one));
  const at = commands.findIndex((one) => STRICT_REQUEST.test(one) && HEALTH_URL.test(one));
  const command = commands[at] ?? "";
  const [, address = "", path] = HEALTH_URL.exec(command) ?? [];
  const decides = at === commands.length - 1 || stopsAtError || command.endsWith("&& fails");
  const mayPassEarlier = commands.slice(0, at).some((one) => /\bexit\b|\||^true$/.test(one));
  const isOwn = LOOPBACK.test(address) || (isServer && OWN_ADDRESS.test(address));
  const isPlain = !/\||standby(?:ok|code)/.test(command.replace(path ?? "", "")) && !path?.includes("$");
  return decides && !mayPassEarlier && isOwn && isPlain && failsStandby(path);
}

/** Matches a loop that has no other loop in it, as its keyword, its condition and its body. */
const LOOP = /\b(until|while)\s([^\n;]{1,500})[\n;]\s*do\s((?:(?!\b(?:do|done)\b)[\s\S]){0,5000})\bdone\b/g;
const STATUS = /^(?:\S*\/)?(?:bao|vault) status(?: +-[\w=:/.-]+)*/;
/** Matches what lets a script end although its loop does not, or skip the loop on a new follower. */
const WAY_OUT = /(?<![&>])&(?![&>])|\b(?:timeout|nohup|setsid)\s|initiali[sz]ed|\binit\s+--?status|\(\)/i;

/** Returns true if a hook's script has a loop that ends only when its own server is unsealed. */
export function waitsForUnseal(script: string): boolean {
  const withoutQueries = script.replace(/\?[\w=&]+/g, "");
  if (WAY_OUT.test(withoutQueries) || FIRST_ONLY.test(script) || /_ADDR=|-address\b/.test(script))
    return false;
  return [...script.replace(REDIRECTION, "").matchAll(LOOP)].some(([, keyword, head = "", body = ""]) => {
    const condition = head.trim().replace(/^!\s+/, "");
    const endsOnSuccess = (keyword === "until") !== head.trim().startsWith("!");
    const exits = body.match(/\b(?:break|exit|return)\b/g) ?? [];
    if (!/^(?:true|:)$/.test(condition))
      return exits.length === 0 && meansUnsealed(condition) === endsOnSuccess;
    const test = /(?:^|[\n;])\s*(?:if\s+)?([^\n;]+?)\s*(?:&&|;\s*then)\s*(?:break|exit)\b/.exec(body)?.[1];
    return exits.length === 1 && test !== undefined && meansUnsealed(test) === true;
  });
}

/** Returns true if a command succeeds only on an unsealed server, and false if it succeeds on every sealed one. */
function meansUnsealed(command: string): boolean | undefined {
  if (/&&|\|\|/.test(command)) return undefined;
  if (command.replace(STATUS, "").trim() === "") return true;
  const value = /\b(?:status|health)\b.*\|.*\bsealed\b[^a-z]*?(true|false)\b/i.exec(command)?.[1];
  if (value !== undefined) return /\s-\w*v|!=|\bnot\b/.test(command) ? undefined : value === "false";
  const [, address = "", path = ""] = HEALTH_URL.exec(command) ?? [];
  const isOwn = LOOPBACK.test(address) || OWN_ADDRESS.test(address);
  const isStrict = STRICT_REQUEST.test(command) && !command.includes("|");
  return isOwn && isStrict && !/\$|(?:sealed|uninit)code/.test(path) ? true : undefined;
}
