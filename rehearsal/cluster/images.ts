import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheDir } from "../tools/cache.ts";
import { toolPath } from "../tools/tools.ts";
import type { ImageSpec } from "./imageSpecs.ts";
import type { NodeLayout } from "./layout.ts";
import { containerdSocket } from "./nodeFiles.ts";
import { run } from "./run.ts";
import { writeTar } from "./tar.ts";

/** A built image: a docker archive in the cache. */
export interface BuiltImage {
  readonly name: string;
  readonly file: string;
  /** A digest of the image's content and settings. */
  readonly key: string;
}

/**
 * Returns a digest of an image's settings and content, including the bytes of every file that is copied into
 * it.
 */
export function imageKey(spec: ImageSpec): string {
  const hash = createHash("sha256").update(JSON.stringify(spec));
  for (const entry of spec.entries) {
    if (entry.kind === "copy") hash.update(createHash("sha256").update(readFileSync(entry.source)).digest());
  }
  return hash.digest("hex").slice(0, 16);
}

/** Builds one image after the other, because each is in memory while it is built. */
export async function buildImages(specs: readonly ImageSpec[]): Promise<BuiltImage[]> {
  const images: BuiltImage[] = [];
  for (const spec of specs) images.push(await buildImage(spec));
  return images;
}

/** Builds the image unless it is already cached, and removes older builds with the same name. */
export async function buildImage(spec: ImageSpec): Promise<BuiltImage> {
  const folder = cacheDir("images");
  mkdirSync(folder, { recursive: true });
  const key = imageKey(spec);
  const stem = spec.name.replace(/[^A-Za-z0-9.]+/g, "_");
  const file = join(folder, `${stem}-${key}.tar`);
  if (existsSync(file)) return { name: spec.name, file, key };
  for (const old of readdirSync(folder).filter((name) => name.startsWith(`${stem}-`)))
    rmSync(join(folder, old));
  await writeArchive(spec, file);
  return { name: spec.name, file, key };
}

async function writeArchive(spec: ImageSpec, file: string): Promise<void> {
  const layer = `${file}.layer`;
  try {
    const diffId = await writeTar(layer, spec.entries);
    const config = JSON.stringify(imageConfig(spec, diffId));
    const configName = `${createHash("sha256").update(config).digest("hex")}.json`;
    const manifest = JSON.stringify([
      { Config: configName, RepoTags: [spec.name], Layers: [`${diffId}.tar`] },
    ]);
    const common = { kind: "text", mode: 0o644 } as const;
    await writeTar(`${file}.part`, [
      { ...common, path: configName, text: config },
      { kind: "copy", path: `${diffId}.tar`, source: layer, mode: 0o644 },
      { ...common, path: "manifest.json", text: manifest },
    ]);
    renameSync(`${file}.part`, file);
  } finally {
    rmSync(layer, { force: true });
  }
}

function imageConfig(spec: ImageSpec, diffId: string): object {
  return {
    architecture: process.arch === "arm64" ? "arm64" : "amd64",
    os: "linux",
    config: {
      Env: ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
      Entrypoint: spec.entrypoint,
      Cmd: spec.command ?? [],
      User: spec.user ?? "",
      WorkingDir: spec.workingDir ?? "/",
    },
    rootfs: { type: "layers", diff_ids: [`sha256:${diffId}`] },
    history: [{ created_by: "openbao-raft-migration rehearsal" }],
  };
}

/**
 * Imports the image into a node's containerd.
 * @throws Error if the import fails or takes longer than two minutes
 */
export async function importImage(node: NodeLayout, image: BuiltImage): Promise<void> {
  const ctr = [toolPath("ctr"), "--address", containerdSocket(node), "--namespace", "k8s.io"];
  await run([...ctr, "images", "import", image.file], { timeoutMilliseconds: 120_000 });
}
