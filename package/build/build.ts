// Builds dist/, the files that the program runs from. rehearsal/setup.mjs runs this script if a source has changed.
// Nothing is minified, and a comment above each piece of code names the source file that it came from.
import { build, type BuildOptions, type OnResolveResult, type Plugin } from "esbuild";
import { globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { basename, dirname, join, parse, relative, sep } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { builtFileOf, PROCESSES, SCRIPTS, scriptText, sourceOf } from "../../rehearsal/tools/ownPrograms.ts";
import { runCommand } from "../../rehearsal/tools/runCommand.ts";
import { licenseText } from "./licenses.ts";

const DIST = join(PROJECT_ROOT, "dist");
const load = createRequire(join(PROJECT_ROOT, "package.json"));
const { digestSources, STAMP_FILE } = load("./components/run/buildStamp.cjs") as {
  readonly digestSources: () => string;
  readonly STAMP_FILE: string;
};
const { PARTS } = load("./components/run/loadPart.cjs") as {
  readonly PARTS: Readonly<Record<string, string>>;
};

const OPTIONS = {
  absWorkingDir: PROJECT_ROOT,
  bundle: true,
  platform: "node",
  target: "node26",
  format: "cjs",
  // The output must not depend on where a linked node_modules really is.
  preserveSymlinks: true,
  logLevel: "error",
  write: false,
} as const satisfies BuildOptions;

/** This module is built as a library, because it only selects exports of the Kubernetes client. */
const KUBERNETES_EXPORTS = "./components/cluster/kubernetesExports.ts";

/** Loads undici at its first use. Only the generated API needs it, which the rehearsal uses and the program does not. */
const LAZY_UNDICI = `for (const name of ["Agent", "ProxyAgent", "fetch"])
  Object.defineProperty(exports, name, { enumerable: true, get: () => require("undici")[name] });`;

/**
 * Replaces imports of the Kubernetes client's files, by the importing file and the imported path. Every step and every
 * command loads these files, and would otherwise load the generated API and undici with them.
 */
const REPLACED_IMPORTS: Readonly<Record<string, string>> = {
  // PortForward needs these to find the pods of a Service or Deployment. The program forwards only to pods that it names.
  "portforward.js ./gen/index.js": "export let AppsV1Api, CoreV1Api;",
  "config.js undici": LAZY_UNDICI,
  "isomorphic-fetch.js undici": LAZY_UNDICI,
};

/** Lets esbuild leave out the files of the Kubernetes client whose exports are not used. */
const dropUnusedClientFiles: Plugin = {
  name: "drop unused files of the Kubernetes client",
  setup(plugin) {
    plugin.onResolve(
      { filter: /^(\.\/gen\/index\.js|undici)$/, namespace: "file" },
      ({ importer, path, resolveDir }) => {
        const name = `${basename(importer)} ${path}`;
        return name in REPLACED_IMPORTS
          ? { path: name, namespace: "replaced", pluginData: resolveDir }
          : undefined;
      },
    );
    plugin.onLoad({ filter: /^/, namespace: "replaced" }, ({ path, pluginData }) => ({
      contents: REPLACED_IMPORTS[path]!,
      resolveDir: pluginData as string,
    }));
    plugin.onResolve({ filter: /^\..*\.js$/ }, ({ path, resolveDir }) =>
      resolveDir.includes(join("@kubernetes", "client-node", "dist"))
        ? { path: join(resolveDir, path), sideEffects: false }
        : undefined,
    );
  },
};

function libraryFile(name: string): string {
  return join(DIST, "libraries", `${parse(name).name}.cjs`);
}

function pathFrom(folder: string, target: string): string {
  return `./${relative(folder, target).replaceAll(sep, "/")}`;
}

/**
 * Keeps the code of libraries out of `outfile`, and adds their names to `libraries`. Pulumi's packages are
 * installed by npm, because Pulumi itself loads them. Each other library is loaded from dist/libraries/.
 */
function separateLibraries(outfile: string, libraries: Set<string>): Plugin {
  return {
    name: "separate libraries",
    setup(plugin) {
      const useLibrary = (name: string): OnResolveResult => {
        libraries.add(name);
        return { path: pathFrom(dirname(outfile), libraryFile(name)), external: true };
      };
      plugin.onResolve({ filter: /\/kubernetesExports\.ts$/ }, () => useLibrary(KUBERNETES_EXPORTS));
      plugin.onResolve({ filter: /^[@a-z]/ }, ({ path, kind }) => {
        if (kind === "entry-point") return undefined;
        return isBuiltin(path) || path.startsWith("@pulumi/") ? { path, external: true } : useLibrary(path);
      });
    },
  };
}

/**
 * Makes `import.meta.dirname` mean the folder of each source file, where the files that it reads are. It also gives a
 * source's own `require` back to esbuild, which then bundles what that loads.
 */
function keepSourceFolders(outfile: string): Plugin {
  return {
    name: "keep source folders",
    setup(plugin) {
      plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const folder = JSON.stringify(pathFrom(dirname(outfile), dirname(path)));
        const expression = `require("node:path").join(__dirname, ${folder})`;
        const contents = readFileSync(path, "utf8")
          .replaceAll("import.meta.dirname", expression)
          .replace("const require = createRequire(import.meta.url);", "");
        return { contents, loader: "ts" };
      });
    },
  };
}

