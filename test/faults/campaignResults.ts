import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { programDigest } from "../../components/run/evidence/programDigest.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import type { RecordedCall } from "./chooseFaults.ts";
import { pathText, type MovePath } from "./movePath.ts";
import type { NumberedRun } from "./summary.ts";

/** The program and options of a run. Results with a different key are counted separately. */
export interface CampaignKey {
  /**
   * The commit, "+changed" if the checkout differs from it, and the digest of the program. Only the digest is
   * compared, because a commit that changes only tests or documents does not affect the results.
   */
  readonly program: string;
  readonly keys: number;
  /** @default the migration method migrate, without further options */
  readonly path?: MovePath;
  readonly pairs: boolean;
  readonly smallVolumes: boolean;
  /** @default faults in all steps */
  readonly steps?: readonly string[] | undefined;
}

/** One line of the file. */
interface StoredRun extends CampaignKey, NumberedRun {
  /** The calls of the run without a fault, from which the other runs choose. */
  readonly calls?: readonly RecordedCall[];
}

/** The results of all campaigns with one seed. Each run is appended as one line as soon as it has ended. */
export class CampaignResults {
  private readonly stored: StoredRun[] = [];
  private readonly file: string;
  private readonly key: CampaignKey;

  /** @param goOn continues an existing file. Otherwise, that file is renamed with its date. */
  constructor(file: string, key: CampaignKey, goOn: boolean) {
    this.file = file;
    this.key = key;
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    if (!existsSync(file)) return;
    if (goOn) this.stored.push(...readRuns(file));
    else
      renameSync(
        file,
        file.replace(/\.jsonl$/, `.${statSync(file).mtime.toISOString().replace(/[:.]/g, "-")}.jsonl`),
      );
  }

  /**
   * Returns the calls of a successful run without a fault, or undefined if there is none yet. That run does
   * not depend on the options that choose the faults.
   */
  calls(): readonly RecordedCall[] | undefined {
    const clean = this.stored.filter(({ run, result }) => run === 0 && result.failures.length === 0);
    return clean.find((one) => this.isOwn({ ...one, pairs: this.key.pairs, steps: this.key.steps }))?.calls;
  }

  has(run: number): boolean {
    return this.own().some((one) => one.run === run);
  }

  /** Returns this program's runs with faults, in order. */
  faulted(): NumberedRun[] {
    return this.own().filter(({ run }) => run > 0);
  }

  /** Returns one summary line for each other combination of program and options. */
  apart(): string[] {
    const others = this.stored.filter((one) => one.run > 0 && !this.isOwn(one));
    return [...new Set(others.map(keyText))].map((text) => {
      const runs = others.filter((one) => keyText(one) === text);
      const failed = runs.filter(({ result }) => result.failures.length > 0).length;
      return `counted apart, ${text}: ${runs.length} run(s), ${failed} failed`;
    });
  }

  add({ run, seconds, result }: NumberedRun): void {
    const { calls, ...kept } = result;
    const line: StoredRun = {
      ...this.key,
      run,
      seconds,
      result: { ...kept, calls: [] },
      ...(run === 0 && { calls }),
    };
    // A run that was killed may have left half a line.
    const cut = existsSync(this.file) && !/(^|\n)$/.test(readFileSync(this.file, "utf8"));
    appendFileSync(this.file, `${cut ? "\n" : ""}${JSON.stringify(line)}\n`, { mode: 0o600 });
    this.stored.push(line);
  }

  private own(): StoredRun[] {
    return this.stored.filter((one) => this.isOwn(one)).sort((a, b) => a.run - b.run);
  }

  private isOwn(one: CampaignKey): boolean {
    const [own, other] = [this.key, one].map((key) => keyText({ ...key, program: digestOf(key.program) }));
    return own === other;
  }
}

/** Identifies the program in this checkout. Without Git, only its digest is known. */
export function programOf(root = PROJECT_ROOT): string {
  const digest = programDigest().slice(0, 12);
  try {
    const git = (...args: string[]) =>
      execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
    const changed = git("status", "--porcelain") === "" ? "" : "+changed";
    return `${git("rev-parse", "--short=12", "HEAD")}${changed} ${digest}`;
  } catch {
    return `no-commit ${digest}`;
  }
}

function digestOf(program: string): string {
  return program.split(" ").at(-1) ?? "";
}

function keyText({ program, keys, path, pairs, smallVolumes, steps }: CampaignKey): string {
  const only = steps === undefined ? "" : `, steps ${steps.join(",")}`;
  return `program ${program}, ${keys} keys${path === undefined ? "" : pathText(path)}${pairs ? ", pairs" : ""}${smallVolumes ? ", small volumes" : ""}${only}`;
}

function readRuns(file: string): StoredRun[] {
  return readFileSync(file, "utf8")
    .split("\n")
    .flatMap((text) => {
      try {
        const one = JSON.parse(text) as StoredRun;
        return typeof one.run === "number" && Array.isArray(one.result?.failures) ? [one] : [];
      } catch {
        return [];
      }
    });
}
