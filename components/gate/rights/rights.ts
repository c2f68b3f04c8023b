import type { Stage } from "../../config/configSchema";
import { CLUSTER, rights, type Right } from "../../cluster/right";

/** Exactly the verbs that the stages use, so that a missing one is met in preview and not in mid-cutover (F59). */
export const RIGHTS: readonly Right[] = [
  ...rights("network", "get create update", "leases", "coordination.k8s.io"),
  ...rights("network", "get create patch", "configmaps"),
  ...rights("network", "get create patch", "networkpolicies", "networking.k8s.io"),
  ...rights("network", "get list watch create delete", "pods"),
  ...rights("network", "get", "pods/log"),
  // Over a WebSocket it is a GET; from Kubernetes 1.35 on the API server asks for create besides.
  ...rights("network", "get create", "pods/portforward"),
  ...rights("network", "get", "statefulsets", "apps"),
  ...rights("network", "list", "nodes").map((right) => ({ ...right, namespace: CLUSTER })),
  ...rights("backup", "get create update delete", "secrets"),
  // The trial's pod gets no labels by which one of them selects.
  ...rights("backup", "list", "services"),
  ...rights("backup", "list watch create delete", "jobs", "batch"),
  ...rights("cutover", "patch", "statefulsets/scale", "apps"),
  ...rights("cutover", "list patch", "cronjobs", "batch"),
  // The way back looks at the followers' claims, and needs no more than the cutover.
  ...rights("cutover", "get", "persistentvolumeclaims"),
  ...rights("replicas", "list", "poddisruptionbudgets", "policy"),
  ...rights("verify", "list", "endpointslices", "discovery.k8s.io"),
  // Helm's record, which is found by its labels.
  ...rights("land", "list", "secrets"),
  ...rights("land", "get", "services"),
  ...rights("land", "get", "poddisruptionbudgets", "policy"),
];

/**
 * With these the diagnosis says why a pod does not start, and which version ran before an update. The gate does not require
 * them: without them the diagnosis is less exact.
 */
export const DIAGNOSIS_RIGHTS: readonly Right[] = [
  ...rights("network", "list", "events"),
  ...rights("network", "list", "controllerrevisions", "apps"),
];

/** The way back uses what the cutover uses. */
export const ROLLBACK_ASKS: Stage = "cutover";

/** What a data path that makes new keys uses above that. */
export const RESEED_RIGHTS: readonly Right[] = [
  ...rights("cutover", "patch", "secrets"),
  ...rights("cutover", "get", "jobs", "batch"),
  ...rights("cutover", "get", "cronjobs", "batch"),
];
