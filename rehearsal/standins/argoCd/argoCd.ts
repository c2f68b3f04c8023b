import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { applicationsIn, REFRESH } from "../../objects/gitOps.ts";
import { ignoreStatus } from "../../objects/requests.ts";
import { ManagedObjects, resourceKey, type ManagedObject, type ResourceRef } from "./managedObjects.ts";
import { renderSource, resolveRevision, type GitSource } from "./renderSource.ts";

/** The folder with the CRDs, which the real Argo CD gets, too. */
export const DEFINITIONS_FOLDER = import.meta.dirname;

const POLL_INTERVAL_MS = 250;
/** How often an Application is compared if nobody asks for it. */
const COMPARE_INTERVAL_MS = 3_000;

export interface Operation {
  readonly initiatedBy?: object;
  readonly info?: readonly object[];
  readonly sync: {
    readonly source?: GitSource;
    readonly revision?: string;
    readonly resources?: readonly ResourceRef[];
    readonly syncOptions?: readonly string[];
    readonly prune?: boolean;
    readonly dryRun?: boolean;
  };
}

/** The fields of an Application that the rehearsal reads or writes. */
export interface Application extends KubeObject {
  readonly operation?: Operation;
  readonly spec: {
    readonly source: GitSource;
    readonly destination: { readonly namespace: string };
    readonly syncPolicy?: { readonly automated?: { readonly prune?: boolean; readonly enabled?: boolean } };
  };
  readonly status?: {
    readonly sourceType?: string;
    readonly sync?: { readonly status?: string; readonly revision?: string; readonly comparedTo?: object };
    readonly resources?: readonly (ResourceRef & { status?: string; requiresPruning?: boolean })[];
    readonly conditions?: readonly { readonly type: string; readonly message: string }[];
    readonly operationState?: {
      readonly phase: string;
      readonly message?: string;
      readonly startedAt: string;
      readonly finishedAt?: string;
      readonly operation: Operation;
      readonly syncResult?: { readonly resources?: readonly (ResourceRef & { status: string })[] };
    };
  };
}

/** Stands in for Argo CD's application controller and repo server. README.md lists the differences. */
export class ArgoCdStandIn {
  private readonly ended = new AbortController();
  private readonly objects: ManagedObjects;
  private readonly rendered = new Map<string, readonly ManagedObject[]>();
  /** Every object that was applied, by its key. Only these can be pruned. */
  private readonly applied = new Map<string, ManagedObject & { readonly owner: string | undefined }>();
  private compareAt = 0;
  private work: Promise<void> = Promise.resolve();
  private readonly kube: KubeClient;
  private readonly namespace: string;
  private readonly log: (line: string) => void;

  constructor(kube: KubeClient, namespace: string, log: (line: string) => void) {
    this.kube = kube;
    this.namespace = namespace;
    this.log = log;
    this.objects = new ManagedObjects(kube);
  }

  start(): this {
    this.work = this.follow();
    return this;
  }

  async stop(): Promise<void> {
    this.ended.abort();
    await this.work;
    this.objects.close();
  }

  private async follow(): Promise<void> {
    while (!this.ended.signal.aborted) {
      const isDue = Date.now() >= this.compareAt;
      if (isDue) this.compareAt = Date.now() + COMPARE_INTERVAL_MS;
      try {
        for (const application of await this.kube.list<Application>(applicationsIn(this.namespace))) {
          if (application.operation !== undefined && !waitsForRetry(application))
            await this.sync(application, application.operation);
          else if (isDue || isRefreshRequested(application)) await this.compare(application);
        }
      } catch (error) {
        this.log(`the stand-in for Argo CD tries again after an error: ${(error as Error).message}`);
        await delay(COMPARE_INTERVAL_MS);
      }
      await delay(POLL_INTERVAL_MS);
    }
  }

  /** Writes the sync status, and requests a sync if the Application is out of sync and has automatic sync. */
  private async compare(application: Application): Promise<void> {
    const { source, destination, syncPolicy } = application.spec;
    const revision = await resolveRevision(source, source.targetRevision);
    const wanted = await this.render(application, source, revision);
    const resources = [];
    for (const one of wanted)
      resources.push({ ...one.ref, status: (await this.objects.isSynced(one)) ? "Synced" : "OutOfSync" });
    for (const { ref } of await this.leftOver(application, wanted))
      resources.push({ ...ref, status: "OutOfSync", requiresPruning: true });
    const isSynced = resources.every(({ status }) => status === "Synced");
    const sync = { status: isSynced ? "Synced" : "OutOfSync", revision, comparedTo: { source, destination } };
    const mayStart = application.operation === undefined && syncPolicy?.automated?.enabled !== false;
    const automated = isSynced || !mayStart ? undefined : syncPolicy?.automated;
    const isKnown = isDeepStrictEqual(
      [sync, resources],
      [application.status?.sync, application.status?.resources],
    );
    if (isKnown && automated === undefined && !isRefreshRequested(application)) return;
    // The resourceVersion makes this fail if somebody has switched automatic sync off in the meantime.
    const { resourceVersion } = application.metadata ?? {};
    await ignoreStatus(
      409,
      this.patch(application, {
        metadata: { resourceVersion, annotations: { [REFRESH]: null } },
        status: { sourceType: "Helm", sync, resources },
        ...(automated && {
          operation: { initiatedBy: { automated: true }, sync: { revision, prune: automated.prune } },
        }),
      }),
    );
  }

