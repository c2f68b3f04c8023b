// An audit device that only the store's audit table knows, and no server config. Before OpenBao 2.4, every device was
// enabled in that way.
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { until } from "../../components/run/until.ts";
import type { SourceNames } from "../objects/names.ts";
import type { BaoSession } from "./baoSession.ts";
import { mountedFolders, runScript, shellInPod } from "./podShell.ts";

const DEVICE = "enabled-by-api";
const SETTING = "unsafe_allow_api_audit_creation";
/** The chart starts the server with this copy of its config. */
const CONFIG = "/tmp/storageconfig.hcl";
const RELOAD_SECONDS = 60;

const RELOAD = "kill -HUP $(pidof bao)";
const ALLOW = `cp ${CONFIG} ${CONFIG}.before; printf '\\n${SETTING} = true\\n' >> ${CONFIG}; ${RELOAD}`;
const RESTORE = `mv ${CONFIG}.before ${CONFIG}; ${RELOAD}`;

/** Returns the device's file, which is in a folder that every server has. */
export async function apiAuditFile(kube: KubeClient, names: SourceNames): Promise<string> {
  return `${(await mountedFolders(kube, names)).audit ?? "/tmp"}/${DEVICE}.log`;
}

/**
 * Enables a file audit device through the API. The setting that allows this is added to the running server's config
 * only for that request. The Helm values, which may be the user's own, therefore need no change, and the server ends
 * up like one that was upgraded from an older version.
 */
export async function enableApiAuditDevice(
  kube: KubeClient,
  names: SourceNames,
  root: BaoSession,
): Promise<void> {
  const shell = shellInPod(kube, names);
  const options = { file_path: await apiAuditFile(kube, names) };
  await runScript(shell, ALLOW);
  await until(`the source server to reload its config with ${SETTING}`, RELOAD_SECONDS, async () => {
    const value = (await root.call("GET", "sys/config/state/sanitized"))[SETTING];
    return value === true ? { value } : { seen: `the setting is ${JSON.stringify(value)}` };
  });
  await root.call("PUT", `sys/audit/${DEVICE}`, { type: "file", options });
  await runScript(shell, RESTORE);
}
