import type { ManagedFields } from "./fieldOwners.ts";

export interface KubeObject {
  apiVersion?: string;
  kind?: string;
  metadata?: {
    name?: string;
    namespace?: string;
    uid?: string;
    resourceVersion?: string;
    generation?: number;
    labels?: Record<string, string>;
    annotations?: Record<string, string>;
    managedFields?: ManagedFields[];
    creationTimestamp?: string | Date;
    deletionTimestamp?: string | Date;
  };
}
