// Saves the pod logs and events of a failed rehearsal, because the cluster may be removed right afterwards.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listAt, nameOf, numberAt, textAt } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath } from "../../components/cluster/paths.ts";
import { clean } from "../../components/text/text.ts";
import { SOURCE_NAMESPACES } from "../source/install.ts";
import type { ClusterLogs } from "./runReport.ts";

const TAIL_LINES = "5000";

/**
 * Writes the events, the status of each pod and the log of each container of the rehearsal's namespaces. A pod's spec is
 * not saved, because it may contain variables from the user's values. It never throws: the first failure must stay visible.
 */
export async function saveClusterLogs(kube: KubeClient, runDir: string): Promise<ClusterLogs> {
  const folder = join(runDir, "cluster-logs");
  const notes = await Promise.all(
    SOURCE_NAMESPACES.map((namespace) =>
      saveNamespace(kube, namespace, folder).catch((error: Error) => [
        `The logs of namespace ${namespace} could not be saved: ${clean(error.message)}`,
      ]),
    ),
  );
  return { folder, notes: notes.flat() };
}

/** @returns notes on slow image pulls */
async function saveNamespace(kube: KubeClient, namespace: string, folder: string): Promise<string[]> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const save = (name: string, text: string) =>
    writeFileSync(join(folder, `${namespace}.${name}`), text, { mode: 0o600 });
  const events = await kube.list(`/api/v1/namespaces/${namespace}/events`);
  events.sort((a, b) => timeOf(a).localeCompare(timeOf(b)));
  if (events.length > 0) save("events.txt", events.map(eventLine).join(""));
  const savePod = async (pod: KubeObject & { status?: unknown }) => {
    save(`${nameOf(pod)}.status.json`, `${JSON.stringify(pod.status ?? {}, undefined, 2)}\n`);
    const statuses = ["initContainerStatuses", "containerStatuses"].flatMap((key) =>
      listAt(pod, "status", key),
    );
    for (const status of statuses) {
      const container = textAt(status, "name") ?? "";
      const read = (more: object) =>
        kube
          .text(`${podsPath(namespace)}/${nameOf(pod)}/log`, {
            container,
            tailLines: TAIL_LINES,
            timestamps: "true",
            ...more,
          })
          .catch((error: Error) => `This log could not be read: ${error.message}\n`);
      save(`${nameOf(pod)}.${container}.log`, await read({}));
      if ((numberAt(status, "restartCount") ?? 0) > 0)
        save(`${nameOf(pod)}.${container}.previous.log`, await read({ previous: "true" }));
    }
  };
  await Promise.all((await kube.list(podsPath(namespace))).map(savePod));
  return imagePullNotes(events);
}

function timeOf(event: KubeObject): string {
  return textAt(event, "lastTimestamp") ?? textAt(event, "eventTime") ?? "";
}

function eventLine(event: KubeObject): string {
  const object = ["kind", "name"].map((key) => textAt(event, "involvedObject", key)).join("/");
  const fields = [
    timeOf(event),
    textAt(event, "type"),
    textAt(event, "reason"),
    object,
    textAt(event, "message"),
  ];
  return `${clean(fields.join("  "), 2000)}\n`;
}

/**
 * Describes the image pulls that failed, had not finished, or took a minute or more, because they can cause a
 * timeout. The notes are taken from events, because a Job's pod no longer exists by now.
 */
function imagePullNotes(events: readonly KubeObject[]): string[] {
  const notes = new Map<string, string | undefined>();
  const pulled = new Set<string>();
  for (const event of events) {
    const message = textAt(event, "message") ?? "";
    const [, what, image] =
      /^(Pulling|Successfully pulled|Failed to pull) image "([^"]+)"/.exec(message) ?? [];
    const pod = textAt(event, "involvedObject", "name");
    const key = `${textAt(event, "involvedObject", "uid")} ${image}`;
    // Event times are in whole seconds, so the end of a quick pull may be listed before its start.
    if (what === undefined || pulled.has(key)) continue;
    if (what === "Successfully pulled") {
      pulled.add(key);
      const took = /" in ((?:\d+h)?\d+m\d+)[.\d]*s/.exec(message)?.[1];
      notes.set(key, took && `Pulling the image ${image} for pod ${pod} took ${took}s.`);
    } else if (what === "Failed to pull") notes.set(key, `Pod ${pod}: ${message}`);
    else if (!notes.has(key)) notes.set(key, `The image ${image} for pod ${pod} was still being pulled.`);
  }
  const found = [...notes.values()].flatMap((note) => (note === undefined ? [] : [clean(note, 400)]));
  const advice =
    "A slow or failed image pull can cause a time-out. Check the nodes' connection to the registry.";
  return found.length === 0 ? [] : [...found, advice];
}
