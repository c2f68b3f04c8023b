// Finds the hook or container that may create a file in a real server's pod, and that the trial migration does not run.
// Only its command line is known, so the answer never proves that the file will exist.
import type { V1Container, V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { serverContainer } from "../cluster/serverContainer";
import { placeOf, type PathPlace } from "../jobs/pathPlace";
import { helperContainers } from "../jobs/trialContainers";
import type { MissingFile } from "./missingFileRemedy";

const CREATES_FILES = /\b(?:mkdir|cp|mv|ln|tar|install)\b/;
const DOWNLOADS = /\b(?:wget|curl)\b/;

/** @param leftOut the sidecars and init containers that did not run in the trial */
export function absentMaker(
  set: V1StatefulSet,
  { kind, path }: MissingFile,
  leftOut: readonly string[],
): string | undefined {
  const pod = set.spec?.template.spec;
  const folder = kind === "folder" ? path : posix.dirname(path);
  const fileName = kind === "folder" || kind === "log" ? undefined : posix.basename(path);
  // A hook often names an audit log's path in the request that enables the device, which creates no folder.
  const creates = (command: string): boolean =>
    (CREATES_FILES.test(command) || (kind !== "log" && DOWNLOADS.test(command))) &&
    namesTarget(command, folder, fileName);
  const mayCreate = (words: readonly string[] = []): boolean =>
    words
      .join(" ")
      .replaceAll("\\\n", " ")
      .split(/[;&|\n]/)
      .some(creates);
  const server = serverContainer(pod?.containers);
  if (mayCreate(postStartCommand(set))) return "the postStart hook";
  if (server !== undefined && mayCreate(commandLine(server))) return "the command of the server's container";

  const place = placeOf(set, path);
  const inside = posix.relative(place.mount?.mountPath ?? "/", folder);
  // A container may mount the volume at another path than the server does.
  const isMaker = (container: V1Container): boolean =>
    (container.volumeMounts ?? [])
      .filter(({ name }) => name === place.mount?.name)
      .some(({ mountPath }) =>
        namesTarget(commandLine(container).join(" "), posix.join(mountPath, inside), fileName),
      );
  const { inits, sidecars } = helperContainers(pod);
  const maker = [...inits, ...sidecars].find(
    (one) => leftOut.includes(one.name) && canWrite(one, place) && isMaker(one),
  );
  return maker && `the container ${maker.name}`;
}

export function postStartCommand(set: V1StatefulSet): readonly string[] | undefined {
  return serverContainer(set.spec?.template.spec?.containers)?.lifecycle?.postStart?.exec?.command;
}

export function canWrite({ volumeMounts = [] }: V1Container, { mount }: PathPlace): boolean {
  return volumeMounts.some(({ name, readOnly }) => name === mount?.name && readOnly !== true);
}

function commandLine({ command = [], args = [] }: V1Container): string[] {
  return [...command, ...args];
}

/**
 * Returns true if the text has the path of this folder, or of something in it.
 * @param fileName if given, the path of another file in the folder does not count
 */
function namesTarget(text: string, folder: string, fileName: string | undefined): boolean {
  const start = folder.replace(/\/*$/, "/");
  return text
    .split(/[\s"'=;&|()<>]/)
    .filter((word) => `${word}/`.startsWith(start))
    .map((word) => word.slice(start.length))
    .some((rest) => fileName === undefined || ["", fileName].includes(rest) || /[$*]/.test(rest));
}
