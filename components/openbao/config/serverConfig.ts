import {
  configBlocks,
  field,
  isPlainMap,
  topLevel,
  type ConfigBlock,
  type ServerConfig,
} from "./configBlocks.ts";
import { Templated } from "./hclLiteral.ts";
import { ServerConfigError } from "./hclTokens.ts";
import { docsPath } from "../../config/commands.ts";
import { sourceKind, SOURCE_KINDS } from "../../sources/sourceKinds.ts";
import { parseGoDurationMs } from "../../text/goDuration.ts";

/** OpenBao's default http_read_timeout (command/server.go). */
const DEFAULT_SECONDS = 30;

/**
 * The storage type and path in a server config. `path` is undefined if it is absent or is substituted by Helm
 * or Flux.
 */
export interface SourceStorage {
  readonly type: string;
  readonly path: string | undefined;
}

/**
 * The port and TLS settings of the API listener, which a follower needs in order to join. File paths are
 * paths inside the pod.
 */
export interface ListenerTls {
  readonly enabled: boolean;
  /** Port of the API. @default 8200 */
  readonly port: number;
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly clientCaFile?: string;
  readonly requireClientCert: boolean;
}

/** A declared audit device. `file_path` is present for type file only. */
export interface AuditDevice {
  readonly type: string;
  readonly path: string;
  readonly file_path?: string;
}

/**
 * Returns the type and path of the config's storage.
 * @throws ServerConfigError unless the config has exactly one storage block
 */
export function sourceStorage(config: ServerConfig): SourceStorage {
  const block = storageBlock(config);
  const path = field(block.fields, "path");
  return { type: block.labels[0]!.toLowerCase(), path: typeof path === "string" ? path : undefined };
}

/**
 * Returns the config's storage block.
 * @throws ServerConfigError unless the config has exactly one storage block
 */
export function storageBlock(config: ServerConfig): ConfigBlock {
  const blocks = [...configBlocks(config, "storage"), ...configBlocks(config, "backend")];
  const [block, second] = blocks;
  if (block === undefined) {
    throw serverConfigError(
      "the config has no storage block, so it is not clear where the server keeps its data",
      'Add the storage block that the server uses, such as storage "file" { path = "/openbao/data" }',
    );
  }
  if (second !== undefined) {
    const where = blocks.map((each) => each.where).join(" and ");
    throw serverConfigError(
      `the config has ${blocks.length} storage blocks (${where}), and the server uses one`,
      "Remove those that are not in use",
    );
  }
  if (block.labels.length !== 1) {
    throw serverConfigError(
      `the storage block (${block.where}) does not name its type`,
      'Name it, as in storage "file" { ... }',
    );
  }
  return block;
}

/**
 * Returns the source's storage block, after checking that it can become a Raft block with the same settings.
 * @throws ServerConfigError if the block cannot be converted
 */
export function sourceBlock(config: ServerConfig): ConfigBlock {
  const block = storageBlock(config);
  const { labels, fields, where, body } = block;
  const kind = sourceKind(labels[0]!.toLowerCase());
  if (kind === undefined) {
    throw serverConfigError(
      `the storage (${where}) is of type ${JSON.stringify(labels[0])}, and only ${SOURCE_KINDS.map(({ type }) => `"${type}"`).join(" and ")} can be turned into Raft`,
      `For a server that is on Raft already, choose another openbao-migration:carry (${docsPath("data-paths.md")})`,
    );
  }
  if (body?.templated === true) {
    throw serverConfigError(
      `the storage block (${where}) has a Helm action between its lines, so its final content is not known`,
      "Replace the Helm action with the lines that it produces",
    );
  }
  const unknown = Object.keys(fields).find(
    (key) => !kind.configKeys.includes(key) || Array.isArray(fields[key]),
  );
  if (unknown !== undefined) {
    throw serverConfigError(
      `the storage block (${where}) has "${unknown}", but only ${kind.configKeys.join(", ")} can be converted to Raft, and each may appear only once`,
      "Remove it, or correct its name",
    );
  }
  const { path } = fields;
  if (typeof path !== "string" && !(path instanceof Templated))
    throw serverConfigError(`the storage block (${where}) has no path`, `Add the path of the ${kind.name}`);
  return block;
}

/**
 * Returns the listeners of type tcp.
 * @throws ServerConfigError if the content of a listener depends on a Helm action
 */
export function tcpListeners(config: ServerConfig): ConfigBlock[] {
  return configBlocks(config, "listener").filter((block) => {
    if (block.body?.templated === true) {
      throw serverConfigError(
        `the listener (${block.where}) has a Helm action between its lines, so its final content is not known`,
        "Replace the Helm action with the lines that it produces",
      );
    }
    const type = field(block.fields, "type") ?? block.labels[0];
    return typeof type === "string" && type.toLowerCase() === "tcp";
  });
}

/**
 * Returns the port and TLS settings of a listener, by default of the one that other nodes connect to.
 * @throws ServerConfigError if there is no tcp listener, or if its `tls_disable` cannot be read as a boolean
 */
