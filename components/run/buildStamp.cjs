// Tells whether a checkout's dist/ was built from the sources as they are now. An installed package never asks.
const { createHash } = require("node:crypto");
const { existsSync, readdirSync, readFileSync, statSync } = require("node:fs");
const { join } = require("node:path");

const root = join(__dirname, "../..");

/** The build writes the digest of its sources into this file, after all other files. */
const STAMP_FILE = join(root, "dist/sources.sha256");

/** Without `withFileTypes`, Node takes eight times as long to list the files. */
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
  for (const source of [
    ...top,
    ...["components", "docs/generate", "package", "rehearsal"].flatMap(listSources),
  ]) {
    const { ino, size, mtimeMs, ctimeMs } = statSync(source);
    hash.update(`${source}\0${ino} ${size} ${mtimeMs} ${ctimeMs}\0`);
  }
  return hash.digest("hex");
}

function isBuiltFromSources() {
  return existsSync(STAMP_FILE) && readFileSync(STAMP_FILE, "utf8") === digestSources();
}

module.exports = { digestSources, isBuiltFromSources, STAMP_FILE };
