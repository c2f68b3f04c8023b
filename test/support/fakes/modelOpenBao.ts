import { randomUUID } from "node:crypto";
import type { OpenBao, OpenBaoCall, OpenBaoReply } from "../../../components/openbao/openBaoClient.ts";

export interface ModelVersion {
  data?: unknown;
  deletion_time?: string;
  destroyed?: boolean;
}

/** Content of a model server. A test changes it between two inventories. */
export interface ModelContent {
  kv1: Record<string, unknown>;
  /** Versions by number, oldest first; the last is the current one. */
  kv2: Record<string, Record<number, ModelVersion>>;
  /** When each KV v2 secret was created. @default in 2020 */
  created?: Record<string, string>;
  policies: Record<string, string>;
  /** Version numbers of each transit key. */
  transit: Record<string, number>;
  /** min_decryption_version of each transit key. @default 1 */
  closedBelow?: number;
  /** Other settings that each transit key shows. @default those of aes256-gcm96 */
  transitSettings?: object;
  /** Stands for the transit keys' material. If it changes, a ciphertext decrypts to something else. */
  transitMaterial?: string;
  /** Data of further paths, by method and path. */
  more?: Record<string, object>;
  mountUuid: string;
  /** False leaves out the mount cloud/, whose type no reader knows. @default true */
  hasPlugin?: boolean;
  /** The paths that are listed, but cannot be decrypted. @default none */
  unreadable?: string[];
  /** The keys that sys/raw lists, each with whether its entry can be decrypted. @default one that can */
  raw?: Record<string, boolean>;
  /** Accessors of tokens. */
  tokens: string[];
  /** Leases, each by its path below sys/leases/lookup/. */
  leases: string[];
}

export function modelContent(): ModelContent {
  return {
    kv1: { "app/db": { password: "kv1-value-of-app" }, top: { n: 1 } },
    kv2: {
      "app/db": {
        1: { destroyed: true },
        2: { deletion_time: "2020-01-01T00:00:00Z" },
        3: { data: { a: "kv2-value" } },
      },
      "app/api": { 1: { data: { key: "api-value" } } },
    },
    policies: { default: "path {}", root: "" },
    transit: { k1: 2 },
    mountUuid: "uuid-1",
    tokens: ["a", "b"],
    leases: ["cloud/creds/app/l1"],
  };
}

/** The part of OpenBao's HTTP API that an inventory reads, served from plain data. Unknown paths get 404. */
export class ModelOpenBao implements OpenBao {
  readonly where = "model";
  /** "METHOD path" of every request. */
  readonly requests: string[] = [];
  /** HTTP statuses that replace the normal answer, by decoded path. */
  readonly planted = new Map<string, number>();
  readonly content: ModelContent;

  constructor(content: ModelContent) {
    this.content = content;
  }

  request(method: string, path: string, call: OpenBaoCall = {}): Promise<OpenBaoReply> {
    this.requests.push(`${method} ${path}`);
    const [coded = "", query = ""] = path.split("?");
    const at = coded.split("/").slice(2).map(decodeURIComponent).join("/");
    const planted = this.planted.get(at) ?? (this.content.unreadable?.includes(at) ? 400 : undefined);
    if (planted !== undefined) return Promise.resolve({ status: planted, body: { errors: [] } });
    const writesValue = Object.hasOwn(call.body ?? {}, "value");
    if (at.startsWith("sys/raw/") && writesValue) return Promise.resolve({ status: 204, body: {} });
    if (at.startsWith("sys/raw/")) return Promise.resolve(this.raw(method, at.slice("sys/raw/".length)));
    const data = call.namespace
      ? undefined
      : method === "POST"
        ? this.computed(at, call.body as { ciphertext?: string })
        : this.answer(method, at, new URLSearchParams(query));
    return Promise.resolve(data ?? { status: 404, body: { errors: [] } });
  }

  close(): void {}

  /** Answers as OpenBao 2.4.0 does when it is asked to write an entry with an invalid compression. It allows no read. */
  private raw(method: string, key: string): OpenBaoReply {
    const { raw = { "core/root-key": true } } = this.content;
    const failure = (status: number, ...errors: string[]) => ({ status, body: { errors } });
    if (method === "LIST") return listing(key, Object.keys(raw)) ?? failure(404);
    if (method === "GET") return failure(403, "permission denied");
    if (raw[key] === undefined) return failure(400, "invalid compression type");
    return raw[key]
      ? failure(400, "the entry uses a different compression scheme")
      : failure(500, "internal error");
  }

