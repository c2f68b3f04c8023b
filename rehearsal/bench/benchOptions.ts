// The command line of `npm run bench`.
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import {
  DEFAULT_PERFORMANCE_MULTIPLIER,
  raftClusterKeys,
} from "../../components/config/raftClusterConfig.ts";
import { findOpenBao, type OpenBaoBuild } from "../cluster/openBaoBuild.ts";
import { OPENBAO_VERSION, PEBBLEDB_VERSION } from "../objects/names.ts";
import { SOURCE_STORAGES, type SourceStorageKind } from "../options/rehearsedMethod.ts";
import { roundTripProblem } from "../options/roundTrip.ts";

export const USAGE = `npm run bench -- [--sizes 1000,10000,100000] [--runs N] [--same-store] [--beside CHECKOUT] [--openbao BINARY]
  [--storage file|pebbledb|raft] [--performance-multiplier N] [--only outage|migration] [--round-trip MS] [--cpu-limit MILLICORES]
Migrates a server on the throw-away cluster, once for each number of KV keys in --sizes. It reports the outage that a client
sees and the copy rate, both for this program and for a manual migration (scale to 0, bao operator migrate, start, unseal,
with OpenBao's default Raft timing), and the time of the stages up to verify. Then it times a rollback that keeps every write.
Finally it runs the default rehearsal, and reports how long its migration takes from the first preview to the end of land.
--only measures only the former, or only the whole migration. --sizes, --same-store, --cpu-limit and
  --performance-multiplier apply only to the former.
--runs (1 to 100, default 1) repeats the program's migration, each time on a new store, and reports the median.
--same-store runs one migration up to stage cutover, and then repeats only the steps from the stop to the unseal on the same store.
--beside repeats those steps after each run with another checkout of the program, whose packages must be installed.
  It also runs the default rehearsal of that checkout once.
--round-trip (0 to 1000, default 0) adds that many milliseconds between the program and the API server, as for a remote
  operator. The client and the manual migration are not delayed. To rehearse, --beside needs a version with this option.
--cpu-limit (100 to 9999, default none) limits the CPU of the server and of the program's Jobs.
--storage is the storage of the source (default file). A Raft node has no copy, so it takes neither --same-store nor --beside.
--openbao is the version or the binary of another OpenBao.
--performance-multiplier sets the config key performanceMultiplier (1 to 10, default 1; OpenBao's default is 5).`;

const PARTS = ["outage", "migration"] as const;

export interface BenchOptions {
  /** What is measured. */
  readonly parts: readonly (typeof PARTS)[number][];
  readonly sizes: readonly number[];
  /** How many times the program migrates a store of each size. */
  readonly runs: number;
  /** If true, each run after the first repeats only the steps of the outage, on the same store. */
  readonly sameStore: boolean;
  /** Folder with a checkout of another version of the program, to compare with. @default none */
  readonly beside: string | undefined;
  /** The round trip time that is added between the program and the API server, in milliseconds. */
  readonly roundTripMs: number;
  readonly storage: SourceStorageKind;
  readonly method: "migrate" | "none";
  readonly openbao: OpenBaoBuild;
  /** The options of the rehearsal that times the whole migration. */
  readonly rehearsalFlags: readonly string[];
  /** Config values for the program's Pulumi stack. */
  readonly config: { readonly performanceMultiplier: number; readonly jobResources?: object };
}

/**
 * Parses the command line.
 * @throws Error unless each size is from 10 to 200000, `--runs` from 1 to 100, and the multiplier from 1 to
 * 10
 */
export function parseBenchOptions(args: readonly string[]): BenchOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      sizes: { type: "string", default: "1000,10000,100000" },
      runs: { type: "string", default: "1" },
      "same-store": { type: "boolean", default: false },
      "round-trip": { type: "string", default: "0" },
      "cpu-limit": { type: "string" },
      only: { type: "string" },
      beside: { type: "string" },
      storage: { type: "string", default: "file" },
      openbao: { type: "string" },
      "performance-multiplier": { type: "string", default: String(DEFAULT_PERFORMANCE_MULTIPLIER) },
    },
  });
  const sizes = values.sizes.split(",").map((text) => {
    const size = Number(text);
    if (/^\d+$/.test(text) && size >= 10 && size <= 200_000) return size;
    throw new Error(`--sizes ${JSON.stringify(values.sizes)}: expected numbers from 10 to 200000\n${USAGE}`);
  });
  const runs = Number(values.runs);
  if (!/^\d+$/.test(values.runs) || runs < 1 || runs > 100)
    throw new Error(`--runs ${JSON.stringify(values.runs)}: expected 1 to 100\n${USAGE}`);
  const parts = PARTS.filter((part) => part === (values.only ?? part));
  if (parts.length === 0)
    throw new Error(`--only ${JSON.stringify(values.only)}: expected outage or migration\n${USAGE}`);
  const storage = SOURCE_STORAGES.find((one) => one === values.storage);
  if (storage === undefined)
    throw new Error(`--storage ${JSON.stringify(values.storage)}: expected file, pebbledb or raft\n${USAGE}`);
  if (storage === "raft" && (values["same-store"] || values.beside !== undefined))
    throw new Error(`--storage raft has no copy that --same-store or --beside could repeat\n${USAGE}`);
  const openbao = values.openbao ?? (storage === "file" ? OPENBAO_VERSION : PEBBLEDB_VERSION);
  const distance = roundTripProblem(values["round-trip"]);
  if (distance !== undefined) throw new Error(`${distance}\n${USAGE}`);
  const cpu = values["cpu-limit"];
  if (cpu !== undefined && !/^[1-9]\d{2,3}$/.test(cpu))
    throw new Error(`--cpu-limit ${JSON.stringify(cpu)}: expected 100 to 9999\n${USAGE}`);
  const jobResources = cpu && { requests: { cpu: "10m" }, limits: { cpu: `${cpu}m` } };
  const multiplier = raftClusterKeys.performanceMultiplier.safeParse(
    Number(values["performance-multiplier"]),
  );
  if (multiplier.success)
    return {
      parts,
      sizes,
      runs,
      roundTripMs: Number(values["round-trip"]),
      sameStore: values["same-store"],
      beside: values.beside === undefined ? undefined : resolveCheckout(values.beside),
      storage,
      method: storage === "raft" ? "none" : "migrate",
      rehearsalFlags: [
        ...(storage === "raft" ? ["--carry", "none"] : ["--storage", storage]),
        ...["--openbao", openbao, "--round-trip", values["round-trip"], "--failures", "none"],
      ],
      openbao: findOpenBao("--openbao", openbao, false),
      config: { performanceMultiplier: multiplier.data, ...(jobResources && { jobResources }) },
    };
  throw new Error(
    `--performance-multiplier ${JSON.stringify(values["performance-multiplier"])}: expected 1 to 10\n${USAGE}`,
  );
}

function resolveCheckout(folder: string): string {
  if (["components/steps/launch.mjs", "node_modules"].every((path) => existsSync(join(folder, path))))
    return resolve(folder);
  throw new Error(
    `--beside ${JSON.stringify(folder)}: expected a checkout of this program; run npm ci in it`,
  );
}
