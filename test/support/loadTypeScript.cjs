// Mocha's loader for TypeScript. It compiles each version of a source file once, and leaves node_modules to
// Node. tsx would also examine those 1,100 files in each worker, which takes 6 s of CPU instead of 2, and
// makes the process slower to fork.
const { createHash } = require("node:crypto");
const { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } = require("node:fs");
const Module = require("node:module");
const { basename, join, relative } = require("node:path");

const { version } = require("esbuild/package.json");
const root = join(__dirname, "../..");
const folder = join(root, "node_modules/.cache/test-sources");
const sha256 = (text) => createHash("sha256").update(text).digest("hex");
/** A digest of esbuild's version and of the settings in this file. */
const compiler = sha256(`${version}\0${readFileSync(__filename, "utf8")}`);

mkdirSync(folder, { recursive: true });
process.setSourceMapsEnabled(true);
Module._extensions[".ts"] = (module, filename) => module._compile(compiled(filename), filename);

// The Kubernetes library consists of 800 modules. Node takes two seconds to load them, and a tenth of that for one file.
const LIBRARY = "@kubernetes/client-node";
const resolveFilename = Module._resolveFilename;
let libraryFile;
Module._resolveFilename = (request, ...rest) =>
  request === LIBRARY ? (libraryFile ??= bundledLibrary()) : resolveFilename.call(Module, request, ...rest);

/**
 * Returns the compiled file. Its first line begins with a digest of the source, so that no line number
 * changes.
 */
function compiled(filename) {
  const source = readFileSync(filename, "utf8");
  const path = join(folder, `${sha256(relative(root, filename))}.js`);
  const mark = `/*${sha256(`${compiler}\0${source}`)}*/`;
  const kept = read(path);
  if (kept?.startsWith(mark)) return kept;
  const { code } = require("esbuild").transformSync(source, {
    loader: "ts",
    format: "cjs",
    platform: "node",
    target: "node26",
    // Dynamic imports become `require`, because their paths have no file extension either.
    supported: { "dynamic-import": false },
    // As tsc would: TypeScript that is compiled to CommonJS is strict.
    tsconfigRaw: { compilerOptions: { alwaysStrict: true } },
    sourcefile: basename(filename),
    sourcemap: "inline",
    sourcesContent: false,
  });
  write(path, mark + code);
  return mark + code;
}

/** Returns the path of the library's bundle, which is built once for each set of installed packages. */
function bundledLibrary() {
  const installed = [".package-lock.json", `${LIBRARY}/package.json`].map((file) =>
    read(join(root, "node_modules", file)),
  );
  const path = join(folder, `library-${sha256([compiler, ...installed].join("\0"))}.cjs`);
  if (existsSync(path)) return path;
  const { outputFiles } = require("esbuild").buildSync({
    entryPoints: [LIBRARY],
    absWorkingDir: root,
    bundle: true,
    platform: "node",
    target: "node26",
    minifyWhitespace: true,
    legalComments: "none",
    write: false,
  });
  write(path, outputFiles[0].text);
  return path;
}

/** Other processes read the cache at the same time, so they must never see half a file. */
function write(path, text) {
  const partial = `${path}.${process.pid}`;
  writeFileSync(partial, text);
  renameSync(partial, path);
}

function read(path) {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (error.code === "ENOENT") return undefined;
    throw error;
  }
}

// Mocha calls this before it starts its workers, each of which would otherwise build the bundle on a fresh clone.
exports.mochaGlobalSetup = function () {
  if (this.isParallelMode()) bundledLibrary();
};

// Every mocha config requires this file, so the root hook is exported here. It has no timeout, because a disk
// can be slow.
const { cleanUp } = require("./cleanUp.ts");
exports.mochaHooks = {
  afterAll() {
    this.timeout(0);
    cleanUp();
  },
};
