// Represents the commands that the program asks a user to type. A command stays a data structure until it is
// printed. That way each one gets the user's context, namespace, stack and kind of installation, and tests
// can examine what a remedy would do.
import { basename, dirname } from "node:path";
import { configKey } from "./configSchema.ts";
import { PROJECT_ROOT } from "./projectRoot.ts";
import { PASSPHRASE_FILE_VARIABLE, passphrasePath, usesSavedPassphrase } from "./savedPassphrase.ts";
import type { RollbackMode } from "./rollbackMode.ts";

const PACKAGE = "openbao-raft-migration";

/** True if this program runs as an installed package, and not from a checkout. */
export const IS_INSTALLED = basename(dirname(PROJECT_ROOT)) === "node_modules";

/** The user's settings that are filled into a command when it is printed. */
export interface Place {
  readonly stack: string;
  /**
   * The kubeconfig context. Absent if there is none, or if the command is for other people, whose contexts
   * may have other names.
   */
  readonly context?: string | undefined;
  /** The namespace of the OpenBao server. */
  readonly namespace: string;
  /** @default IS_INSTALLED */
  readonly installed?: boolean;
}

/** A named namespace, all namespaces, or no namespace flag at all (for cluster-scoped objects). */
export type Scope = { readonly namespace: string } | "all-namespaces" | "cluster";

export type OwnVerb =
  | "status"
  | "stage"
  | "rollback"
  | "unseal"
  | "restart"
  | "repair"
  | "snapshot"
  | "report"
  | "rehearse"
  | "init";

export type Command =
  | {
      readonly tool: "kubectl" | "helm";
      readonly args: readonly string[];
      /** @default the namespace of the OpenBao server */
      readonly scope?: Scope;
      /**
       * Leaves out --context, because other people type the command, and their contexts may have other names.
       * @default false
       */
      readonly withoutContext?: boolean;
    }
  | { readonly tool: "own"; readonly verb: OwnVerb; readonly args: readonly string[] }
  | { readonly tool: "config-set"; readonly values: Readonly<Record<string, string>> }
  | {
      readonly tool: "config-rm";
      readonly key: string;
      /** The key was stored without --path, so its dots and brackets are part of its name. */
      readonly literal?: boolean;
    }
  | { readonly tool: "pipe"; readonly commands: readonly Command[] }
  | { readonly tool: "pulumi" | "bao" | "git" | "sed"; readonly args: readonly string[] };

export function kubectl(args: readonly string[], scope?: Scope): Command {
  return { tool: "kubectl", args, ...(scope && { scope }) };
}

/** A kubectl command that the user passes on to the key holders. It names no context. */
export function keyHolderKubectl(args: readonly string[]): Command {
  return { tool: "kubectl", args, withoutContext: true };
}

/**
 * A helm command. Use it only if the config key `delivery` is helm, because other users may not have Helm
 * installed.
 */
export function helm(args: readonly string[], scope?: Scope): Command {
  return { tool: "helm", args, ...(scope && { scope }) };
}

/** One of this program's commands for the user's stack, such as `own("stage", "cutover")`. */
export function own(verb: OwnVerb, ...args: readonly string[]): Command {
  return { tool: "own", verb, args };
}

export function rollback(mode: RollbackMode): Command {
  return mode === "keep-writes" ? own("rollback") : own("rollback", `--${mode}`);
}

/** Sets config keys, which are written without the project's prefix: `setConfig({ "tls.serverName": name })`. */
export function setConfig(values: Readonly<Record<string, string>>): Command {
  return { tool: "config-set", values };
}

export function removeConfig(key: string): Command {
  return { tool: "config-rm", key };
}

/**
 * A Pulumi command for the user's stack. To run a stage, use `own("stage", ...)` instead, which makes sure
 * that the update matches its preview.
 */
export function pulumi(...args: readonly string[]): Command {
  return { tool: "pulumi", args };
}

export function bao(...args: readonly string[]): Command {
  return { tool: "bao", args };
}

export function git(...args: readonly string[]): Command {
  return { tool: "git", args };
}

export function sed(...args: readonly string[]): Command {
  return { tool: "sed", args };
}

