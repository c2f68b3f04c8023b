// Creates the Pulumi stack for the `init` command.
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { at, listAt, textAt } from "../../cluster/fields.ts";
import { pulumi, stackCommandLine } from "../../config/commands.ts";
import { passphrasePath, usesSavedPassphrase } from "../../config/savedPassphrase.ts";
import { runPulumi } from "../stage/loggedPulumi.ts";
import { confirm } from "../terminal.ts";
import { chooseNewPassphrase, type InitTerminal } from "./newPassphrase.ts";
import { PROJECT } from "../../config/configSchema.ts";
import { askPulumi } from "../askPulumi.ts";

export interface StackOptions {
  readonly isLoggedIn: boolean;
  readonly savePassphrase: boolean;
}

/**
 * Creates the stack.
 * @returns the commands that the user still has to run; empty if the stack was created
 */
export async function createStack(
  stack: string,
  options: StackOptions,
  terminal: InitTerminal,
): Promise<string[]> {
  const { folder } = terminal;
  const file = join(folder, passphrasePath(stack));
  const wasSaved = existsSync(file);
  const stackInit = (): string =>
    usesSavedPassphrase(folder, stack, process.env)
      ? stackCommandLine(pulumi("stack", "init"), stack)
      : `pulumi stack init ${stack}`;
  if (!options.isLoggedIn) {
    if (options.savePassphrase) await chooseNewPassphrase(stack, true, terminal);
    showSavedPassphrase(stack, terminal);
    return ["pulumi login --local", stackInit()];
  }
  const isCloud = await isPulumiCloud();
  if (isCloud && (await blankCloudStack()) === stack.split("/").at(-1)) return [];
  if (isCloud && options.savePassphrase)
    terminal.show("A stack in Pulumi Cloud needs no passphrase, so --save-passphrase is ignored.");
  const passphrase = isCloud ? {} : await chooseNewPassphrase(stack, options.savePassphrase, terminal);
  if (passphrase === undefined) {
    terminal.show(
      "The stack needs a passphrase, and none was given. With --save-passphrase, init generates one.",
    );
    return [stackInit()];
  }
  if ((await runPulumi(["stack", "init", stack], passphrase, "inherit")) !== 0) {
    // The stack may exist already, with a passphrase that the new file would hide.
    if (!wasSaved) rmSync(file, { force: true });
    return [stackInit()];
  }
  showSavedPassphrase(stack, terminal);
  return [];
}

function showSavedPassphrase(stack: string, terminal: InitTerminal): void {
  if (usesSavedPassphrase(terminal.folder, stack, process.env))
    terminal.show(`The passphrase is in ${passphrasePath(stack)}, which Git ignores.`);
}

/** Returns the names of the backend's stacks that a new config cannot use. */
export async function takenStacks(): Promise<string[]> {
  const [stacks, blank] = await Promise.all([listStacks(), blankCloudStack()]);
  return stacks.map(shortName).filter((name) => name !== blank);
}

/** `pulumi new` creates a stack, and with Pulumi Cloud it leaves no trace of that in the config. `init` uses that stack. */
async function blankCloudStack(): Promise<string | undefined> {
  if (!existsSync("Pulumi.yaml") || !(await isPulumiCloud())) return undefined;
  const blank = (await listStacks()).find((one) => at(one, "current") === true && !at(one, "lastUpdate"));
  return blank === undefined ? undefined : shortName(blank);
}

async function listStacks(): Promise<readonly unknown[]> {
  return listAt(
    await askPulumi("stack", "ls", "--json", ...(existsSync("Pulumi.yaml") ? [] : ["--project", PROJECT])),
  );
}

function shortName(stack: unknown): string {
  return textAt(stack, "name")?.split("/").at(-1) ?? "";
}

/**
 * Logs in to a Pulumi backend if necessary.
 * @returns true if Pulumi is logged in afterwards
 */
export async function logIn(backend: string | undefined, terminal: InitTerminal): Promise<boolean> {
  // With an access token, this question would itself log in to Pulumi Cloud, and store the token.
  const noToken = { PULUMI_ACCESS_TOKEN: "" };
  const whoami = await runPulumi(["whoami", "--non-interactive"], noToken, "ignore").catch(() => undefined);
  if (whoami === undefined) {
    terminal.show(
      "There is no pulumi command on your PATH. Install it: https://www.pulumi.com/docs/install/",
    );
    return false;
  }
  if (whoami === 0) {
    if (backend !== undefined)
      terminal.show(
        "Pulumi is already logged in, so --backend is ignored. To see the current backend, run pulumi whoami -v.",
      );
    return true;
  }
  if (backend === undefined && process.env["PULUMI_ACCESS_TOKEN"]) {
    terminal.show(
      "PULUMI_ACCESS_TOKEN is set, so Pulumi logs in with it, and keeps the stack in that account.",
    );
    if ((await runPulumi(["login", "--non-interactive"], {}, "inherit")) === 0) return true;
  }
  const url =
    backend ??
    ((await confirm("Pulumi is not logged in. Store its state (the record of the steps) in ~/.pulumi?"))
      ? "local"
      : undefined);
  if (url === undefined) {
    terminal.show(
      "To use another Pulumi backend, replace --local in the command below with the backend's URL.",
    );
    return false;
  }
  // Without --non-interactive, Pulumi would show a menu of its own after the login.
  const login = ["login", "--non-interactive", ...(url === "local" ? ["--local"] : ["--", url])];
  return (await runPulumi(login, {}, "inherit")) === 0;
}

/** Returns true if the backend is Pulumi Cloud, which encrypts a stack's secrets with keys of its own. */
async function isPulumiCloud(): Promise<boolean> {
  // If Pulumi does not answer, the stack gets a passphrase. One that the backend does not need does no harm.
  return /^https?:/.test(String(at(await askPulumi("whoami", "--json"), "url")));
}