  private async sync(application: Application, operation: Operation): Promise<void> {
    const startedAt = new Date().toISOString();
    await this.patch(application, { status: { operationState: null } });
    await this.patch(application, { status: { operationState: { phase: "Running", operation, startedAt } } });
    const result = await this.apply(application, operation).catch((error: Error) => ({
      phase: "Error",
      message: error.message,
    }));
    await this.patch(application, {
      operation: null,
      status: { operationState: { ...result, finishedAt: new Date().toISOString() } },
    });
    this.compareAt = 0;
  }

  /** @throws Error if the source cannot be rendered */
  private async apply(application: Application, { sync }: Operation): Promise<object> {
    const { source = application.spec.source, dryRun = false, prune = false } = sync;
    const revision = await resolveRevision(source, sync.revision ?? source.targetRevision);
    const wanted = await this.render(application, source, revision);
    const isSelected = ({ ref }: ManagedObject) =>
      sync.resources?.some((one) => resourceKey(one) === resourceKey(ref)) ?? true;
    const resources: (ResourceRef & { status: string; message?: string })[] = [];
    for (const { ref, path } of (await this.leftOver(application, wanted)).filter(isSelected)) {
      if (prune && !dryRun) await ignoreStatus(404, this.kube.remove(path));
      resources.push({ ...ref, status: prune ? "Pruned" : "PruneSkipped" });
    }
    // Argo CD applies workloads after the objects that their pods need.
    const order = ({ ref }: ManagedObject) => Number(ref.group === "apps");
    for (const one of wanted.filter(isSelected).sort((a, b) => order(a) - order(b))) {
      try {
        await this.objects.apply(one, dryRun);
        this.applied.set(resourceKey(one.ref), { ...one, owner: application.metadata?.uid });
        resources.push({ ...one.ref, status: "Synced" });
      } catch (error) {
        resources.push({ ...one.ref, status: "SyncFailed", message: (error as Error).message });
      }
    }
    const failure = resources.find(({ status }) => status === "SyncFailed");
    return {
      phase: failure === undefined ? "Succeeded" : "Failed",
      message: failure?.message ?? "successfully synced",
      syncResult: { revision, source, resources },
    };
  }

  private async render(
    { metadata, spec }: Application,
    source: GitSource,
    commit: string,
  ): Promise<readonly ManagedObject[]> {
    const [name, { namespace }] = [metadata?.name ?? "", spec.destination];
    const key = JSON.stringify([name, namespace, source, commit]);
    const known = this.rendered.get(key);
    if (known !== undefined) return known;
    const { gitVersion } = await this.kube.get<KubeObject & { gitVersion: string }>("/version");
    const objects = await renderSource(source, commit, { name, namespace, kubeVersion: gitVersion });
    const tracked = await Promise.all(objects.map((one) => this.objects.track(one, name, namespace)));
    this.rendered.set(key, tracked);
    return tracked;
  }

  /** Returns the Application's objects that still exist although they are not among `wanted`. */
  private async leftOver(
    { metadata }: Application,
    wanted: readonly ManagedObject[],
  ): Promise<ManagedObject[]> {
    const left = [];
    for (const one of this.applied.values()) {
      if (one.owner !== metadata?.uid || wanted.some(({ path }) => path === one.path)) continue;
      if ((await this.kube.find(one.path)) !== undefined) left.push(one);
    }
    return left;
  }

  private patch({ metadata }: Application, patch: object): Promise<unknown> {
    return this.kube.mergePatch(`${applicationsIn(this.namespace)}/${metadata?.name}`, patch);
  }
}

function waitsForRetry({ status }: Application): boolean {
  return status?.operationState?.phase === "Running" && status.operationState.finishedAt !== undefined;
}

export function isRefreshRequested(application: KubeObject | undefined): boolean {
  return application?.metadata?.annotations?.[REFRESH] !== undefined;
}
