import { textsAt } from "../../../../components/cluster/fields.ts";
import { storedEntries } from "../../../../components/openbao/snapshot/snapshotEntries.ts";
import type { SurveyedServer } from "./surveyedServer.ts";

/** Returns the key of every entry of a server on Raft. */
export async function raftKeys(server: SurveyedServer): Promise<readonly string[]> {
  return (await storedEntries(server.bao, server.keys.token, 30_000)).keys;
}

/**
 * Returns the keys of the entries that the server cannot read, with "*" in place of each UUID. The barrier binds an entry to
 * the key under which it was written, so this finds a renamed entry even if no path of the API returns it.
 */
export async function unreadableKeys(server: SurveyedServer): Promise<string[]> {
  const unreadable: string[] = [];
  for (const key of await raftKeys(server)) {
    const { body } = await server.api().send("GET", `sys/raw/${key}?compressed=false&encoding=base64`);
    if (textsAt(body, "errors").length > 0) unreadable.push(key.replace(/[0-9a-f-]{36}/g, "*"));
  }
  return unreadable.sort();
}