  /** Answers transit's datakey and decrypt. As in OpenBao, each ciphertext is different. */
  private computed(at: string, { ciphertext = "" }: { ciphertext?: string }): OpenBaoReply | undefined {
    const { transit, closedBelow = 1, transitMaterial = "" } = this.content;
    const [, how, key = ""] = /^transit\/(datakey\/wrapped|decrypt)\/(.*)$/s.exec(at) ?? [];
    if (how === undefined) return undefined;
    const refused = { status: 400, body: { errors: [] } };
    if (!Object.hasOwn(transit, key)) return refused;
    if (how !== "decrypt") return ok({ ciphertext: `vault:v${transit[key]}:${randomUUID()}` });
    if (Number(/^vault:v(\d+):/.exec(ciphertext)?.[1]) < closedBelow) return refused;
    return ok({ plaintext: `plaintext ${transitMaterial} ${ciphertext}` });
  }

  private answer(method: string, at: string, query: URLSearchParams): OpenBaoReply | undefined {
    const { kv1, kv2, policies, transit, mountUuid, tokens, leases, more } = this.content;
    const further = more?.[`${method} ${at}`];
    if (further !== undefined) return ok(further);
    if (method === "LIST") {
      // A test may have 100,000 names, so only those of the mount that was asked for are collected.
      const under = (prefix: string, names: object) =>
        at.startsWith(prefix)
          ? listing(at.slice(prefix.length), Array.isArray(names) ? names : Object.keys(names))
          : undefined;
      return (
        under("old/", kv1) ??
        under("secret/detailed-metadata/", kv2) ??
        under("secret/metadata/", kv2) ??
        under("sys/policies/acl", policies) ??
        under("transit/keys", transit) ??
        under("auth/token/accessors", tokens) ??
        under("sys/leases/lookup/", leases)
      );
    }
    if (at === "sys/config/state/sanitized") return ok({ disable_cache: true });
    if (at === "sys/mounts") {
      const mount = (type: string, options: object | null) => ({
        type,
        options,
        uuid: mountUuid,
        accessor: type,
      });
      return ok({
        "old/": mount("kv", { version: "1" }),
        "secret/": mount("kv", { version: "2" }),
        "transit/": mount("transit", null),
        ...(this.content.hasPlugin !== false && { "cloud/": mount("cloud", null) }),
      });
    }
    if (at === "sys/auth" || at === "sys/audit") return ok({});
    const [, mount = "", name = ""] =
      /^(old|sys\/policies\/acl|transit\/keys|secret\/metadata|secret\/data)\/(.*)$/s.exec(at) ?? [];
    if (mount === "old" && Object.hasOwn(kv1, name)) return ok(kv1[name]);
    if (mount === "sys/policies/acl" && Object.hasOwn(policies, name))
      return ok({ name, policy: policies[name] });
    if (mount === "transit/keys" && Object.hasOwn(transit, name))
      return ok({
        ...transitKey(name, transit[name]!, this.content.closedBelow),
        ...this.content.transitSettings,
      });
    if (!Object.hasOwn(kv2, name)) return undefined;
    const versions = kv2[name]!;
    if (mount === "secret/metadata") {
      const flags = Object.entries(versions).map(([n, { data: _data, ...rest }]) => [n, rest]);
      const current = Math.max(0, ...Object.keys(versions).map(Number));
      return ok({
        current_version: current,
        versions: Object.fromEntries(flags),
        max_versions: 0,
        created_time: this.content.created?.[name] ?? "2020-01-01T00:00:00Z",
      });
    }
    const version = versions[Number(query.get("version"))];
    return version?.data === undefined ? undefined : ok({ data: version.data });
  }
}

function listing(folder: string, names: string[]): OpenBaoReply | undefined {
  const keys = names
    .filter((name) => name.startsWith(folder))
    .map((name) => /^[^/]*\/?/.exec(name.slice(folder.length))![0]);
  return keys.length === 0 ? undefined : ok({ keys: [...new Set(keys)] });
}

function transitKey(name: string, latest: number, oldest = 1): object {
  const numbers = Array.from({ length: latest }, (_, n) => n + 1).filter((n) => n >= oldest);
  return {
    name,
    latest_version: latest,
    min_decryption_version: oldest,
    supports_decryption: true,
    derived: false,
    keys: Object.fromEntries(numbers.map((n) => [n, 1000 + n])),
  };
}

function ok(data: unknown): OpenBaoReply {
  return { status: 200, body: { data } };
}
