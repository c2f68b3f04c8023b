import { spawn } from "node:child_process";
import { existsSync, lstatSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { refusal, type LandRefusal } from "../run/landRefusal.ts";

const TIMEOUT_MS = 30_000;
const MAX_BYTES = 4 << 20;
/** The exit code of sops when none of the available identities can decrypt the file's data key. */
const NO_IDENTITY = 128;
/**
 * The environment variables through which sops finds the user's own identity. All other SOPS_ variables are
 * withheld from sops, because they would override the recipients or rules of the checkout.
 */
const IDENTITY = /^SOPS_(AGE_(KEY|KEY_FILE|KEY_CMD|SSH_PRIVATE_KEY_FILE|SSH_PRIVATE_KEY_CMD)|GPG_EXEC)$/;

/** A file inside a Git checkout. */
export interface SopsTarget {
  /** Absolute path of the checkout. */
  readonly checkout: string;
  readonly file: string;
}

/**
 * Returns the path of the `.sops.yaml` whose creation rules apply to the file: the nearest one in the file's
 * folder or above, but never outside the checkout.
 * @throws LandRefusal if there is none.
 */
export function ruleFile({ checkout, file }: SopsTarget): string {
  for (let folder = dirname(normalize(file)); ; folder = dirname(folder)) {
    const path = join(checkout, folder, ".sops.yaml");
    if (existsSync(path)) {
      if (lstatSync(path).isFile()) return path;
      throw refusal(
        path,
        "this is a link or a folder, and sops reads its rules from a plain file",
        "Replace it with a plain file",
      );
    }
    if (folder === ".") break;
  }
  throw refusal(
    file,
    "no .sops.yaml in its folder, or in one above, says how to encrypt it",
    "Add one: creation_rules with path_regex, encrypted_regex: ^(data|stringData)$ and age",
  );
}

/**
 * Encrypts an object as YAML with the checkout's own SOPS rules. The plaintext is passed only on standard
 * input.
 * @throws LandRefusal with the error message of sops.
 */
export async function encryptObject(target: SopsTarget, object: object): Promise<string> {
  const name = join(target.checkout, target.file);
  const args = ["--config", ruleFile(target), "encrypt", "--input-type", "json", "--output-type", "yaml"];
  const { code, stdout, said } = await sops([...args, "--filename-override", name], JSON.stringify(object));
  if (code !== 0) throw sopsRefusal(target.file, `sops encrypt ended with ${code} (${said})`);
  return stdout;
}

/**
 * Decrypts an encrypted YAML file in memory.
 * @returns undefined if this user has no identity that can decrypt the file.
 * @throws LandRefusal if the file is corrupt, which includes a wrong authentication code.
 */
export async function decryptObject(file: string, text: string): Promise<unknown> {
  const args = ["decrypt", "--input-type", "yaml", "--output-type", "json"];
  const { code, stdout, said } = await sops(args, text, true);
  if (code === NO_IDENTITY) return undefined;
  if (code !== 0) throw sopsRefusal(file, `sops decrypt ended with ${code} (${said})`);
  return JSON.parse(stdout) as unknown;
}

interface Answer {
  readonly code: number;
  readonly stdout: string;
  /** The error output of sops as one line. It is withheld if it quotes the input. */
  readonly said: string;
}

function sops(args: readonly string[], input: string, withIdentity = false): Promise<Answer> {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([key]) => !key.startsWith("SOPS_") || (withIdentity && IDENTITY.test(key)),
    ),
  );
  return new Promise((resolve, reject) => {
    const child = spawn("sops", args, { env, stdio: ["pipe", "pipe", "pipe"], timeout: TIMEOUT_MS });
    let stdout = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      if (stdout.length < MAX_BYTES) stdout += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      if (stderr.length < MAX_BYTES) stderr += text;
    });
    child.on("error", (error: NodeJS.ErrnoException) => {
      const wrong = error.code === "ENOENT" ? "it is not on PATH" : `it cannot be started (${error.code})`;
      reject(
        refusal("sops", `${wrong}, and the key in Git is encrypted with it`, "Install sops 3.10 or newer"),
      );
    });
    child.on("close", (code, signal) => {
      if (signal !== null)
        reject(
          refusal(
            "sops",
            `the command gave no answer within ${TIMEOUT_MS / 1000} s`,
            "Run it by hand to see what it waits for: sops decrypt FILE",
          ),
        );
      else resolve({ code: code ?? -1, stdout, said: safeErrorText(stderr, input) });
    });
    // Ignore write errors: if sops exits before it has read all its input, its exit code explains why.
    child.stdin.on("error", () => undefined);
    child.stdin.end(input);
  });
}

/**
 * Returns the error output of sops as one line, unless it quotes a value from the input. A parser's message
 * may quote the text that it failed on, which may be a key.
 */
function safeErrorText(stderr: string, input: string): string {
  const line = stderr
    .split("\n")
    .map((one) => one.trim())
    .filter((one) => one !== "")
    .join(" / ")
    .slice(0, 300);
  const values = input.match(/[^\s"':,{}[\]]{8,}/g) ?? [];
  return values.some((value) => line.includes(value) && !/^[a-z-]+$/i.test(value))
    ? "the error message of sops is not shown, because it quotes the input"
    : line || "sops gave no reason";
}

function sopsRefusal(file: string, found: string): LandRefusal {
  return refusal(file, found, "Correct the file, or the rules in .sops.yaml");
}
