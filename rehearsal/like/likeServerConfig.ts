// Derives the server config for a rehearsal that imitates production. The config is written from scratch. A
// production setting is copied only if this file lists its name, and its value matches the listed pattern.
import {
  configBlocks,
  field,
  isPlainMap,
  type ServerConfig,
} from "../../components/openbao/config/configBlocks.ts";
import { configMap } from "../../components/openbao/config/mergedConfig.ts";
import { apiListener, auditDevices, sourceStorage } from "../../components/openbao/config/serverConfig.ts";
import { AUDIT_SINK } from "../source/jwtIssuer.ts";
import { amount } from "../../components/text/text.ts";
import { PEBBLEDB_FOLDER } from "../objects/names.ts";

const SWITCH = /^(?:true|false|[01])$/;
const COUNT = /^\d{1,7}$/;
const DURATION = /^\d{1,5}(?:ms|s|m|h)?$/;

type AllowedPatterns = Readonly<Record<string, RegExp>>;

const TOP: AllowedPatterns = {
  ui: SWITCH,
  // The rehearsal's client would lose transit keys on a server that is told to keep its cache.
  disable_cache: /^(?:true|1)$/,
  cache_size: COUNT,
  default_max_request_duration: DURATION,
  enable_response_header_hostname: SWITCH,
  enable_response_header_raft_node_id: SWITCH,
};
const LISTENER: AllowedPatterns = {
  http_idle_timeout: DURATION,
  http_read_header_timeout: DURATION,
  http_read_timeout: DURATION,
  http_write_timeout: DURATION,
  max_request_duration: DURATION,
  tls_disable_client_certs: SWITCH,
  tls_min_version: /^tls1[0-3]$/,
};
const AUDIT: AllowedPatterns = { format: /^jsonx?$/, hmac_accessor: SWITCH, elide_list_responses: SWITCH };

/**
 * Settings for which the rehearsal uses its own values. They are neither copied nor reported to the user as
 * differences from production.
 */
const OWN = ["storage", "backend", "listener", "audit", "seal", "disable_mlock", "service_registration"];
const OWN_OF_LISTENER = ["address", "cluster_address", "tls_disable", "tls_cert_file", "tls_key_file"];

const DATA_FOLDER = "/openbao/data";
const AUDIT_FOLDER = "/openbao/audit";

/**
 * Returns a server config with file storage, without TLS and without a seal. The rehearsal adds the storage,
 * TLS and the seal later, with keys of its own.
 * @param hasAuditVolume whether the pods have a volume for audit logs
 * @throws Error for an audit device that the rehearsal cannot imitate
 */
export function likeServerConfig(
  config: ServerConfig,
  hasAuditVolume: boolean,
): { text: string; notRehearsed: string[] } {
  const top = filterFields(configMap(config), TOP, OWN);
  const listener = filterFields(apiListener(config).fields, LISTENER, OWN_OF_LISTENER);
  const devices = auditDevices(config);
  const audits = configBlocks(config, "audit").map(({ fields }, at) => {
    const { type, path, file_path: file } = devices[at]!;
    const options = field(fields, "options");
    const target = auditTarget(
      type,
      file,
      `${hasAuditVolume ? AUDIT_FOLDER : "/tmp"}/audit${at === 0 ? "" : `-${at}`}.log`,
    );
    if (target === undefined || !/^[-\w./]{1,100}$/.test(path))
      throw new Error(
        `audit device ${at + 1} is not of type file, socket or http, or its path has unusual characters`,
      );
    const { lines, left } = filterFields(isPlainMap(options) ? options : {}, AUDIT, ["file_path"]);
    // OpenBao expects the value of each audit option to be a string, so add quotes.
    const texts = lines.map((line) => line.replace(/= (\w+)$/, '= "$1"'));
    return { left, block: block(`audit "${type}" "${path}"`, block("options", [...target, ...texts])) };
  });
  const blocks = [
    [...top.lines, "disable_mlock = true"],
    block('listener "tcp"', ['address = "0.0.0.0:8200"', "tls_disable = 1", ...listener.lines]),
    block('storage "file"', [`path = "${DATA_FOLDER}"`]),
    ...audits.map((one) => one.block),
  ];
  const { type, path } = sourceStorage(config);
  const ownPath = type === "pebbledb" ? `${DATA_FOLDER}/${PEBBLEDB_FOLDER}` : DATA_FOLDER;
  const others = configBlocks(config, "listener").length - 1;
  return {
    text: `${blocks.map((lines) => lines.join("\n")).join("\n\n")}\n`,
    notRehearsed: [
      ...notRehearsedLine("settings of the server config", top.left),
      ...notRehearsedLine("settings of the listener", listener.left),
      ...notRehearsedLine(
        "options of audit devices",
        audits.flatMap(({ left }) => left),
      ),
      ...(devices.some(({ type }) => type !== "file")
        ? ["the receivers of audit entries: the rehearsal sends the entries to a pod of its own"]
        : []),
      ...(others > 0 ? [amount(others, "more listener")] : []),
      ...(path === ownPath ? [] : [`the storage path: the rehearsal uses ${ownPath}`]),
    ],
  };
}

function auditTarget(type: string, file: string | undefined, ownFile: string): string[] | undefined {
  if (type === "socket") return [`address = "${AUDIT_SINK.address}"`, 'socket_type = "tcp"'];
  if (type === "http") return [`uri = "${AUDIT_SINK.uri}"`];
  if (type !== "file") return undefined;
  return [`file_path = "${file === "stdout" || file === "discard" ? file : ownFile}"`];
}

/** Returns the HCL lines of the fields that may be copied, and the names of the fields that are left out. */
function filterFields(
  fields: Readonly<Record<string, unknown>>,
  patterns: AllowedPatterns,
  own: readonly string[],
): { lines: string[]; left: string[] } {
  const entries = Object.entries(fields).map(([name, value]) => [name.toLowerCase(), value] as const);
  const passed = entries.filter(
    ([name, value]) =>
      typeof value !== "object" && Object.hasOwn(patterns, name) && patterns[name]!.test(String(value)),
  );
  return {
    lines: passed.map(([name, value]) => `${name} = ${JSON.stringify(value)}`),
    left: entries.filter((entry) => !passed.includes(entry) && !own.includes(entry[0])).map(([name]) => name),
  };
}

/**
 * Formats one line for the report's list of production settings that the rehearsal does not imitate. A name
 * is shown only if it consists of plain words, so that a key or a token is never printed.
 */
export function notRehearsedLine(what: string, names: readonly string[]): string[] {
  const isPlain = (name: string) =>
    /^(?:[a-z]{1,16}(?:_[a-z]{1,16}){0,7}|[A-Z]{1,16}(?:_[A-Z]{1,16}){0,7})$/.test(name);
  const shown = [...new Set(names.filter(isPlain))];
  const others = names.filter((name) => !isPlain(name)).length;
  return names.length === 0
    ? []
    : [`${what}: ${[...shown, ...(others > 0 ? [`${others} with other names`] : [])].join(", ")}`];
}

function block(head: string, lines: readonly string[]): string[] {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), "}"];
}
