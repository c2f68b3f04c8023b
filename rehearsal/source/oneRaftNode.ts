// The Helm values of a source server that is one Raft node, as users write them. They have none of the settings that
// several nodes need, because the migration has to derive those.
import { type Document, parseDocument } from "yaml";
import type { ChartMode } from "../options/options.ts";

const SERVER = ["spec", "values", "server"];
const STANDALONE = [...SERVER, "standalone"];
const HA = [...SERVER, "ha"];

/** A config can name its only node anything, so this id is not the pod's name. */
const NODE_ID = "node1";
/** In the mode ha, the chart's Ingress leads to the pod that has labelled itself as active. */
const REGISTRATION = '\nservice_registration "kubernetes" {}\n';

interface Shape {
  readonly mode: ChartMode;
  /** Whether OpenBao generates the node's id. */
  readonly randomIds: boolean;
  /** Whether the config has something that the server needs. If not, the mode ha uses the chart's default config. */
  readonly needsOwnConfig: boolean;
}

/** Turns the text of the HelmRelease file from a standalone server on file storage into one Raft node. */
export function onOneRaftNode(text: string, shape: Shape): string {
  const document = parseDocument(text);
  const onFiles = String(document.getIn([...STANDALONE, "config"]));
  const onRaft = onFiles.replace('storage "file" {', 'storage "raft" {');
  if (onRaft === onFiles) throw new Error("the platform's config has no file storage: this is a bug");
  if (shape.mode === "ha") useHaMode(document, onRaft, shape);
  else document.setIn([...STANDALONE, "config"], shape.randomIds ? onRaft : withNodeId(onRaft));
  return document.toString({ lineWidth: 0 }).replace("one node on file storage", "one node on Raft");
}

function withNodeId(config: string): string {
  return config.replace('storage "raft" {', (opening) => `${opening}\n  node_id = "${NODE_ID}"`);
}

function useHaMode(document: Document, config: string, { randomIds, needsOwnConfig }: Shape): void {
  const replicas: unknown = document.getIn([...SERVER, "replicas"]);
  document.deleteIn([...SERVER, "replicas"]);
  document.deleteIn(STANDALONE);
  const raft = {
    enabled: true,
    ...(!randomIds && { setNodeId: true }),
    ...(needsOwnConfig && { config: config + REGISTRATION }),
  };
  // With TLS, the section has a value already.
  for (const [key, value] of Object.entries({ enabled: true, replicas, raft }))
    document.setIn([...HA, key], document.createNode(value));
}
