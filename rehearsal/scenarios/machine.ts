// Which cluster a rehearsal gets on this machine, and what the machine lacks for it.
import { existsSync } from "node:fs";
import { clusterBinaries } from "../cluster/cluster";
import { kubeconfigPath } from "../cluster/layout";
import type { OpenBaoBuild } from "../cluster/openBaoBuild";
import { parseOptions, type RehearsalOptions } from "../options/options";
import { installCommand } from "../tools/installCommands";
import { executablesOnPath } from "../tools/locate";
import { clientBinaries, fluxBinaries, lackingTools, type Lack } from "../tools/tools";
import { hasKind, KIND_CONTEXT, kindLacks } from "./kind";

/** What decides between kind and the cluster that the rehearsal builds. */
export interface Machine {
  readonly hasKind: boolean;
  /** Root on Linux. */
  readonly canBuild: boolean;
  /** The built cluster is there already. */
  readonly hasBuilt: boolean;
}

function thisMachine(): Machine {
  const canBuild = process.platform === "linux" && process.getuid?.() === 0;
  return { hasKind: hasKind(), canBuild, hasBuilt: canBuild && existsSync(kubeconfigPath()) };
}

/** True if the rehearsal makes a kind cluster: the words name no other, and none of them needs the built one. */
export function usesKind(words: readonly string[], machine = thisMachine()): boolean {
  const { context, openbao, madeBy } = parseOptions(words);
  if (context !== undefined || machine.hasBuilt || (machine.canBuild && !machine.hasKind)) return false;
  if ([openbao, madeBy].some((given) => given !== undefined && !/^v?\d+\.\d+/.test(given))) return false;
  try {
    parseOptions([...words, "--context", KIND_CONTEXT]);
    return true;
  } catch {
    return false;
  }
}

/** The binaries that a rehearsal needs. */
export function binariesFor({ context, flux }: RehearsalOptions, builds: readonly OpenBaoBuild[]): string[] {
  return [
    ...(context === undefined ? clusterBinaries(builds) : []),
    ...clientBinaries,
    ...(flux ? fluxBinaries : []),
  ];
}

/** All that this machine lacks, and that the rehearsal cannot get by itself. */
export function machineLacks(
  _options: RehearsalOptions,
  binaries: readonly string[],
  onKind: boolean,
): Lack[] {
  return [
    ...(onKind ? kindLacks() : []),
    ...lackingTools(binaries),
    ...(executablesOnPath("git").length === 0 ? [{ what: "git", command: installCommand("git") }] : []),
  ];
}