/** Builds a file of the project's own code, and adds the names of the libraries that it loads to `libraries`. */
async function buildOwnCode(source: string, outfile: string, libraries: Set<string>): Promise<void> {
  const { outputFiles } = await build({
    ...OPTIONS,
    entryPoints: [source],
    outfile,
    // Node's `import()` would not find the named exports of a file in dist/libraries/.
    supported: { "dynamic-import": false },
    plugins: [separateLibraries(outfile, libraries), keepSourceFolders(outfile)],
  });
  writeBuiltFile(outfile, outputFiles[0]!.contents);
}

/** Builds one file of a library and the packages that it needs. */
async function buildLibrary(name: string): Promise<void> {
  // As in Node, an ES module's default import of this file is all of `module.exports`.
  const contents = `const library = require(${JSON.stringify(name)});
module.exports = typeof library.default === "function" ? Object.assign(library.default, library) : library;`;
  // esbuild can leave out unused files only if no `require` leads to them.
  const source =
    name === KUBERNETES_EXPORTS ? { entryPoints: [name] } : { stdin: { contents, resolveDir: PROJECT_ROOT } };
  const { outputFiles } = await build({
    ...OPTIONS,
    ...source,
    outfile: libraryFile(name),
    plugins: [dropUnusedClientFiles],
  });
  writeBuiltFile(libraryFile(name), outputFiles[0]!.contents);
}

const written = new Set<string>();

/** Replaces a file in one rename, because a run may be loading it, and another build may be writing it. */
function writeBuiltFile(file: string, content: string | Uint8Array): void {
  const draft = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(draft, content);
  renameSync(draft, file);
  written.add(file);
}

/** Removes what only an earlier build had, but no draft. */
function removeOtherFiles(): void {
  for (const file of globSync("**/*.{cjs,json,ts,txt}", { cwd: DIST }))
    if (!written.has(join(DIST, file))) rmSync(join(DIST, file), { force: true });
}

runCommand(async () => {
  const digest = digestSources();
  rmSync(STAMP_FILE, { force: true });
  const libraries = new Set<string>();
  for (const [part, source] of Object.entries(PARTS))
    await buildOwnCode(join(PROJECT_ROOT, `${source}.ts`), join(DIST, `${part}.cjs`), libraries);
  for (const program of PROCESSES) await buildOwnCode(sourceOf(program), builtFileOf(program), libraries);
  for (const program of SCRIPTS) writeBuiltFile(builtFileOf(program), scriptText(program));
  for (const name of libraries) await buildLibrary(name);
  const withLibraries = [...[...libraries].map(libraryFile), ...SCRIPTS.map(builtFileOf)];
  writeBuiltFile(join(DIST, "LICENSES.txt"), licenseText(withLibraries));
  // npm leaves the lock file at the top of a package out. Scanners and reviewers can read this copy.
  writeBuiltFile(join(DIST, "package-lock.json"), readFileSync(join(PROJECT_ROOT, "package-lock.json")));
  // A program without a TypeScript of its own is compiled by Pulumi's, which is too old for the extension .d.cts.
  writeBuiltFile(join(DIST, "index.d.ts"), readFileSync(join(PROJECT_ROOT, "package/index.d.cts")));
  removeOtherFiles();
  writeBuiltFile(STAMP_FILE, digest);
});
