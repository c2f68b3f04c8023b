// The files of one commit, read from Git's objects without a working tree and without the network.
import { loadAll } from "js-yaml";
import { refusal, type LandRefusal } from "../../run/landRefusal.ts";
import { clean } from "../../text/text.ts";
import { gitErrorText, gitOffline, splitBlobs } from "../git.ts";
import { addTo, folderOf, globMatcher, joinPath, reachable } from "./paths.ts";

export const MAX_FILES = 500_000;
export const MANIFEST_NAME = /\.(ya?ml|json)$/;
/** A larger file is taken to be empty. */
const MAX_FILE_BYTES = 8 * 1024 ** 2;
const BATCH_BYTES = 32 * 1024 ** 2;
/** Linux also gives up after this many links in one path. */
const MAX_LINKS = 40;
const LINK_MODE = "120000";

export class CommitTree {
  /** The target of each symbolic link. */
  readonly links = new Map<string, string>();
  /** The links that `resolve` has passed. */
  readonly usedLinks = new Set<string>();
  private readonly blobs = new Map<string, string>();
  private readonly entries = new Map<string, string[]>([["", []]]);
  private readonly texts = new Map<string, string>();
  private readonly checkout: string;
  private readonly id: string;
  /** The path of the checkout in its repository. */
  readonly prefix: string;

  private constructor(checkout: string, id: string, prefix: string) {
    this.checkout = checkout;
    this.id = id;
    this.prefix = prefix;
  }

  /** @throws LandRefusal if the commit cannot be read, or has more than `maxFiles` files. */
  static async open(checkout: string, ref: string, maxFiles = MAX_FILES): Promise<CommitTree> {
    const args = ["rev-parse", "--show-prefix", "--verify", "--end-of-options", `${ref}^{tree}`];
    const [prefix = "", id = ""] = (await ask(checkout, args)).toString().split("\n");
    const tree = new CommitTree(checkout, id, prefix.replace(/\/$/, ""));
    const lines = (await ask(checkout, ["ls-tree", "-rz", "--full-tree", id])).toString().split("\0");
    if (lines.length - 1 > maxFiles)
      throw refusal(
        checkout,
        `the repository has ${lines.length - 1} files, and the search for other clusters that read the same files is limited to ${maxFiles}`,
        'Remove "openbao-migration:git", and commit the values by hand',
      );
    const links: string[] = [];
    for (const line of lines) {
      if (!line.startsWith("blob", LINK_MODE.length + 1)) continue;
      const tab = line.indexOf("\t");
      const path = line.slice(tab + 1);
      tree.add(path, line.slice(`${LINK_MODE} blob `.length, tab));
      if (line.startsWith(LINK_MODE)) links.push(path);
    }
    await tree.load(links);
    for (const link of links) tree.links.set(link, tree.text(link));
    return tree;
  }

  /** Adds a file. Without a blob, it is a file that will be created. */
  add(file: string, blob = ""): void {
    if (this.isFile(file) || this.isFolder(file)) return;
    this.blobs.set(file, blob);
    for (let path = file, isNew = true; isNew; path = folderOf(path)) {
      isNew = !this.isFolder(folderOf(path));
      addTo(this.entries, folderOf(path), path);
    }
  }

  isFile(path: string): boolean {
    return this.blobs.has(path);
  }

  isFolder(path: string): boolean {
    return this.entries.has(path);
  }

  folders(): Iterable<string> {
    return this.entries.keys();
  }

  entriesOf(folder: string): readonly string[] {
    return this.entries.get(folder) ?? [];
  }

  /** Returns all files and folders below a folder. */
  below(folder: string): string[] {
    return [...reachable(this.entriesOf(folder), (path) => this.entriesOf(path))];
  }

