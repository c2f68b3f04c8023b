import type { V1Container, V1StatefulSet } from "@kubernetes/client-node";
import { foldersMadeBy } from "../../../server/fileMakers.ts";

/**
 * Returns the parts of the StatefulSet that say where the server's files are stored, and that a remedy needs to write an
 * init container. Variables and commands can contain a credential, so an init container's command is reduced to the
 * folders that it creates.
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
          initContainers: initContainers.map((one) => ({
            ...reduced(one),
            args: ["mkdir", ...foldersMadeBy(one)],
          })),
          volumes: volumes?.map(({ name, hostPath }) => ({ name, hostPath })),
        },
      },
    },
  };
}
