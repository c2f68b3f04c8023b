import { copyFileSync, mkdirSync, rmSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execFileSync } from "node:child_process";
import { cacheDir } from "../tools/cache.ts";
import { KeyHolders, chooseTypist, type KeyHolderOptions } from "./keyHolders.ts";
import type { Hardening } from "../options/seal.ts";
import { ensureTools, toolPath } from "../tools/tools.ts";

/**
 * Matches the command that a run prints for key holders to verify a new key share. It accepts no character
 * that a shell would expand inside the double quotes.
 */
const COMMAND = /kubectl(?: [-\w./:=@]+)* -- sh -c "[-\w ;:'()]+ bao operator rotate-keys -verify[-\w =./]*"/;
const NO_SHARES_YET = /\b0 of \d+ key shares received\b/;

export interface HolderSecrets {
  /** The OpenBao token that the key holder needs to verify the key share. */
  readonly token: string;
  readonly share: string;
}

/** A simulated key holder with their own PGP key, which is stored in `.gnupg` below `home`. */
class PgpHolder {
  /** Path of the public key file, which the key holder gives to the user who runs the program. */
  readonly publicKey: string;
  private readonly folder: string;
  readonly home: string;
  readonly address: string;

  constructor(home: string, address: string) {
    this.home = home;
    this.address = address;
    this.folder = join(home, ".gnupg");
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    this.gpg(["--quick-generate-key", address, "future-default", "default", "never"]);
    this.publicKey = join(home, "public-key.asc");
    this.gpg(["--armor", "--output", this.publicKey, "--export", address]);
  }

  /**
   * Reads the token and decrypts the key share.
   * @param part this key holder's section of the file with the encrypted key shares (config key
   * `harden.shares`)
   */
  read(part: string): HolderSecrets {
    const [, token = ""] = /^Token: (.+)$/m.exec(part) ?? [];
    return { token, share: this.gpg(["--decrypt"], part) };
  }

  /** Stops the gpg-agent that GnuPG started for this key holder. */
  stopAgent(): void {
    execFileSync(toolPath("gpgconf"), ["--homedir", this.folder, "--kill", "all"], { stdio: "ignore" });
  }

  private gpg(args: readonly string[], input?: string): string {
    const plain = ["--homedir", this.folder, "--batch", "--quiet", "--pinentry-mode", "loopback"];
    return execFileSync(toolPath("gpg"), [...plain, "--passphrase", "", ...args], {
      encoding: "utf8",
      stdio: ["pipe", "pipe", "ignore"],
      timeout: 60_000,
      ...(input !== undefined && { input }),
    });
  }
}

/**
 * Splits the file with the encrypted key shares (config key `harden.shares`) into one section for each key
 * holder, in order.
 */
function readSections(file: string): string[] {
  return readFileSync(file, "utf8").match(/^.+, key \w+:\n[^]+?-END PGP MESSAGE-+$/gm) ?? [];
}

interface PgpHolderOptions extends Pick<KeyHolderOptions, "folder" | "kubeconfig" | "log" | "type"> {
  readonly count: number;
  readonly needed: number;
}

/**
 * Simulates the key holders among whom stage harden splits a new unseal key (config key `harden.shares`).
 * Each has their own home directory and PGP key. They decrypt and verify their new key shares, and from then
 * on unseal the servers with those shares.
 */
export class PgpHolders {
  /** The value for the stack's config key `harden.shares`. */
  readonly shares: { readonly pgpKeys: readonly string[]; readonly needed: number; readonly file: string };
  private readonly holders: readonly PgpHolder[];
  private unsealers: KeyHolders | undefined;
  private partialLine = "";
  /** The previous line of output. A command is printed on the line after the request that it belongs to. */
  private previous = "";
  private isBusy = false;
  private areAway = false;
  private readonly options: PgpHolderOptions;

  constructor(options: PgpHolderOptions) {
    this.options = options;
    const { folder, count, needed, kubeconfig } = options;
    this.holders = Array.from({ length: count }, (_, at) => {
      const home = join(folder, `pgp-${at + 1}`);
      mkdirSync(join(home, ".kube"), { recursive: true, mode: 0o700 });
      copyFileSync(kubeconfig, join(home, ".kube", "config"));
      return new PgpHolder(home, `person-${at + 1}@example.com`);
    });
    const pgpKeys = this.holders.map(({ publicKey }) => publicKey);
    this.shares = { pgpKeys, needed, file: join(folder, "key-shares.txt") };
  }

  /**
   * Receives the next chunk of a run's output, and verifies the key shares or unseals a server when the
   * output asks for that.
   */
  onOutput(chunk: string): void {
    if (this.areAway) return;
    if (this.unsealers !== undefined) return this.unsealers.onOutput(chunk);
    const lines = (this.partialLine + chunk).split("\n");
    this.partialLine = lines.pop() ?? "";
    for (const line of lines) {
      const [command] = (NO_SHARES_YET.test(this.previous) && COMMAND.exec(line)) || [];
      this.previous = line;
      if (command === undefined || this.isBusy) continue;
      this.isBusy = true;
      void this.verifyShares(command)
        .catch((error: unknown) =>
          this.options.log(`the simulated key holders could not verify their key shares: ${String(error)}`),
        )
        .finally(() => (this.isBusy = false));
    }
  }

  /** Returns each key holder's token and decrypted key share. */
  read(): HolderSecrets[] {
    const parts = readSections(this.shares.file);
    return this.holders.map((person, at) => person.read(parts[at]!));
  }

  /**
   * Runs `work` while the key holders ignore all requests, so that a run that waits for them keeps waiting.
   */
  async whileAbsent<T>(work: () => Promise<T>): Promise<T> {
    this.areAway = true;
    try {
      return await work();
    } finally {
      this.areAway = false;
    }
  }

  /** Returns all key shares and tokens, for the leak scan. */
  secrets(): string[] {
    return this.read().flatMap(({ token, share }) => [token, share]);
  }

  stopAgents(): void {
    for (const person of this.holders) person.stopAgent();
  }

  private async verifyShares(command: string): Promise<void> {
    const { needed, type, log } = this.options;
    const secrets = this.read();
    // Verify with the last key holders. The shares of the first ones are tested later, when they unseal a
    // server.
    for (let who = secrets.length - needed; who < secrets.length; who++) {
      const { token, share } = secrets[who]!;
      const output = await type(command, this.holders[who]!.home, token, share);
      if (!/verification successful/i.test(output)) continue;
      const shares = secrets.map((one) => one.share);
      this.unsealers = new KeyHolders({ ...this.options, shares, token: "", seal: { threshold: needed } });
      return log(`${needed} simulated key holders have verified their new key shares`);
    }
    log("the key shares that the simulated key holders entered did not verify the new key");
  }
}

/**
 * Creates the simulated key holders who receive new PGP-encrypted key shares (`--harden
 * shares:COUNT/NEEDED`), with home directories outside the run folders. Returns undefined for any other value
 * of `--harden`.
 */
export async function createPgpHolders(
  wanted: Hardening | undefined,
  log: (line: string) => void,
): Promise<PgpHolders | undefined> {
  if (wanted?.kind !== "people") return undefined;
  await ensureTools(log, ["gpg"]);
  const folder = cacheDir("people", "pgp");
  rmSync(folder, { recursive: true, force: true });
  const { shares: count, threshold: needed } = wanted;
  const kubeconfig = process.env["KUBECONFIG"] ?? "";
  return new PgpHolders({ count, needed, folder, kubeconfig, log, type: chooseTypist() });
}
