// The format in which test/upgrades/records/COMMIT.json.br keeps what a release has left at several points of one
// migration. Every key and token in it belongs to a throw-away server that no longer exists.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { Stage } from "../../components/config/configSchema.ts";
import type { OpenBaoReply } from "../../components/openbao/openBaoClient.ts";

const FOLDER = join(import.meta.dirname, "records");
const ENDING = ".json.br";

/** The points of a migration, in order. A point with a failpoint lies within its stage, and any other at its end. */
export const POINTS = {
  network: { stage: "network" },
  backup: { stage: "backup" },
  stopped: { stage: "cutover", failpoint: "carry:1:before:kill" },
  copied: { stage: "cutover", failpoint: "flip:1:before:kill" },
  cutover: { stage: "cutover" },
  replicas: { stage: "replicas" },
  verify: { stage: "verify" },
  land: { stage: "land" },
} as const satisfies Record<string, { stage: Stage; failpoint?: string }>;
export type Point = keyof typeof POINTS;

/** What the source server of every upgrade test contains. */
export const CONTENT = { keys: 10, seed: "upgrade", namespaces: 2 };

/**
 * Returns true for a finished step that may run again, because it only checks something: the network, the
 * checkout, or, while the server is stopped, whether the copy on its volume is still current.
 */
export function looksAgain(step: string, point: Point): boolean {
  return step === "network-probe" || step === "land-git" || (step === "carry" && point === "copied");
}

/** Stands for the folder of the run in all paths of a record. */
export const RUN_FOLDER = "/recorded-run";

export interface StackResource {
  readonly urn: string;
  readonly type: string;
  readonly inputs?: Readonly<Record<string, unknown>>;
}

export interface RecordedServer {
  /** The replies to GET requests, by path. */
  readonly replies: Readonly<Record<string, Pick<OpenBaoReply, "status" | "body">>>;
  readonly log: string;
}

/** A file as its size and its blocks in base64, by offset. Blocks of zeros are left out, because Raft's files are sparse. */
export interface RecordedFile {
  readonly size: number;
  readonly blocks: Readonly<Record<string, string>>;
}

export interface RecordedPoint {
  readonly point: Point;
  readonly time: string;
  /** The values in the stack's config file. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly stack: readonly StackResource[];
  /** Kubernetes objects by their API path. They include the journal. */
  readonly objects: Readonly<Record<string, KubeObject>>;
  /** The servers that answered, by the name of their pod. */
  readonly servers: Readonly<Record<string, RecordedServer>>;
  /** The user's Git repository as a bundle, in base64. */
  readonly repository: string;
  /** The files on the first server's volume. While a server runs, these are only the marker files. */
  readonly volume: Readonly<Record<string, RecordedFile>>;
}

export function writeRecord(commit: string, json: string): string {
  const file = join(FOLDER, commit + ENDING);
  // The points repeat most of each other, which only a large window finds.
  const params = { [constants.BROTLI_PARAM_LGWIN]: 24, [constants.BROTLI_PARAM_QUALITY]: 9 };
  writeFileSync(file, brotliCompressSync(json, { params }));
  return file;
}

export function recordedCommits(): string[] {
  return readdirSync(FOLDER).map((name) => name.slice(0, -ENDING.length));
}

export function recordText(commit: string): string {
  return brotliDecompressSync(readFileSync(join(FOLDER, commit + ENDING))).toString("utf8");
}

export function readRecord(commit: string): RecordedPoint[] {
  return JSON.parse(recordText(commit)) as RecordedPoint[];
}
