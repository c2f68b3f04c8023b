import type { SealStatus } from "../../../components/openbao/openBaoStatus.ts";
import type { Production } from "../../../rehearsal/like/production.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";

export const PLAIN_CONFIG = 'listener "tcp" { tls_disable = 1 }\nstorage "file" { path = "/openbao/data" }\n';

export interface Parts extends Partial<Omit<Production, "config" | "seal">> {
  readonly config?: Record<string, unknown>;
  /** Null for a server that does not answer. */
  readonly seal?: Partial<SealStatus> | null;
  readonly metadata?: object;
  readonly spec?: object;
  readonly labels?: object;
  readonly pod?: object;
  readonly server?: object;
}

/**
 * Returns a production set-up with the Helm release `bao`, which has the chart's defaults except for the
 * given parts.
 */
export function productionOf({
  config,
  seal,
  metadata,
  spec,
  labels,
  pod,
  server,
  ...rest
}: Parts = {}): Production {
  const container = {
    name: "openbao",
    image: "quay.io/openbao/openbao:2.4.0",
    readinessProbe: { exec: {} },
    ...server,
  };
  const statefulSet = {
    metadata: { uid: "uid-1", annotations: { "meta.helm.sh/release-name": "bao" }, ...metadata },
    spec: {
      updateStrategy: { type: "OnDelete" },
      volumeClaimTemplates: [{ metadata: { name: "data" } }],
      template: {
        metadata: { labels: { "helm.sh/chart": "openbao-0.29.2", ...labels } },
        spec: { containers: [container], ...pod },
      },
      ...spec,
    },
  };
  const status = {
    initialized: true,
    sealed: false,
    storageType: "file",
    version: "2.4.0",
    type: "shamir",
    progress: 0,
  };
  return {
    config: configOf({
      namespace: "vault",
      release: "bao-openbao",
      delivery: "helm",
      rehearsal: {},
      ...config,
    }),
    statefulSet,
    serverConfig: PLAIN_CONFIG,
    unreadFiles: 0,
    entries: 4000,
    hasActiveService: false,
    seal: seal === null ? undefined : { ...status, shares: 5, threshold: 3, ...seal },
    ...rest,
  };
}
