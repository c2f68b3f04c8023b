// Lists the sensitive files of a project, and makes Git ignore them. Each command and each run of Pulumi does
// this first, so the rules exist before a step writes a file.
import { existsSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join, resolve, sep } from "node:path";
import { parse } from "yaml";
import { textAt } from "../cluster/fields.ts";
import { ignoreFolder, ignoreInput, ignoreOutput, repositoryOf } from "../local/gitIgnore.ts";
import { MAX_CONFIG_BYTES } from "../config/configValue.ts";
import { readSmallFile } from "../local/textFile.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { PASSPHRASE_FILE_VARIABLE } from "../config/savedPassphrase.ts";
import { fileHasCredential } from "../openbao/config/literalCredentials.ts";
import type { JournalEntry } from "../cluster/journal.ts";
import { recordsOf } from "../cluster/stepRecords.ts";

const FOLDERS = [".pulumi", ".pulumi-plans", ".pulumi-logs", ".pulumi-passphrases"];
/** Matches backups that no config names, such as those that an earlier release's `snapshot` command saved. */
const BACKUP = /^openbao-backup\.|\.snap(?:$|\.(?:unproved|before-|final-|partial))/;
/** The variables that name files with credentials for the tools that the program runs. */
const FILE_VARIABLES = [PASSPHRASE_FILE_VARIABLE, "KUBECONFIG", "TALOSCONFIG", "SOPS_AGE_KEY_FILE"];

/**
 * Makes Git ignore the sensitive files of the project in the current folder.
 * @param configs the configs of the project's stacks
 * @returns warnings for the user. They never stop a run, because that run may have to end an outage.
 */
export function ignoreSensitiveFiles(configs: readonly MigrationConfig[]): string[] {
  const login = join(process.env["PULUMI_HOME"] || join(homedir(), ".pulumi"), "credentials.json");
  const toolFiles = FILE_VARIABLES.flatMap((name) => process.env[name]?.split(delimiter) ?? []);
  const warnings = [
    ...configs.flatMap(ignoreConfiguredFiles),
    ...readdirSync(".")
      .filter((name) => BACKUP.test(name))
      .flatMap(ignoreInput),
    ...[login, ...toolFiles].filter(isInProjectOrRepository).flatMap(ignoreInput),
    ...[...FOLDERS, ...localStateFolders(login)].filter(isInProjectOrRepository).flatMap(ignoreFolder),
  ];
  return [...new Set(warnings)];
}

/**
 * Makes Git ignore the backups that the journal records, which an earlier release may have saved under any name.
 * @returns warnings for the user
 */
export function ignoreRecordedBackups(history: readonly JournalEntry[]): string[] {
  const files = recordsOf(history)
    .step(["backup-file", "snapshot-drill", "snapshot-command"])
    .results.flatMap(({ observed }) => observed.file ?? []);
  return [...new Set(files)].filter((file) => existsSync(file)).flatMap(ignoreOutput);
}

function ignoreConfiguredFiles(config: MigrationConfig): string[] {
  const { keyFile, tokenFile, valuesFile, backup, snapshot, inventory, harden } = config;
  const { stanza = "", values } = harden?.seal ?? {};
  // Files with Helm values belong in Git, unless they contain a credential.
  const withCredential = [valuesFile, stanza, values].filter(
    (file) => file !== undefined && fileHasCredential(textOf(file), textOf(stanza) || stanza),
  );
  const outputs = [
    backup?.file,
    backup?.snapshotFile,
    snapshot?.file,
    inventory?.namesFile,
    harden?.keepKeyIn,
    harden?.shares?.file,
  ];
  return [
    ...[keyFile, tokenFile, ...withCredential].filter((file) => file !== undefined).flatMap(ignoreInput),
    ...outputs.filter((file) => file !== undefined).flatMap(ignoreOutput),
  ];
}

/** The folders of other tools, such as ~/.kube, are left alone unless Git is likely to see them. */
function isInProjectOrRepository(path: string): boolean {
  return resolve(path).startsWith(process.cwd() + sep) || repositoryOf(path) !== undefined;
}

/** Returns the state folders of the file:// backends that the environment, the project and the login name. */
function localStateFolders(login: string): string[] {
  const urls = [
    process.env["PULUMI_BACKEND_URL"],
    settingOf("Pulumi.yaml", "backend", "url"),
    settingOf(login, "current"),
  ];
  return urls
    .flatMap((url) => /^file:\/\/([^?]*)/.exec(url ?? "")?.[1] ?? [])
    .map((folder) => join(folder.replace(/^~/, homedir()), ".pulumi"));
}

function settingOf(file: string, ...path: string[]): string | undefined {
  try {
    return textAt(parse(textOf(file), { logLevel: "error" }), ...path);
  } catch {
    // Pulumi reports what is wrong with its own files.
    return undefined;
  }
}

/** Returns an empty text for anything but a small, readable, regular file. */
function textOf(file: string): string {
  try {
    return readSmallFile(file, MAX_CONFIG_BYTES);
  } catch {
    return "";
  }
}
