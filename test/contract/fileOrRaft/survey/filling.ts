import type { ApiClient } from "../apiClient.ts";

/** The context in which one namespace is filled. */
export interface Filling {
  readonly api: ApiClient;
  /** 1 on file storage, and 2 on Raft. Each round adds its own items, and gives the settings other values. */
  readonly round: number;
  /** The name of the items of this round. */
  readonly name: string;
  /** The host and port that settings name in place of an outside service. That server on loopback rejects everything. */
  readonly host: string;
  /** The URL of a stand-in for PostgreSQL on loopback. */
  readonly databaseUrl: string;
}

/** Writes each body to its path, in the order given. */
export async function writeAll(api: ApiClient, bodies: Readonly<Record<string, object>>): Promise<void> {
  for (const [path, body] of Object.entries(bodies)) await api.write(path, body);
}
