// Finds the hook or container that may create a file in a real server's pod, where no trial migration has run it.
// It reads only command lines, so a match does not prove that the file will exist.
import type { V1Container, V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { serverContainer } from "../cluster/serverContainer.ts";
import { placeOf, type PathPlace } from "../jobs/pathPlace.ts";
import { helperContainers } from "../jobs/trialContainers.ts";
import type { MissingFile } from "./missingFileRemedy.ts";

const CREATES_FOLDERS = /\bmkdir\b/;
const CREATES_LOGS = /\btouch\b/;
const DOWNLOADS = /\b(?:wget|curl)\b/;
const CREATES_EITHER = /\b(?:cp|mv|ln|tar|install)\b/;
const CREATES_NOTHING = /(?:^|\s)(?:\S*bin\/)?(?:chown|chgrp|chmod|rm|find|ls|tail|test|set)\s/;
/** After one of these commands has succeeded, the folder that it names, or the folder of its file, exists. */
const LEAVES_FOLDER = /\b(?:mkdir|install|touch)\b/;

/** @param leftOut the sidecars and init containers that have not run in a trial */
export function absentMaker(
  set: V1StatefulSet,
  { kind, path, mustExist }: MissingFile,
  leftOut: readonly string[],
): string | undefined {
  const pod = set.spec?.template.spec;
  const folder = kind === "folder" ? path : posix.dirname(path);
  // OpenBao creates an ordinary audit log itself, and only needs its folder.
  const needsFolder = kind === "folder" || (kind === "log" && mustExist !== true);
  const fileName = needsFolder ? undefined : posix.basename(path);
  // A hook or a sidecar often names an audit log only to enable the device or to ship the log, which creates no folder.
  const ownProgram = needsFolder ? CREATES_FOLDERS : kind === "log" ? CREATES_LOGS : DOWNLOADS;
  const creates = (command: string): boolean => CREATES_EITHER.test(command) || ownProgram.test(command);
  // Init containers exist to prepare the pod. So any program that one of them runs may create the file, unless that
  // program is known not to.
  const prepares = (command: string): boolean =>
    creates(command) || !(CREATES_NOTHING.test(command) || CREATES_FOLDERS.test(command));
  const mayCreate = (words: readonly string[] = [], at = folder, isInit = false): boolean => {
    const commands = commandsIn(words);
    const naming = commands.filter((command) => namesTarget(command, at, fileName));
    // An init container may download a plugin with one command, and name its path only in another, such as chmod.
    if (isInit && kind === "plugin") return naming.length > 0 && commands.some(prepares);
    return naming.some(isInit ? prepares : creates);
  };

  const server = serverContainer(pod?.containers);
  if (mayCreate(postStartCommand(set))) return "the postStart hook";
  if (server !== undefined && mayCreate(commandLine(server))) return "the command of the server's container";

  const place = placeOf(set, path);
  const inside = posix.relative(place.mount?.mountPath ?? "/", folder);
  const { inits, sidecars } = helperContainers(pod);
  // A container may mount the volume at another path than the server does.
  const isMaker = (container: V1Container): boolean =>
    (container.volumeMounts ?? [])
      .filter(({ name }) => name === place.mount?.name)
      .some(({ mountPath }) =>
        mayCreate(commandLine(container), posix.join(mountPath, inside), inits.includes(container)),
      );
  const maker = [...inits, ...sidecars].find(
    (one) => leftOut.includes(one.name) && canWrite(one, place) && isMaker(one),
  );
  return maker && `the container ${maker.name}`;
}

/** Returns the paths on the container's volumes that its command line passes to mkdir, install or touch. */
export function foldersMadeBy(container: V1Container): string[] {
  const mounts = container.volumeMounts ?? [];
  return commandsIn(commandLine(container))
    .filter((command) => LEAVES_FOLDER.test(command))
    .flatMap(wordsOf)
    .filter((word) => mounts.some(({ mountPath }) => word.startsWith(asFolder(mountPath))));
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

/** Splits a command line, which may contain a shell script, into its single commands. */
function commandsIn(words: readonly string[]): string[] {
  return words
    .join(" ")
    .replaceAll("\\\n", " ")
    .split(/[;&|\n]/)
    .filter((command) => command.trim() !== "");
}

function wordsOf(command: string): string[] {
  return command.split(/[\s"'=()<>]/);
}

function asFolder(path: string): string {
  return path.replace(/\/*$/, "/");
}

/**
 * Returns true if the command has the path of this folder, or of something in it.
 * @param fileName if given, the path of another file in the folder does not count
 */
function namesTarget(command: string, folder: string, fileName: string | undefined): boolean {
  const start = asFolder(folder);
  return wordsOf(command)
    .filter((word) => `${word}/`.startsWith(start))
    .map((word) => word.slice(start.length))
    .some((rest) => fileName === undefined || ["", fileName].includes(rest) || /[$*]/.test(rest));
}