export function listenerTls(
  config: ServerConfig,
  { fields }: ConfigBlock = apiListener(config),
): ListenerTls {
  const file = (name: string): string | undefined => {
    const value = field(fields, name);
    return typeof value === "string" && value !== "" ? value : undefined;
  };
  const certFile = file("tls_cert_file");
  const keyFile = file("tls_key_file");
  const clientCaFile = file("tls_client_ca_file");
  return {
    enabled: !flag(fields, "tls_disable"),
    port: listenerPort(fields) ?? 8200,
    ...(certFile === undefined ? {} : { certFile }),
    ...(keyFile === undefined ? {} : { keyFile }),
    ...(clientCaFile === undefined ? {} : { clientCaFile }),
    requireClientCert: flag(fields, "tls_require_and_verify_client_cert"),
  };
}

/**
 * Returns the audit devices that the config declares. As in the server, the fields `type` and `path` take
 * precedence over the block's two labels.
 */
export function auditDevices(config: ServerConfig): AuditDevice[] {
  return configBlocks(config, "audit").map(({ fields, labels, where }) => {
    const type = field(fields, "type") ?? (labels.length === 2 ? labels[0] : undefined);
    const path = field(fields, "path") ?? (labels.length === 2 ? labels[1] : undefined);
    if (typeof type !== "string" || typeof path !== "string") {
      throw serverConfigError(
        `an audit block (${where}) lacks its type or its path, and the server needs both`,
        "Add them",
      );
    }
    const options = field(fields, "options");
    const filePath = isPlainMap(options) ? options.file_path : undefined;
    return { type, path, ...(typeof filePath === "string" ? { file_path: filePath } : {}) };
  });
}

/**
 * Throws if the config has a setting that works on file storage but prevents the server from running on Raft.
 */
export function assertRaftCompatible(config: ServerConfig): void {
  if (configBlocks(config, "ha_storage").length > 0) {
    throw serverConfigError(
      "the config has a ha_storage block, which prevents a server from starting on Raft: Raft provides its own high availability",
      "Remove the ha_storage block",
    );
  }
  // With an initialize stanza and a Shamir seal, a server does not start. With any other seal, each follower
  // initialises a separate cluster.
  if (configBlocks(config, "initialize").length > 0) {
    throw serverConfigError(
      "the config has an initialize stanza, which makes a new node either fail to start or form a separate cluster",
      "Remove it, since the store is initialised already [I27]",
    );
  }
  const top = topLevel(config, "disable_clustering");
  if (top !== undefined && flag({ disable_clustering: top }, "disable_clustering")) {
    throw serverConfigError(
      "the config has disable_clustering = true, but Raft needs clustering",
      "Remove disable_clustering",
    );
  }
}

/**
 * Returns the port in a listener's `address`, or undefined if the port is absent or is substituted by a
 * template.
 */
export function listenerPort(fields: Readonly<Record<string, unknown>>): number | undefined {
  const address = field(fields, "address");
  const text = address instanceof Templated ? address.raw : address;
  const port = typeof text === "string" ? /:(\d{1,5})$/.exec(text)?.[1] : undefined;
  return port === undefined ? undefined : Number(port);
}

/**
 * Creates the error for a server config that cannot be converted.
 * @param wrong the problem and its consequence, as sentences without the final full stop
 * @param fix what the user should do
 */
export function serverConfigError(wrong: string, fix: string): ServerConfigError {
  return new ServerConfigError(`OpenBao's server config: ${wrong}. ${fix}`);
}

/**
 * Returns the listener that other nodes connect to. Listeners that are not on loopback are preferred, and
 * among those the one on port 8200.
 * @throws ServerConfigError if there is no tcp listener
 */
export function apiListener(config: ServerConfig): ConfigBlock {
  const all = tcpListeners(config);
  const notLoopback = all.filter(
    ({ fields }) => !/^"?(127\.|localhost|\[::1\])/.test(String(field(fields, "address"))),
  );
  const chosen = notLoopback.find(({ fields }) => listenerPort(fields) === 8200) ?? notLoopback[0] ?? all[0];
  if (chosen === undefined)
    throw serverConfigError(
      "the config has no tcp listener, so nobody could reach the server",
      'Add listener "tcp" { ... }',
    );
  return chosen;
}

const TRUE = new Set(["1", "t", "T", "true", "TRUE", "True"]);
const FALSE = new Set(["", "0", "f", "F", "false", "FALSE", "False"]);

/**
 * Reads a boolean setting as the server does, which accepts booleans, numbers, and the strings that Go parses
 * as booleans.
 */
function flag(fields: Readonly<Record<string, unknown>>, name: string): boolean {
  const value = field(fields, name) ?? false;
  if (typeof value === "boolean") return value;
  if (typeof value === "number") return value !== 0;
  if (typeof value === "string" && TRUE.has(value)) return true;
  if (typeof value === "string" && FALSE.has(value)) return false;
  throw serverConfigError(
    `the value of ${name} cannot be read as true or false`,
    `Write ${name} = true or ${name} = false`,
  );
}

/**
 * Returns the API listener's `http_read_timeout` in seconds. A whole request, including a large snapshot
 * upload, must arrive within this time. The setting is a number of seconds or a Go duration. If it is absent
 * or cannot be parsed, the result is 30.
 * @throws ServerConfigError if there is no tcp listener
 */
export function httpReadTimeout(config: ServerConfig): number {
  const value = field(apiListener(config).fields, "http_read_timeout");
  const text = typeof value === "string" || typeof value === "number" ? String(value) : "";
  if (/^\d+$/.test(text)) return Number(text) || DEFAULT_SECONDS;
  return (parseGoDurationMs(text) ?? 0) / 1000 || DEFAULT_SECONDS;
}
