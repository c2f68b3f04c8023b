// In a checkout, bundles the program's TypeScript sources into one JavaScript file, and caches that file until
// a source changes. Loading hundreds of modules from their sources takes more than a second, which would delay
// every preview and every step that runs during the outage. An installed package never loads this file.
const { createHash } = require("node:crypto");
const {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} = require("node:fs");
const { createRequire, wrap } = require("node:module");
const { homedir } = require("node:os");
const { basename, dirname, join, parse } = require("node:path");
const { Script } = require("node:vm");

const root = join(__dirname, "../..");
const sha256 = (content) => createHash("sha256").update(content).digest("hex");
const DIGEST_LENGTH = 64;

/**
 * Returns the two possible cache folders: one in node_modules, and one in the user's cache for when
 * node_modules is not writable.
 */
function cacheFolders() {
  const userCache = process.env.XDG_CACHE_HOME || join(homedir(), ".cache");
  return [
    join(root, "node_modules/.cache/openbao-raft-migration"),
    join(userCache, "openbao-raft-migration/programs", sha256(root).slice(0, 16)),
  ];
}

/**
 * Returns the paths of all source files below a folder of the project. Without `withFileTypes`, Node takes
 * eight times as long to list them.
 */
function listSources(folder) {
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter(({ name }) => /\.(ts|mjs|cjs)$/.test(name))
    .map(({ parentPath, name }) => `${parentPath}/${name}`)
    .sort();
}

/**
 * Returns a digest that changes whenever a source or the lock file is written. As Git does, it relies on the files'
 * metadata, because hashing their content would delay every step. No program can set the time of the last change (ctime).
 */
function digestSources() {
  const hash = createHash("sha256");
  const top = ["package-lock.json", "package.json", "index.ts", "config.ts"].map((file) => join(root, file));
  for (const source of [...top, ...listSources("components")]) {
    const { ino, size, mtimeMs, ctimeMs } = statSync(source);
    hash.update(`${source}\0${ino} ${size} ${mtimeMs} ${ctimeMs}\0`);
  }
  return hash.digest("hex");
}

/**
 * Returns the path of the bundle of the module text `contents`, and builds it if it is not in the cache. The file's
 * name contains a digest of the sources, so a bundle that was made from other sources is never used.
 */
function cachedBundle(name, contents) {
  const file = `${name}-${sha256(`${root}\0${contents}\0${digestSources()}`)}.cjs`;
  const [first, second] = cacheFolders();
  const cached = [first, second].map((folder) => join(folder, file)).find((path) => existsSync(path));
  if (cached !== undefined) return cached;
  const text = buildBundleText(contents);
  try {
    return writeCacheFile(first, file, text);
  } catch {
    return writeCacheFile(second, file, text);
  }
}

/** Runs esbuild on the module text `contents`, and returns the text of the bundle. */
function buildBundleText(contents) {
  const from = JSON.stringify(join(root, "package.json"));
  const { outputFiles } = require("esbuild").buildSync({
    stdin: { contents, resolveDir: root },
    bundle: true,
    platform: "node",
    target: "node26",
    // Pulumi itself loads these packages, and the program must share their state.
    external: ["@pulumi/*"],
    // node_modules may be a symbolic link, so the bundle cannot find the project from its own location.
    // `__dirname` is fixed to the folder of the sources.
    define: { __dirname: JSON.stringify(join(root, "components")) },
    // The bundle resolves packages from the project's folder, as the sources do, whichever cache folder it is
    // stored in.
    banner: { js: `"use strict";\nrequire = require("node:module").createRequire(${from});` },
    format: "cjs",
    // The bundle includes all models of the Kubernetes library. Minifying halves the bytes that Node reads at
    // each start.
    minifyWhitespace: true,
    minifySyntax: true,
    write: false,
    logLevel: "silent",
  });
  return outputFiles[0].text;
}

/**
 * Writes a cache file atomically, and removes the cached files of the same kind that were built from other
 * sources. Returns the file's path.
 */
function writeCacheFile(folder, file, content) {
  const partial = join(folder, `${process.pid}.${file}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeFileSync(partial, content);
  renameSync(partial, join(folder, file));
  const [kind] = file.split("-");
  for (const other of readdirSync(folder))
    if (other.startsWith(`${kind}-`) && !other.startsWith(parse(file).name))
      rmSync(join(folder, other), { force: true });
  return join(folder, file);
}

/**
 * Returns the compiled V8 code in a cache file, or undefined if the code does not match the SHA-256 at the
 * start of the file. Node crashes on damaged code.
 */
function readCompiledCode(file) {
  const content = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const code = content.subarray(DIGEST_LENGTH);
  return content.toString("latin1", 0, DIGEST_LENGTH) === sha256(code) ? code : undefined;
}

/**
 * Loads a bundle as `require` would, but caches V8's compiled code next to the file, so that it
 * is compiled only once.
 */
function run(file) {
  const codeFile = file.replace(/cjs$/, "v8");
  const cachedData = readCompiledCode(codeFile);
  const script = new Script(wrap(readFileSync(file, "utf8")), { filename: file, cachedData });
  const module = { exports: {} };
  script.runInThisContext()(module.exports, createRequire(file), module, file, dirname(file));
  // V8 rejects cached code that another version of Node has compiled.
  if (cachedData === undefined || script.cachedDataRejected) {
    try {
      const code = script.createCachedData();
      writeCacheFile(dirname(file), basename(codeFile), Buffer.concat([Buffer.from(sha256(code)), code]));
    } catch {
      // The folder is read-only, or the disk is full. The only effect is that the next start is slower.
    }
  }
  return module.exports;
}

/**
 * Returns the exports of the project's module `path`. Loads them from a bundle, or from the sources if the
 * bundle cannot be built.
 */
function loadBundle(name, path) {
  const contents = `module.exports = require(${JSON.stringify(path)});`;
  let file;
  try {
    file = cachedBundle(name, contents);
  } catch (error) {
    process.stderr.write(
      `the program could not be bundled, so it runs from its source files, which is slower: ${error.message}\n`,
    );
    require("tsx/cjs");
    return require(join(root, `${path}.ts`));
  }
  return run(file);
}

module.exports = { loadBundle };
