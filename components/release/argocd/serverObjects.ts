// Lists the objects of the chart that depend on the Helm values for Raft. This program syncs only these, so
// that Argo CD runs no hook, and applies nothing else of the Application.
import { booleanAt, listAt, numberAt, textAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { Server } from "./argoApplications.ts";
import { addedObjects, changedObjects } from "../../chart/objects.ts";

/** Identifies an object in `operation.sync.resources`. Argo CD ignores one that the chart does not render. */
export interface SyncResource {
  readonly group: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

function resourcesOf(objects: readonly KubeObject[], namespace: string): SyncResource[] {
  return objects.map(({ apiVersion = "", kind = "", metadata }) => ({
    group: apiVersion.replace(/\/?v1$/, ""),
    kind,
    namespace,
    name: metadata?.name ?? "",
  }));
}

export function serverObjects({ namespace, release }: Server): SyncResource[] {
  return resourcesOf([...addedObjects(release), ...changedObjects(release)], namespace);
}

/** Returns the objects that the values for Raft add, without those that the Application already has. */
export function objectsToAdd(application: unknown, server: Server): SyncResource[] {
  return resourcesOf(addedObjects(server.release), server.namespace).filter((one) => {
    const status = statusOf(application, one);
    return status === undefined || booleanAt(status, "requiresPruning") === true;
  });
}

/** Returns true if an entry of a resource list, in the Application's status or in an operation, names the object. */
export function isEntryFor(entry: unknown, { group, kind, namespace, name }: SyncResource): boolean {
  return (
    (textAt(entry, "group") ?? "") === group &&
    textAt(entry, "kind") === kind &&
    textAt(entry, "name") === name &&
    (textAt(entry, "namespace") ?? namespace) === namespace
  );
}

function statusOf(application: unknown, object: SyncResource): unknown {
  return listAt(application, "status", "resources").find((entry) => isEntryFor(entry, object));
}

/**
 * Names the server's objects that Argo CD does not report as Synced with the Application's own spec, such as
 * `StatefulSet openbao`.
 * @param ignoresExtra leaves out the objects that exist although the spec does not render them
 */
export function unsyncedObjects(application: unknown, server: Server, ignoresExtra = false): string[] {
  return serverObjects(server)
    .filter((object) => {
      const status = statusOf(application, object);
      if (status === undefined) return object.kind === "StatefulSet";
      if (ignoresExtra && object.kind !== "StatefulSet" && booleanAt(status, "requiresPruning")) return false;
      return textAt(status, "status") !== "Synced";
    })
    .map(({ kind, name }) => `${kind} ${name}`);
}

/**
 * Groups the server's objects by sync wave. Within one sync, Argo CD waits for each wave to be healthy, which
 * a sealed server never is. So each wave gets its own sync. The StatefulSet's wave is the last, because a pod
 * must not start with the old config.
 * @param without the objects to leave out
 */
export function objectsByWave(
  application: unknown,
  server: Server,
  without: readonly SyncResource[] = [],
): SyncResource[][] {
  const service = { group: "", kind: "Service", namespace: server.namespace, name: server.release };
  const waveOf = (object: SyncResource): number => {
    // The chart gives new Services the annotations of its main Service.
    const known =
      statusOf(application, object) ?? (object.kind === "Service" && statusOf(application, service));
    return numberAt(known, "syncWave") ?? 0;
  };
  const objects = serverObjects(server).filter((object) => !without.some((one) => isEntryFor(one, object)));
  const last = waveOf(objects.find(({ kind }) => kind === "StatefulSet")!);
  const earlier = [...new Set(objects.map(waveOf))].filter((wave) => wave !== last).sort((a, b) => a - b);
  return [...earlier, last].map((wave) => objects.filter((object) => waveOf(object) === wave));
}
