// Asks Pulumi's backend what needs neither an update nor the stack's passphrase.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { listAt, textAt } from "../cluster/fields.ts";
import { noSignUpEnv } from "../config/pulumiSignUp.ts";

const LIMITS = { timeout: 30_000, maxBuffer: 256 * 1024 ** 2 };

/** Returns the environment of each Pulumi process that a command starts. */
export function pulumiEnvironment(): NodeJS.ProcessEnv {
  // A migration is not the time to update Pulumi, so it need not ask for a newer version.
  return { PULUMI_SKIP_UPDATE_CHECK: "true", ...process.env, ...noSignUpEnv() };
}

/** Returns the JSON output of a Pulumi command, or undefined if the command fails. */
export async function askPulumi(...command: readonly string[]): Promise<unknown> {
  const options = { ...LIMITS, env: pulumiEnvironment() };
  try {
    return JSON.parse(
      (await promisify(execFile)("pulumi", [...command, "--non-interactive"], options)).stdout,
    );
  } catch {
    return undefined;
  }
}

/** Returns the uid of the namespace in which the stack was last updated, if Pulumi can tell. */
export async function lastNamespaceUid(stack: string): Promise<string | undefined> {
  const resources = listAt(await askPulumi("stack", "export", "--stack", stack), "deployment", "resources");
  const root = resources.find((one) => textAt(one, "type") === "pulumi:pulumi:Stack");
  return textAt(root, "outputs", "target", "namespaceUid");
}
