// Builds the commands that messages suggest for inspecting a Flux release. They use kubectl, because the flux
// CLI may not be installed.
import { kubectl, type Command } from "../../config/commands.ts";
import type { Remedy } from "../../config/remedy.ts";
import { helmReleaseOf, type ReleaseName } from "../release.ts";
import { namespaceOf } from "./fluxOwner.ts";

export function describeRelease(of: ReleaseName): Command {
  const { namespace, name } = helmReleaseOf(of);
  return kubectl(["describe", "helmrelease", name], { namespace });
}

/** Lists the HelmReleases and the sources of their charts, each with the reason why it is not ready. */
export const LIST_NEEDS: Command = kubectl(
  ["get", "helmreleases.helm.toolkit.fluxcd.io,helmcharts.source.toolkit.fluxcd.io,ocirepositories"],
  "all-namespaces",
);

export function whatFluxWaitsFor(of: ReleaseName): Remedy {
  return [
    "Find out what Flux is waiting for, and fix it. These commands show the HelmRelease, its dependencies and its chart:",
    describeRelease(of),
    LIST_NEEDS,
  ];
}

/** @param path the API path of the ResourceSet */
export function annotateResourceSet(path: string, ...args: string[]): Command {
  return kubectl(["annotate", "resourceset", path.split("/").at(-1) ?? "", ...args], {
    namespace: namespaceOf(path),
  });
}
