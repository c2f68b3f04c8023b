// Finds out, before any test runs, whether this machine can run the throw-away cluster.
import { debianProblem } from "../rehearsal/tools/debian.ts";
import { goProblem } from "../rehearsal/tools/goBuild.ts";
import { locate } from "../rehearsal/tools/locate.ts";
import { toolList } from "../rehearsal/tools/toolList.ts";

export interface Machine {
  readonly platform: string;
  readonly isRoot: boolean;
  /** Why the missing tools cannot be built. It is undefined if they can, or if none is missing. */
  readonly go?: string | undefined;
  /** The same for the missing Debian packages. */
  readonly debian?: string | undefined;
}

export function readMachine(): Machine {
  const lacks = (kind: string): boolean =>
    toolList.some((part) => part.source.kind === kind && part.optional !== true && !locate(part).found);
  const isRoot = process.getuid?.() === 0;
  if (process.platform !== "linux") return { platform: process.platform, isRoot };
  return {
    platform: process.platform,
    isRoot,
    go: lacks("go") ? goProblem() : undefined,
    debian: isRoot && lacks("debian") ? debianProblem() : undefined,
  };
}

/**
 * Returns what the machine lacks and what to do about it, or undefined if it can run the cluster.
 * @param args the arguments of `npm test`, which have been checked against the known options and parts
 */
export function clusterRefusal(machine: Machine, args: readonly string[]): string | undefined {
  const command = `npm test -- ${args.join(" ")}`;
  const problems = problemsOf(machine, command);
  if (problems.length === 0) return undefined;
  return [
    `${command} builds a Kubernetes cluster on this machine, which needs root on Debian, and Go. No test has run.`,
    ...problems.map((problem) => `- ${problem}`),
    "This command runs the tests that need only Node and Git:",
    "    npm test",
  ].join("\n");
}

function problemsOf({ platform, isRoot, go, debian }: Machine, command: string): string[] {
  const useDebian = "Run the command in a virtual machine with Debian.";
  if (platform !== "linux") return [`This system is ${platform}. ${useDebian}`];
  return [
    debian && `The cluster's packages cannot be installed, because ${debian}. ${useDebian}`,
    go && `${go}. Install it from https://go.dev/dl/, and add it to PATH.`,
    !isRoot &&
      `You are not root. The cluster installs packages and changes the network, so use a machine that you can discard:\n    sudo env "PATH=$PATH" ${command}`,
  ].filter((problem) => typeof problem === "string");
}
