// What a restore drill tests beside the content if its test server runs another image than the real servers: that the image
// loads every mount that works now, and can write every log.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { docsPath } from "../../config/commands.ts";
import { placeOf } from "../../jobs/pathPlace.ts";
import { workingMounts } from "../../openbao/deadMounts.ts";
import { logsInConfig, logsOfDevices, readAuditDevices } from "../../openbao/neededFiles.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { listMounts, type Mount } from "../../openbao/passiveEngines.ts";
import { jsonxDevices } from "../../openbao/upgrade/storeUse.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import type { ImageTest } from "../../server/drillRun.ts";
import { absentMaker } from "../../server/fileMakers.ts";
import { valuesForFiles } from "../../server/missingFileRemedy.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { amount, clean } from "../../text/text.ts";
import { isAtLeast } from "../../text/version.ts";

const REMOVED_PAGE = "day-after.md#what-27-no-longer-includes";

/** Asks the leader what works now. A mount that already fails there proves nothing about another image. */
export async function planImageTest(ctx: StepContext, leader: string): Promise<ImageTest> {
  const [real, token] = [ctx.bao(leader), await ctx.token()];
  const [set, config, devices, mounts] = await Promise.all([
    readStatefulSet(ctx),
    serverConfig(ctx),
    readAuditDevices(real, token),
    listMounts(real, token).then((all) => workingMounts(real, token, all)),
  ]);
  if (devices === undefined)
    ctx.log(
      "It is not known whether the new image can write the audit logs, because the token may not read sys/audit.",
    );
  const logs = logsInImage(set, [
    ...logsInConfig(config),
    ...logsOfDevices(devices ?? {}).map(({ path }) => path),
  ]);
  return {
    fileTests: logs.map((path) => `log ${path}`),
    judgeFiles: ({ hasLogged }) =>
      judgeLogs(
        ctx,
        set,
        logs.filter((_, line) => hasLogged(`@lacks ${line}`)),
      ),
    async judgeServer(bao) {
      const working = new Set(await workingMounts(bao, token, mounts));
      refuseDeadMounts(mounts.filter((mount) => !working.has(mount)));
      await refuseJsonx(bao, jsonxDevices(devices ?? {}));
    },
  };
}

/** Returns the logs that lie on no volume of the pod. Only for those does the image decide whether they can be written. */
function logsInImage(set: V1StatefulSet, paths: readonly string[]): string[] {
  const folder = serverContainer(set.spec?.template.spec?.containers)?.workingDir ?? "";
  return [...new Set(paths.map((path) => posix.resolve("/", folder, path)))].filter(
    (path) => placeOf(set, path).kind === "container" && !path.includes("\n"),
  );
}

/** @throws Refused if a server with the new image could not open one of these logs */
function judgeLogs(ctx: StepContext, set: V1StatefulSet, unwritable: readonly string[]): void {
  const container = serverContainer(set.spec?.template.spec?.containers);
  const isReadOnly = container?.securityContext?.readOnlyRootFilesystem === true;
  const missing = unwritable.flatMap((path) => {
    const file = { kind: "log", path } as const;
    const maker = isReadOnly ? undefined : absentMaker(set, file, []);
    if (maker === undefined) return file;
    ctx.log(
      `It is not known whether the new image can write ${clean(path)}, because ${maker} did not run in the test.`,
    );
    return [];
  });
  if (missing.length === 0) return;
  const cause = isReadOnly ? ". Its root is read-only, and the images from 2.7 on declare no volume" : "";
  throw new Refused(
    `a server with the new image cannot write ${missing.map(({ path }) => clean(path)).join(", ")}, and could not serve without that log${cause}`,
    "I52",
    [...valuesForFiles(ctx.input, set, missing), deliveryInfo(ctx.input).applyValues],
  );
}

/**
 * Throws `Refused` if any mount failed to start on the test server. The message may name the mounts, because
 * only the commands `snapshot` and `restart` show it, on the user's own terminal.
 */
export function refuseDeadMounts(dead: readonly Mount[]): void {
  if (dead.length === 0) return;
  const names = dead.map(({ path, type }) => `${clean(path)} (type ${clean(type)})`).join(", ");
  throw new Refused(`${amount(dead.length, "mount")} failed to start: ${names}`, "F71", [
    `The image lacks the plugin, or cannot run it. OpenBao 2.7 no longer has LDAP, Kerberos and RADIUS built in. Install the plugin, or disable the mount if nobody uses it, and try again: see ${docsPath(REMOVED_PAGE)}.`,
  ]);
}

/** The test server has no audit devices, because they would write to the real logs. So only its version can tell. */
async function refuseJsonx(testServer: OpenBao, devices: readonly string[]): Promise<void> {
  if (devices.length === 0) return;
  const version = (await sealStatusIfUp(testServer))?.version;
  if (version !== undefined && !isAtLeast(version, "2.5")) return;
  throw new Refused(
    `OpenBao 2.5 and newer lack the format jsonx, which these audit devices have: ${devices.map((one) => clean(one)).join(", ")}`,
    "I52",
    [`Replace them with devices in the format json, and try again: see ${docsPath(REMOVED_PAGE)}.`],
  );
}