  glob(pattern: string, crossesFolders = false): string[] {
    const wildcard = pattern.search(/[*?[{]/);
    if (wildcard < 0) return [pattern];
    return this.below(folderOf(pattern.slice(0, wildcard))).filter(globMatcher(pattern, crossesFolders));
  }

  /** Resolves `path` from `folder`, through all links. Returns undefined if it leaves the repository. */
  resolve(folder: string, path: string): string | undefined {
    let resolved = joinPath(folder, path);
    for (let count = 0; resolved !== undefined && count < MAX_LINKS; count++) {
      let link: string | undefined;
      for (let part = resolved; part !== "" && link === undefined; part = folderOf(part))
        if (this.links.has(part)) link = part;
      if (link === undefined) return resolved;
      this.usedLinks.add(link);
      const target = this.links.get(link)!;
      if (target.startsWith("/")) return undefined;
      resolved = joinPath(folderOf(link), target + resolved.slice(link.length));
    }
    return undefined;
  }

  /** Returns the YAML and JSON files that contain one of the words. */
  async filesWith(words: readonly string[]): Promise<string[]> {
    const names = ["yaml", "yml", "json"].map((ending) => `:(top)*.${ending}`);
    const options = ["-lzF", "--full-name", "--no-color", "--no-recurse-submodules"];
    const args = ["grep", ...options, ...words.flatMap((word) => ["-e", word]), this.id, "--", ...names];
    const found = (await ask(this.checkout, args)).toString().split("\0").slice(0, -1);
    return found.map((name) => name.slice(this.id.length + 1));
  }

  /** Reads files, so that `text` can return them. */
  async load(files: Iterable<string>): Promise<void> {
    const wanted = [...new Set(files)].filter((file) => this.blobs.get(file) && !this.texts.has(file));
    if (wanted.length === 0) return;
    const blobsOf = (some: string[]): string[] => some.map((file) => this.blobs.get(file)!);
    const answer = await ask(this.checkout, ["cat-file", "--batch-check", "--buffer"], blobsOf(wanted));
    const lines = answer.toString().split("\n");
    const batches = new Map<number, string[]>();
    let bytes = 0;
    wanted.forEach((file, index) => {
      const size = Number(lines[index]?.split(" ")[2]);
      if (Number.isNaN(size)) throw unreadable(this.checkout, `${file} is missing`);
      if (size <= MAX_FILE_BYTES) addTo(batches, Math.floor((bytes += size) / BATCH_BYTES), file);
    });
    for (const batch of batches.values()) {
      const output = await ask(this.checkout, ["cat-file", "--batch", "--buffer"], blobsOf(batch));
      splitBlobs(output, blobsOf(batch)).forEach((text, index) => this.texts.set(batch[index]!, text));
    }
  }

  text(file: string): string {
    return this.texts.get(file) ?? "";
  }

  /** Parses those documents of a loaded file that match `filter`. A document that is not YAML is left out. */
  documents(file: string, filter?: RegExp): unknown[] {
    return parseDocuments(this.text(file), filter);
  }

  async remoteUrls(): Promise<string[]> {
    const lines = (await ask(this.checkout, ["remote", "-v"])).toString().split("\n");
    return lines.flatMap((line) => line.split(/\s/)[1] ?? []);
  }
}

/** Parses the documents that match `filter`. A document that is not YAML is left out. */
export function parseDocuments(text: string, filter = /\S/): unknown[] {
  return splitDocuments(text)
    .filter((one) => filter.test(one))
    .flatMap((one) => parseDocument(one) ?? [])
    .filter((document) => document !== null && document !== undefined);
}

export function splitDocuments(text: string): string[] {
  return text.split(/^---(?=\s)/m);
}

/** Returns undefined if the text is not YAML, even without the lines that begin with a Helm expression. */
export function parseDocument(text: string): unknown[] | undefined {
  return parse(text) ?? parse(text.replace(/^[ \t]*\{\{.*$/gm, ""));
}

/** The package `yaml`, which edits the files, is too slow for thousands of them. */
function parse(text: string): unknown[] | undefined {
  try {
    return loadAll(text, undefined, { json: true });
  } catch {
    return undefined;
  }
}

async function ask(checkout: string, args: readonly string[], lines: string[] = []): Promise<Buffer> {
  try {
    return await gitOffline(checkout, args, lines.map((line) => `${line}\n`).join(""));
  } catch (error) {
    if (args[0] === "grep" && (error as { code?: unknown }).code === 1) return Buffer.alloc(0);
    throw unreadable(checkout, gitErrorText(error));
  }
}

function unreadable(checkout: string, reason: string): LandRefusal {
  return refusal(
    checkout,
    `the commit's files cannot be read, so it is unknown which other clusters read them (${clean(reason, 300)})`,
    "Fix the cause that git reports. If this is a partial clone, use a full one, because the search fetches nothing",
  );
}
