// Applies the overlays of a SharedRepository to the throw-away cluster.
import { execFileSync } from "node:child_process";
import { dirname } from "node:path";
import { textAt } from "../../../components/cluster/fields.ts";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { waitFor } from "../../../rehearsal/cluster/waitFor.ts";
import { crdFolder, startFluxControllers } from "../../../rehearsal/flux/controllers.ts";
import { installDefinitions } from "../../../rehearsal/flux/fluxInstall.ts";
import { MAIN } from "../../../rehearsal/flux/reviewedRepository.ts";
import { removeAtOnce } from "../../../rehearsal/source/removeFlux.ts";
import { startGitServer } from "../../../rehearsal/standins/gitServer/gitServer.ts";
import { locate } from "../../../rehearsal/tools/locate.ts";
import { partOf } from "../../../rehearsal/tools/toolList.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import type { Overlay, SharedRepository } from "./sharedRepository.ts";

const CONTROLLERS = ["source-controller", "kustomize-controller"] as const;
/** The controllers see only objects with this label. Otherwise they would fetch each HelmRepository from the internet. */
const WATCHED = "openbao-raft-migration/shared-base";
const NAME = "platform";
const APPLIED_SECONDS = 180;

export interface OverlayApplier {
  /** True for Flux's real controllers, for whose merge stage land waits. */
  readonly isFlux: boolean;
  /** Returns once the newest commit of the main branch has been applied through this overlay. */
  apply(overlay: Overlay): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Uses Flux's source-controller and kustomize-controller if `rehearse --flux` has built them. Otherwise it applies what
 * Kustomize renders with kubectl, as a pipeline would.
 */
export async function overlayApplier(
  kube: KubeClient,
  repository: SharedRepository,
): Promise<OverlayApplier> {
  const hasFlux = CONTROLLERS.every((name) => locate(partOf(name)).found !== undefined);
  return hasFlux ? fluxApplier(kube, repository) : pipelineApplier(repository);
}

function pipelineApplier(repository: SharedRepository): OverlayApplier {
  return {
    isFlux: false,
    async apply(overlay) {
      const args = ["--kubeconfig", kubeconfigPath(), "apply", "--server-side", "--filename", "-"];
      execFileSync(toolPath("kubectl"), args, {
        input: repository.render(overlay),
        timeout: APPLIED_SECONDS * 1000,
      });
    },
    stop: () => Promise.resolve(),
  };
}

async function fluxApplier(kube: KubeClient, repository: SharedRepository): Promise<OverlayApplier> {
  for (const name of CONTROLLERS) await installDefinitions(kube, crdFolder(name));
  const controllers = await startFluxControllers(CONTROLLERS, kubeconfigPath(), WATCHED);
  const server = await startGitServer(dirname(repository.bare), dirname(repository.bare));
  const created = new Set<string>();
  return {
    isFlux: true,
    async apply(overlay) {
      const head = await repository.head();
      for (const { collection, object, revision } of fluxObjects(overlay, `${server.url}/platform.git`)) {
        const path = `${collection}/${NAME}`;
        if (!created.has(path)) await kube.create(collection, object);
        created.add(path);
        const requestedAt = new Date().toISOString();
        await kube.mergePatch(path, {
          metadata: { annotations: { "reconcile.fluxcd.io/requestedAt": requestedAt } },
        });
        await waitFor(`${path} to reach commit ${head}`, APPLIED_SECONDS, async () => {
          const { status } = await kube.get<KubeObject & { status?: object }>(path);
          const isHandled = textAt(status, "lastHandledReconcileAt") === requestedAt;
          if (isHandled && textAt(status, ...revision)?.endsWith(head) === true) return true;
          throw new Error(JSON.stringify(status));
        });
      }
    },
    async stop() {
      await controllers.stop();
      await server.stop();
      for (const path of created) await removeAtOnce(kube, path);
    },
  };
}

/** Returns an overlay's GitRepository and Kustomization, each with the field of its status that has the revision. */
function fluxObjects({ namespace, folder }: Overlay, url: string) {
  const metadata = { name: NAME, namespace, labels: { [WATCHED]: "true" } };
  const placed = (apiVersion: string, kind: string, plural: string, spec: object) => ({
    collection: `/apis/${apiVersion}/namespaces/${namespace}/${plural}`,
    object: { apiVersion, kind, metadata, spec: { interval: "10m", ...spec } } as KubeObject,
  });
  const source = { url, ref: { branch: MAIN } };
  const owner = { path: `./${folder}`, prune: true, sourceRef: { kind: "GitRepository", name: NAME } };
  return [
    {
      ...placed("source.toolkit.fluxcd.io/v1", "GitRepository", "gitrepositories", source),
      revision: ["artifact", "revision"],
    },
    {
      ...placed("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "kustomizations", owner),
      revision: ["lastAppliedRevision"],
    },
  ];
}
