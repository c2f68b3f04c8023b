// Decides which kind of cluster a rehearsal uses on this machine, and finds the tools that are missing for
// it.
import { existsSync } from "node:fs";
import { clusterBinaries } from "../cluster/cluster.ts";
import { kubeconfigPath } from "../cluster/layout.ts";
import type { OpenBaoBuild } from "../cluster/openBaoBuild.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { installCommand } from "../tools/installCommands.ts";
import { executablesOnPath } from "../tools/locate.ts";
import { clientBinaries, fluxBinaries, lackingTools, type MissingItem } from "../tools/tools.ts";
import { hasKind, kindLacks } from "./kind.ts";

/**
 * The properties of this machine that decide between kind and the cluster that the rehearsal builds itself.
 */
export interface Machine {
  readonly hasKind: boolean;
  /** True if the rehearsal can build its own cluster, which requires root on Linux. */
  readonly canBuild: boolean;
  /** True if a cluster that an earlier rehearsal built still exists. */
  readonly hasBuilt: boolean;
}

function thisMachine(): Machine {
  const canBuild = process.platform === "linux" && process.getuid?.() === 0;
  return { hasKind: hasKind(), canBuild, hasBuilt: canBuild && existsSync(kubeconfigPath()) };
}

/**
 * Returns true if the rehearsal should create a kind cluster: the options name no other cluster, and no
 * option requires the cluster that the rehearsal builds itself.
 * @throws Error if an option requires that cluster, and this machine cannot build it
 */
export function usesKind(
  options: RehearsalOptions,
  log: (line: string) => void,
  machine = thisMachine(),
): boolean {
  if (options.context !== undefined || machine.hasBuilt || (machine.canBuild && !machine.hasKind))
    return false;
  const reasons = reasonsAgainstKind(options);
  if (reasons.length === 0) return true;
  if (!machine.canBuild)
    throw new Error(
      [
        ...reasons,
        "That needs the cluster that the rehearsal builds itself, as root on Debian (docs/rehearsal.md#where-it-runs).",
        `To rehearse with kind, leave ${reasons.length === 1 ? "the option" : "these options"} out. Nothing was started.`,
      ].join("\n"),
    );
  for (const reason of reasons) log(`${reason} The rehearsal builds a cluster of its own instead.`);
  return false;
}

/** Returns one sentence for each given option that does not work with kind. */
function reasonsAgainstKind({
  cleanup,
  lost,
  flux,
  elsewhere,
  around,
  openbao,
  madeBy,
  roundTripMs,
}: RehearsalOptions): string[] {
  const isBinary = (given: string | undefined) => given !== undefined && !/^v?\d+\.\d+/.test(given);
  const binary = "names a binary, and kind runs the official image; give a version such as 2.6.2";
  const table: readonly (readonly [isGiven: boolean, option: string, why: string])[] = [
    [cleanup, "--cleanup", "reads the server's data volume from this machine"],
    [lost, "--lost", "empties the server's data volume from this machine"],
    [flux, "--flux", "runs Flux's controllers and a Git server on this machine"],
    [elsewhere, "--elsewhere", "is set up only for Flux on the built cluster"],
    [around, "--around", "is set up only for Flux on the built cluster"],
    [roundTripMs !== undefined, "--round-trip", "delays only the built cluster's API server"],
    [isBinary(openbao), "--openbao", binary],
    [isBinary(madeBy), "--made-by", binary],
  ];
  return table
    .filter(([isGiven]) => isGiven)
    .map(([, option, why]) => `${option} does not work with kind: it ${why}.`);
}

/** The binaries that a rehearsal needs. */
export function binariesFor(
  { context, flux, harden }: RehearsalOptions,
  builds: readonly OpenBaoBuild[],
): string[] {
  return [
    ...(context === undefined ? clusterBinaries(builds) : []),
    ...clientBinaries,
    ...(flux ? fluxBinaries : []),
    ...(harden?.kind === "people" ? ["gpg"] : []),
  ];
}

/** Returns the tools that this machine is missing and that the rehearsal cannot install by itself. */
export function machineLacks(binaries: readonly string[], onKind: boolean): MissingItem[] {
  return [
    ...(onKind ? kindLacks() : []),
    ...lackingTools(binaries),
    ...(executablesOnPath("git").length === 0 ? [{ what: "git", command: installCommand("git") }] : []),
  ];
}
