// Asks a running server which files it needs beside its storage entries: audit logs, plugins, and the files that the
// settings of its mounts name. The server config does not show these.
import { posix } from "node:path";
import { unescape } from "node:querystring";
import { at, booleanAt, textAt, textsAt } from "../cluster/fields.ts";
import { topLevel, type ServerConfig } from "./config/configBlocks.ts";
import { auditDevices } from "./config/serverConfig.ts";
import type { Credential } from "./keys/concealed.ts";
import { encodePath, type OpenBao } from "./openBaoClient.ts";
import { record, unexpected } from "./openBaoStatus.ts";
import type { Mount } from "./passiveEngines.ts";

/** The file of an audit device. */
export interface AuditLog {
  /** The device's path in sys/audit. */
  readonly device: string;
  readonly path: string;
  /** True for a device with mode 0000, which does not create its file. */
  readonly mustExist?: boolean;
}

/** An external plugin, as the catalog describes it. */
export interface Plugin {
  readonly name: string;
  /** Its file, relative to plugin_directory. It is absent if the catalog cannot be read. */
  readonly command?: string | undefined;
  readonly sha256?: string | undefined;
  /** True if it comes from an OCI image that the server config declares. */
  readonly isFromImage?: boolean | undefined;
  /** True if the catalog has no such plugin. A mount that is running keeps working until its next start. */
  readonly isUnregistered?: boolean;
}

/** What the connections of one database engine need. */
export interface DatabaseNeeds {
  readonly files: readonly (readonly [setting: string, path: string])[];
  readonly plugins: readonly Plugin[];
}

/**
 * The settings of database drivers whose value is the path of a file. They are listed by name, because the value of any
 * other setting could be a credential that begins with a slash.
 */
const FILE_SETTING =
  /^(?:ssl(?:rootcert|cert|key|crl)|certificate|ca_(?:cert|path)|client_(?:cert|key)|\w*file)$/i;
const CONCURRENT_READS = 16;

/**
 * Returns the audit devices by their paths, however they were enabled.
 * @returns undefined if the token may not read them
 */
export async function readAuditDevices(
  bao: OpenBao,
  token: Credential,
): Promise<Record<string, unknown> | undefined> {
  const reply = await bao.request("GET", "/v1/sys/audit", { token });
  if (reply.status === 403) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "the list of audit devices", reply);
  return record(at(reply.body, "data"));
}

/** Returns the files of the audit devices, or undefined if the token may not read the devices. */
export async function readAuditLogs(bao: OpenBao, token: Credential): Promise<AuditLog[] | undefined> {
  const devices = await readAuditDevices(bao, token);
  return devices && logsOfDevices(devices);
}

export function logsOfDevices(devices: Readonly<Record<string, unknown>>): AuditLog[] {
  return Object.entries(devices).flatMap(([device, about]) => {
    const path = textAt(about, "options", "file_path") ?? textAt(about, "options", "path");
    if (textAt(about, "type") !== "file" || path === undefined || !isLogFile(path)) return [];
    const mustExist = /^0+$/.test(textAt(about, "options", "mode") ?? "");
    return { device, path, ...(mustExist && { mustExist }) };
  });
}

/** The next pod also enables the devices that were added to the config after the running server had started. */
export function declaredLogs(config: ServerConfig): AuditLog[] {
  return auditDevices(config).flatMap(({ type, path: device, file_path: path }) =>
    type === "file" && path !== undefined && isLogFile(path) ? [{ device, path }] : [],
  );
}

/** Returns the files of the declared audit devices, and that of the setting log_file, which may also name a folder. */
export function logsInConfig(config: ServerConfig): string[] {
  const own = topLevel(config, "log_file");
  const ownFile =
    typeof own === "string" && own !== "" && isLogFile(own) ? [own.replace(/\/$/, "/bao.log")] : [];
  return [...declaredLogs(config).map(({ path }) => path), ...ownFile];
}

/** Returns false for the values of file_path that name a stream, which every server has. */
export function isLogFile(path: string): boolean {
  return !/^(?:stdout|discard)$/i.test(path) && !/^\/(?:dev\/(?!shm\/)|proc\/)/.test(path);
}

/** @returns undefined for a built-in plugin */
export async function readPlugin(
  bao: OpenBao,
  token: Credential,
  { type, name, version }: Readonly<Record<"type" | "name" | "version", string>>,
): Promise<Plugin | undefined> {
  const query = version === "" ? "" : `?version=${encodeURIComponent(version)}`;
  const path = `/v1/sys/plugins/catalog/${type}/${encodePath(name)}${query}`;
  const { status, body } = await bao.request("GET", path, { token });
  if (status === 404) return { name, isUnregistered: true };
  const entry = at(body, "data");
  if (booleanAt(entry, "builtin") === true) return undefined;
  return {
    name,
    command: textAt(entry, "command"),
    sha256: textAt(entry, "sha256"),
    isFromImage: booleanAt(entry, "oci"),
  };
}

/**
 * Reads the stored settings of a database engine's connections, which contacts no database.
 * @returns undefined if they cannot be read
 */
export async function readDatabaseNeeds(
  bao: OpenBao,
  token: Credential,
  mount: Mount,
): Promise<DatabaseNeeds | undefined> {
  const folder = `/v1/${encodePath(mount.path)}config`;
  const list = await bao.request("LIST", folder, { token });
  const names = [...textsAt(list.body, "data", "keys")];
  const replies = [];
  while (names.length > 0) {
    const read = (name: string) => bao.request("GET", `${folder}/${encodePath(name)}`, { token });
    replies.push(...(await Promise.all(names.splice(0, CONCURRENT_READS).map(read))));
  }
  if ([list, ...replies].some(({ status }) => status !== 200 && status !== 404)) return undefined;
  const connections = replies.filter(({ status }) => status === 200).map(({ body }) => at(body, "data"));
  const used = new Map(
    connections.map((one) => {
      const [name = "", version = ""] = [textAt(one, "plugin_name"), textAt(one, "plugin_version")];
      return [`${name} ${version}`, { type: "database", name, version }];
    }),
  );
  const plugins = await Promise.all([...used.values()].map((one) => readPlugin(bao, token, one)));
  return {
    files: [...new Map(connections.flatMap(filesOfConnection).map((file) => [file[1], file])).values()],
    plugins: plugins.filter((one) => one !== undefined),
  };
}

/** Returns the absolute paths in a connection's settings and in its URL. Nothing else of them leaves this function. */
function filesOfConnection(connection: unknown): (readonly [setting: string, path: string])[] {
  const details = record(at(connection, "connection_details"));
  return [...Object.entries(details), ...parametersOf(textAt(details, "connection_url") ?? "")].flatMap(
    ([setting, value]) =>
      FILE_SETTING.test(setting) && typeof value === "string" && value.startsWith("/")
        ? [[setting, posix.normalize(value)] as const]
        : [],
  );
}

/** Returns the parameters of a URL, or of a list such as "host=db sslrootcert='/a b'" or "server=db;certificate=/a". */
function parametersOf(url: string): (readonly [name: string, value: string])[] {
  if (url.includes("?")) return [...new URLSearchParams(url.slice(url.lastIndexOf("?")))];
  // OpenBao returns such a list escaped like the path of a URL.
  return [...unescape(url).matchAll(/(?:^|[\s;])(\w+)\s*=\s*(?:'([^']*)'|([^\s;]*))/g)].map(
    ([, name = "", quoted, plain]) => [name, quoted ?? plain ?? ""],
  );
}
