import type { V1Container, V1StatefulSet } from "@kubernetes/client-node";

/**
 * Returns the parts of the StatefulSet that say where the server's files are stored, and that a remedy needs to write an
 * init container. Variables and commands can contain a credential, so only the paths in an init container's command are kept.
 */
export function fileLayout({ spec }: V1StatefulSet): V1StatefulSet {
  const { containers = [], initContainers = [], volumes } = spec?.template.spec ?? {};
  const reduced = ({ name, image, volumeMounts, securityContext, resources }: V1Container): V1Container => ({
    name,
    image,
    volumeMounts,
    securityContext,
    resources,
  });
  return {
    spec: {
      selector: {},
      updateStrategy: spec?.updateStrategy,
      volumeClaimTemplates: spec?.volumeClaimTemplates?.map(({ metadata }) => ({
        metadata: { name: metadata?.name },
      })),
      template: {
        spec: {
          containers: containers.map(reduced),
          initContainers: initContainers.map((one) => ({ ...reduced(one), args: pathsOnVolumes(one) })),
          volumes: volumes?.map(({ name, hostPath }) => ({ name, hostPath })),
        },
      },
    },
  };
}

/** Returns the words of the container's command line that are paths on its volumes. */
function pathsOnVolumes({ command = [], args = [], volumeMounts = [] }: V1Container): string[] {
  const folders = volumeMounts.map(({ mountPath }) => mountPath.replace(/\/*$/, "/"));
  return [...command, ...args]
    .flatMap((text) => text.split(/[^\w./-]+/))
    .filter((word) => folders.some((folder) => word.startsWith(folder)));
}
