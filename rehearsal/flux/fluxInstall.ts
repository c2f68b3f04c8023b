import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { releasesPath } from "../../components/release/flux/fluxFacts.ts";
import { sourceRelease, type SourceVariant } from "../source/platformFiles.ts";
import { SOURCE_NAMESPACE, OWN_LABELS } from "../objects/namespaces.ts";
import { toolPath } from "../tools/tools.ts";
import { packCharts } from "../standins/gitServer/chartMirror.ts";
import { crdFolder, startFluxControllers, type ControllerName } from "./controllers.ts";
import { startGitServer } from "../standins/gitServer/gitServer.ts";
import { fluxObjects, OWNER } from "./objects.ts";
import { KUSTOMIZATIONS, SOURCE } from "../objects/gitOps.ts";
import { publish } from "./reviewedRepository.ts";

const HELM_REPOSITORIES = `/apis/source.toolkit.fluxcd.io/v1/namespaces/${SOURCE_NAMESPACE}/helmrepositories`;
const APPLIED_SECONDS = 120;
/**
 * Timeout for the Kustomization to become ready. Its health check waits for the HelmRelease, and polls it
 * only at intervals.
 */
const READY_SECONDS = 300;

const PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const SERVED_SECONDS = 30;

/** A running Flux installation with its Git server. */
export interface FluxInstall {
  /** The bare Git repository that Flux syncs from. */
  readonly bare: string;
  /** Makes Flux apply the manifests from Git, and waits up to 120 s until the HelmRelease exists. */
  readonly place: () => Promise<void>;
  /**
   * Waits up to 300 s until the Kustomization that applies the HelmRelease is ready, which requires a running
   * OpenBao server.
   */
  readonly settled: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** The inputs of `startFlux`. */
export interface FluxParts {
  readonly runDir: string;
  readonly checkout: string;
  /** Folder with the charts that the Helm repository serves, each under its name. */
  readonly charts: string;
  /** The real Flux controllers to start. */
  readonly controllers: readonly ControllerName[];
  readonly variant: SourceVariant;
  readonly log: (line: string) => void;
}

/**
 * Publishes the checkout on a local Git server, installs Flux's CRDs in the throw-away cluster, and starts
 * the Flux controllers. Call `stop` to end them. Removing the cluster also stops the controllers.
 */
export async function startFlux(kube: KubeClient, parts: FluxParts): Promise<FluxInstall> {
  const { runDir, checkout, variant, log } = parts;
  const root = join(runDir, "git");
  const repository = join(runDir, "helm-repository");
  mkdirSync(root, { recursive: true, mode: 0o700 });
  const bare = join(root, "platform.git");
  await publish(checkout, bare);
  await packCharts(toolPath("helm"), parts.charts, repository);
  for (const name of parts.controllers) await installDefinitions(kube, crdFolder(name));
  const server = await startGitServer(root, repository);
  try {
    const controllers = await startFluxControllers(parts.controllers);
    log(`Flux runs: ${parts.controllers.join(", ")}, Git at ${server.url}/platform.git`);
    return {
      bare,
      place: () => applyFromGit(kube, server.url, variant, log),
      settled: () => waitForKustomization(kube, READY_SECONDS, log),
      stop: async () => {
        await controllers.stop();
        await server.stop();
      },
    };
  } catch (error) {
    await server.stop();
    throw error;
  }
}

async function applyFromGit(
  kube: KubeClient,
  server: string,
  variant: SourceVariant,
  log: (line: string) => void,
): Promise<void> {
  const { namespace, name } = sourceRelease(variant);
  for (const { collection, object } of fluxObjects(server, "platform.git"))
    await kube.create(collection, object);
  try {
    await kube.waitFor<KubeObject>(releasesPath(namespace), name, (seen) => seen !== undefined, {
      what: "Flux to apply the HelmRelease from Git",
      timeoutSeconds: APPLIED_SECONDS,
    });
  } catch (cause) {
    throw new Error(`${(cause as Error).message}; ${await describeFluxObjects(kube)}`, { cause });
  }
  log(
    `Flux applied the platform's tree from Git: Kustomization ${OWNER} created HelmRelease ${namespace}/${name}`,
  );
}

/**
 * Waits until the Kustomization that applies the HelmRelease is ready.
 * @throws Error with the status conditions of Flux's objects, if it is not ready in time
 */
export async function waitForKustomization(
  kube: KubeClient,
  timeoutSeconds: number,
  log: (line: string) => void,
): Promise<void> {
  try {
    await kube.waitFor<FluxObject>(KUSTOMIZATIONS, OWNER, isReady, {
      what: `Kustomization ${OWNER} to be ready`,
      timeoutSeconds,
    });
  } catch (cause) {
    throw new Error(`${(cause as Error).message}; ${await describeFluxObjects(kube)}`, { cause });
  }
  log(`Kustomization ${OWNER} is ready`);
}

type FluxObject = KubeObject & {
  status?: { observedGeneration?: number; conditions?: { type: string; status?: string; message: string }[] };
};

function isReady(seen: FluxObject | undefined): boolean {
  const ready = seen?.status?.conditions?.find(({ type }) => type === "Ready");
  return ready?.status === "True" && seen?.status?.observedGeneration === seen?.metadata?.generation;
}

/**
 * Collects the status conditions of the Kustomizations and of their sources. The sources are included because
 * a Kustomization explains little when its source cannot be fetched.
 */
async function describeFluxObjects(kube: KubeClient): Promise<string> {
  const kinds = { Kustomization: KUSTOMIZATIONS, GitRepository: SOURCE, HelmRepository: HELM_REPOSITORIES };
  const descriptions = Object.entries(kinds).map(async ([kind, collection]) => {
    const all = await kube.list<FluxObject>(collection).catch((error: Error) => error);
    if (all instanceof Error) return [`${kind}: ${all.message}`];
    return all.map(({ metadata, status }) => {
      const conditions = status?.conditions?.map(({ type, message }) => `${type}: ${message}`).join("; ");
      return `${kind} ${metadata?.name} says: ${conditions ?? "nothing"}`;
    });
  });
  return (await Promise.all(descriptions)).flat().join(". ");
}

type Definition = KubeObject & { status?: { conditions?: { type: string; status: string }[] } };

/**
 * Installs the CRDs in `folder`, and waits up to 30 s for each to be established. They replace the
 * rehearsal's simplified CRDs of the same name, and existing custom resources are kept.
 */
export async function installDefinitions(kube: KubeClient, folder: string): Promise<string[]> {
  const names: string[] = [];
  for (const file of readdirSync(folder).filter((one) => one.endsWith(".yaml"))) {
    const read = parse(readFileSync(join(folder, file), "utf8")) as Definition;
    const name = read.metadata?.name ?? "";
    const labels = { ...read.metadata?.labels, ...OWN_LABELS };
    const wanted = { ...read, metadata: { ...read.metadata, labels } };
    const existing = await kube.find<Definition>(`${PATH}/${name}`);
    if (existing === undefined) await kube.create(PATH, wanted);
    else {
      const resourceVersion = existing.metadata?.resourceVersion ?? "";
      await kube.replace(`${PATH}/${name}`, {
        ...wanted,
        metadata: { ...wanted.metadata, resourceVersion },
      });
    }
    names.push(name);
  }
  for (const name of names) {
    await kube.waitFor<Definition>(
      PATH,
      name,
      (seen) =>
        seen?.status?.conditions?.some((one) => one.type === "Established" && one.status === "True") ?? false,
      { what: `definition ${name} to be served`, timeoutSeconds: SERVED_SECONDS },
    );
  }
  return names;
}