/** A shell pipeline: each command reads the output of the previous one. */
export function pipe(...commands: readonly Command[]): Command {
  return { tool: "pipe", commands };
}

/** Formats a command as one line that can be pasted into a POSIX shell. */
export function commandLine(command: Command, place: Place): string {
  if (command.tool === "pipe") return command.commands.map((one) => commandLine(one, place)).join(" | ");
  const line = buildArgv(command, place).map(quoteForShell).join(" ");
  // Setting or removing a config key in plain text needs no passphrase, but Pulumi's other commands may.
  if (command.tool !== "pulumi" || !usesSavedPassphrase(process.cwd(), place.stack, process.env)) return line;
  return `${PASSPHRASE_FILE_VARIABLE}=${quoteForShell(passphrasePath(place.stack))} ${line}`;
}

/**
 * Formats a command that needs only the stack's name, which is true of Pulumi's commands and this program's
 * own.
 */
export function stackCommandLine(command: Command, stack: string): string {
  return commandLine(command, { stack, namespace: "" });
}

function buildArgv(command: Exclude<Command, { tool: "pipe" }>, place: Place): readonly string[] {
  const { stack, context, installed = IS_INSTALLED } = place;
  switch (command.tool) {
    case "kubectl":
    case "helm": {
      const { tool, args, scope = place } = command;
      const flag = tool === "helm" ? "--kube-context" : "--context";
      const start = [
        tool,
        ...(context === undefined || command.withoutContext === true ? [] : [flag, context]),
      ];
      if (scope === "all-namespaces") return [...start, ...args, "-A"];
      return scope === "cluster" ? [...start, ...args] : [...start, "-n", scope.namespace, ...args];
    }
    case "own": {
      const { verb, args } = command;
      const start = installed ? ["npx", PACKAGE, verb] : ["npm", "run", verb, "--"];
      const flag = { rehearse: ["--like"], init: ["--stack"] }[verb as string] ?? [];
      return [...start, ...flag, stack, ...args];
    }
    case "config-set":
      return configSetArgv(Object.entries(command.values), stack);
    case "config-rm":
      return [
        "pulumi",
        "config",
        "rm",
        "--stack",
        stack,
        ...(command.literal === true ? [] : pathFlag([command.key])),
        configKey(command.key),
      ];
    case "pulumi":
      return ["pulumi", ...command.args, "--stack", stack];
    case "bao":
    case "git":
    case "sed":
      return [command.tool, ...command.args];
  }
}

/** Without --plaintext, Pulumi refuses any value that looks like a secret to it, such as the name of a Secret. */
export function configSetArgv(
  entries: readonly (readonly [string, string])[],
  stack: string,
): readonly string[] {
  const path = pathFlag(entries.map(([key]) => key));
  const [only] = entries;
  if (only !== undefined && entries.length === 1 && !only[1].startsWith("-"))
    return ["pulumi", "config", "set", "--stack", stack, "--plaintext", ...path, configKey(only[0]), only[1]];
  const pairs = entries.flatMap(([key, value]) => ["--plaintext", `${configKey(key)}=${value}`]);
  return ["pulumi", "config", "set-all", "--stack", stack, ...path, ...pairs];
}

/** Without --path, Pulumi stores "tls.serverName" as one key with a dot in its name. */
function pathFlag(keys: readonly string[]): readonly string[] {
  return keys.some((key) => /[.[]/.test(key)) ? ["--path"] : [];
}

/** Quotes one argument for a POSIX shell, unless it needs no quotes. */
export function quoteForShell(word: string): string {
  if (/^[\w./:=,@-]+$/.test(word)) return word;
  // Double quotes are easier to read around single quotes, and are safe if the shell would expand nothing inside them.
  if (word.includes("'") && !/["$`\\!]/.test(word)) return `"${word}"`;
  return `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Returns the path of a page of the manual, such as "rollback.md#by-hand", relative to the user's project
 * folder.
 */
export function docsPath(file: string, installed = IS_INSTALLED): string {
  return `${installed ? `node_modules/${PACKAGE}/` : ""}docs/${file}`;
}
