// Tells whether the source of a Flux or Argo CD object is this repository, and where its paths begin.
import { posix } from "node:path";
import { at, nameOf, textAt } from "../../cluster/fields.ts";
import type { CommitTree } from "./commitTree.ts";
import { itemsAt } from "./kustomizations.ts";
import { addTo, hasPlaceholder, isInside, joinPath } from "./paths.ts";

/** Returns the path in this repository for a path in a source, or undefined if it is not here. */
export type Locate = (path: string) => string | undefined;

interface Address {
  readonly host: string;
  readonly path: string;
}

export function sourcesOf(application: unknown): unknown[] {
  const several = itemsAt(application, "spec", "sources");
  return several.length > 0 ? several : [at(application, "spec", "source") ?? []].flat();
}

export class Repositories {
  private readonly own: Address[];
  /** False if no object has an address of `own`, so that the clone may be that of a fork. */
  private readonly isConfirmed: boolean;
  private readonly ownSource: string | undefined;
  private readonly urls = new Map<string, string[]>();
  private readonly foldersByName = new Map<string, string[]>();
  private readonly tree: CommitTree;

  /** @param manifests the objects in Git, among them Flux's sources */
  constructor(tree: CommitTree, remotes: readonly string[], manifests: readonly unknown[], owner: unknown) {
    this.tree = tree;
    for (const one of manifests) {
      const url = textAt(one, "spec", "url");
      if (url !== undefined) addTo(this.urls, `${textAt(one, "kind")}/${nameOf(one)}`, url);
    }
    for (const folder of tree.folders()) addTo(this.foldersByName, posix.basename(folder), folder);
    const reference = at(owner, "spec", "sourceRef");
    this.ownSource = reference === undefined ? undefined : keyOf(reference);
    // The cluster may know this repository by another address than the clone does, such as that of a mirror.
    const ownerUrls = sourcesOf(owner)
      .filter(
        (source) => at(source, "ref") || tree.isFolder(joinPath("", textAt(source, "path") ?? "") || "/"),
      )
      .map((source) => textAt(source, "repoURL") ?? "");
    this.own = [...remotes, ...ownerUrls, ...(this.urls.get(this.ownSource ?? "") ?? [])].flatMap(addressOf);
    const ownPaths = new Set(this.own.map(({ path }) => path));
    this.isConfirmed = [owner, ...manifests]
      .flatMap((one) => [at(one, "spec"), ...sourcesOf(one), ...sourcesOf(at(one, "spec", "template"))])
      .flatMap((one) => addressOf(textAt(one, "url") ?? textAt(one, "repoURL") ?? ""))
      .some(({ path }) => ownPaths.has(path));
  }

  /** Returns true if the URL is this repository's, false if it is plainly another's, and else undefined. */
  isOwn(url: string): boolean | undefined {
    const [address] = addressOf(url);
    if (address === undefined || this.own.length === 0) return undefined;
    const isArtifact = url.startsWith("oci:");
    const isSame = this.own.some(({ host, path }) => {
      if (isArtifact) return address.path === path || address.path.split("/").includes(posix.basename(path));
      return host === address.host && this.isConfirmed
        ? path === address.path
        : posix.basename(path) === posix.basename(address.path);
    });
    // An artifact can have any name, so only the source of this release shows that it is another one.
    return isSame || (isArtifact && this.ownSource === undefined ? undefined : false);
  }

  ofUrl(url: string): Locate {
    return this.locator(this.isOwn(url), (path) => this.inGit(path));
  }

  /** @param file the manifest that has the reference, if it is in Git */
  ofFluxSource(reference: unknown, file = ""): Locate {
    const key = keyOf(reference);
    const verdicts = (this.urls.get(key) ?? []).map((url) => this.isOwn(url));
    let isOwn = verdicts.length > 0 && verdicts.every((one) => one === false) ? false : undefined;
    if (key === this.ownSource || verdicts.includes(true)) isOwn = true;
    else if (key === "GitRepository/flux-system") isOwn ??= true;
    const isGit = key.startsWith("GitRepository/");
    return this.locator(isOwn, (path) =>
      isGit ? this.inGit(path) : this.inArtifact(path, textAt(reference, "name"), file),
    );
  }

  private locator(isOwn: boolean | undefined, find: Locate): Locate {
    return (written) => {
      const path = isOwn === false || hasPlaceholder(written) ? undefined : joinPath("", written);
      // Every repository has a top folder, so that path is no sign that an unknown source is this one.
      return path === undefined || (path === "" && isOwn !== true) ? undefined : find(path);
    };
  }

  private inGit(path: string): string {
    const inCheckout = joinPath(this.tree.prefix, path) ?? path;
    const exists = (one: string): boolean => this.tree.isFolder(one) || this.tree.isFile(one);
    return !exists(path) && exists(inCheckout) ? inCheckout : path;
  }

  /** An artifact is built from an unknown folder. The likeliest has its name or the manifest, and is near the top. */
  private inArtifact(path: string, name: string | undefined, file: string): string | undefined {
    if (path === "") return undefined;
    const tops = (this.foldersByName.get(posix.basename(path)) ?? [])
      .filter((folder) => `/${folder}`.endsWith(`/${path}`))
      .map((folder) => folder.slice(0, -path.length).replace(/\/$/, ""))
      .sort((one, other) => one.length - other.length);
    const likeliest =
      tops.find((top) => posix.basename(top) === name) ??
      tops.find((top) => isInside(file || this.tree.prefix, top)) ??
      tops[0];
    return joinPath(likeliest ?? "", path);
  }
}

function keyOf(reference: unknown): string {
  return `${textAt(reference, "kind") ?? "GitRepository"}/${textAt(reference, "name") ?? ""}`;
}

/** Reduces the HTTPS and SSH forms of a URL to the same address. A local path has none. */
function addressOf(url: string): Address[] {
  const parts =
    /^\w+:\/\/(?:[^/]*@)?([^/:]+)(?::\d+)?[/:](.+)$/.exec(url) ??
    /^(?:[^/]*@)?([^/:]+):(?!\/\/)(.+)$/.exec(url);
  if (parts === null || hasPlaceholder(url)) return [];
  const path = parts[2]!.toLowerCase().replace(/^\/?(scm\/)?|(\.git)?\/?$/g, "");
  return [{ host: parts[1]!.toLowerCase(), path }];
}
