import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join, relative, sep } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot";
import { scriptsRunInside } from "../run/plan";

/** The files that each source file imports. All paths are relative to the project's folder. */
type Imports = Readonly<Record<string, readonly string[]>>;

/** Loaded at run time, because loadPart.cjs finds the project from its own location and must not be bundled itself. */
const loader = createRequire(join(PROJECT_ROOT, "package.json"))("./components/run/loadPart.cjs") as {
  stepImports(project: string): Imports;
};

/** The folders in the relative path of a module. The digest leaves them out, because they change when a file moves. */
const MODULE_FOLDERS = /(?<=\b(?:from|module) ")\.[^"]*\//g;
const JOB_SCRIPT = /"(\w+\.sh)"/g;

interface Source {
  readonly sha256: string;
  readonly loads: readonly string[];
}

/** Finds and hashes the source files of the steps. Each file is read from the disk only once. */
export class StepSources {
  private readonly components: string;
  private readonly jobs: ReadonlySet<string>;
  private readonly steps: ReadonlyMap<string, string>;
  private readonly read = new Map<string, Source>();
  private imports: Imports | undefined;

  /** @param root the project's folder */
  constructor(private readonly root: string) {
    this.components = join(root, "components");
    this.jobs = new Set(readdirSync(join(this.components, "jobs")));
    const steps = readdirSync(join(this.components, "steps"), { recursive: true, encoding: "utf8" });
    this.steps = new Map(steps.map((path) => [basename(path), join(this.components, "steps", path)]));
  }

  /**
   * Returns the path of a step's file, in whichever folder below components/steps it is.
   * @param script the file's name without the extension
   */
  fileOf(script: string): string {
    const file = this.steps.get(`${script}.ts`);
    if (file === undefined) throw new Error(`no file ${script}.ts below components/steps; this is a bug`);
    return file;
  }

  /** Returns the files of the step and of the steps that its process runs, all that they import, and the scripts of their Jobs. */
  filesOf(script: string): ReadonlySet<string> {
    const files = new Set([script, ...scriptsRunInside(script)].map((name) => this.fileOf(name)));
    for (const file of files) for (const loaded of this.source(file).loads) files.add(loaded);
    return files;
  }

  /**
   * Returns the SHA-256 of the contents of `filesOf`. It leaves out their paths, because moving a file must
   * not make a step run again.
   */
  digestOf(script: string): string {
    const digests = [...this.filesOf(script)].map((file) => this.source(file).sha256);
    return createHash("sha256").update(digests.sort().join()).digest("hex");
  }

  private source(file: string): Source {
    const known = this.read.get(file) ?? this.parse(file);
    this.read.set(file, known);
    return known;
  }

  private parse(file: string): Source {
    const text = readFileSync(file, "utf8");
    const hash = createHash("sha256");
    if (!file.endsWith(".ts")) return { sha256: hash.update(text).digest("hex"), loads: [] };
    this.imports ??= loader.stepImports(this.root);
    const imported = this.imports[relative(this.root, file).replaceAll(sep, "/")];
    if (imported === undefined)
      throw new Error(`esbuild did not report the imports of ${file}; this is a bug`);
    const modules = imported.map((path) => join(this.root, path));
    const scripts = [...text.matchAll(JOB_SCRIPT)]
      .map(([, name]) => name!)
      .filter((name) => this.jobs.has(name));
    return {
      sha256: hash.update(text.replace(MODULE_FOLDERS, "")).digest("hex"),
      loads: [...modules, ...scripts.map((name) => join(this.components, "jobs", name))],
    };
  }
}

let sources: StepSources | undefined;

/** Returns the digest of a step's code. The sources are read once per process. */
export function stepDigest(script: string): string {
  sources ??= new StepSources(PROJECT_ROOT);
  return sources.digestOf(script);
}
