// A server that was a Raft node already may keep its store in a folder of the data volume. Every other store is at its root.
import { posix } from "node:path";
import { placeOf } from "../jobs/pathPlace.ts";
import { sourceStorage } from "../openbao/config/serverConfig.ts";
import type { StepContext } from "../run/step.ts";
import { serverConfig } from "./renderedConfig.ts";
import { readStatefulSet } from "./serverPods.ts";

/** Returns the variables with which a Job's script works in the folder of a server's Raft store. */
export async function storeFolderEnv(ctx: StepContext, ordinal: number): Promise<Record<string, string>> {
  if (!ctx.input.method.keepsStore) return {};
  const [set, config] = await Promise.all([readStatefulSet(ctx), serverConfig(ctx)]);
  const written = sourceStorage(config).path ?? "";
  const path = posix.resolve("/", written.replaceAll("HOSTNAME", `${ctx.input.release}-${ordinal}`));
  const { mount } = placeOf(set, path);
  const folder = mount ? posix.join(mount.subPath ?? "", posix.relative(mount.mountPath, path)) : ".";
  return folder === "." ? {} : { MIGRATION_DATA_FOLDER: posix.join("/openbao/data", folder) };
}
