import type { WriteKeepingMode } from "../../components/config/rollbackMode.ts";
import type { MethodName } from "../../components/config/migrationMethod.ts";
import type { Delivery } from "../../components/config/deliveryConfig.ts";
import type { Stage } from "../../components/config/configSchema.ts";
import type { FailureName } from "./failures.ts";
import type { SourceStorageKind } from "./rehearsedMethod.ts";
import { PROBES, type SourceNames, TOKENS } from "../objects/names.ts";
import type { Hardening, SourceSeal, Hook } from "./seal.ts";

export const HISTORIES = ["new", "upgraded"] as const;
/** The chart's modes in which one Raft node can run. */
export const CHART_MODES = ["ha", "standalone"] as const;

export type ChartMode = (typeof CHART_MODES)[number];

export const MOST_KEYS = 200_000;
export const RELEASE_NAME = /^[a-z]([-a-z0-9]{0,18}[a-z0-9])?$/;

export interface RehearsalOptions {
  /**
   * The Pulumi stack whose server the rehearsal imitates. The other options are derived from that server
   * before they are parsed.
   */
  readonly like?: string;
  /** Number of KV secrets in the source, which is the OpenBao installation that the rehearsal migrates. */
  readonly keys: number;
  readonly seed: string;
  /** Number of OpenBao namespaces in the source server, besides the root namespace. */
  readonly namespaces: number;
  /** Version or binary of the OpenBao that is migrated. @default OPENBAO_VERSION */
  readonly openbao?: string;
  /**
   * "upgraded" if an older OpenBao creates the source server's store, and the version `openbao` then takes it
   * over.
   */
  readonly history: (typeof HISTORIES)[number];
  /**
   * Version or binary of the older OpenBao that creates the store with `--history upgraded`. @default
   * OPENBAO_VERSION
   */
  readonly madeBy?: string;
  /** Folder or archive of the official chart. @default this project's small stand-in chart */
  readonly chart?: string;
  /** File with the user's own Helm values, which override those of the source server. */
  readonly values?: string;
  /** File with the Kubernetes objects that the user's Helm values refer to, such as Secrets. */
  readonly objects?: string;
  /** Kubeconfig context of the user's own cluster. If it is set, the rehearsal builds no cluster. */
  readonly context?: string;
  /** URL of the Pulumi backend that stores the stack. @default a folder of this run */
  readonly backend?: string;
  /** The round trip time that is added between the program and the API server, in milliseconds. @default 0 */
  readonly roundTripMs?: number;
  /** Remove the throw-away cluster at the end. */
  readonly down: boolean;
  /** Keep the kind cluster at the end. */
  readonly keep: boolean;
  /**
   * The migration method. In the stack's config, the method restore-file is selected by setting the key
   * `carry` to restore and the key `snapshot.from` to file.
   */
  readonly method: MethodName;
  /** The source server's storage backend. "raft" means a single Raft node. */
  readonly storage: SourceStorageKind;
  /** The chart's mode of the source server. Only the migration method none has it. */
  readonly mode?: ChartMode;
  /** Delete the source server's data before the migration begins. */
  readonly lost: boolean;
  /** Number of Raft nodes after the migration. */
  readonly replicas: number;
  /** How the source server is unsealed. */
  readonly seal: SourceSeal;
  /** The source server's postStart hook that unseals the server. */
  readonly hook: Hook;
  /** The permissions of the OpenBao token that the program gets. */
  readonly token: (typeof TOKENS)[number];
  /** The tool that applies the chart: Flux (or its stand-in), Helm itself, Argo CD, or an external tool. */
  readonly delivery: Delivery;
  /** The names of the Helm release and of its StatefulSet. */
  readonly names: SourceNames;
  /** The servers' readiness probe. */
  readonly probe: (typeof PROBES)[number];
  /** The failures of single servers that the rehearsal causes after stage land. */
  readonly failures: readonly FailureName[];
  /** The last stage. @default land, and each stage is a command of its own */
  readonly until?: Stage;
  /** The rehearsal ends after the rollback of its last stage, and does not migrate again. @default false */
  readonly endsRolledBack?: boolean;
  /** One plain `pulumi up` runs several stages. @default false */
  readonly atOnce?: boolean;
  /** Kill the run once in each stage, and start it again. */
  readonly kill: boolean;
  /** Migrate up to this stage, roll back, and migrate again. @default no rollback */
  readonly rollback?: Stage;
  /** Make a first cutover fail while the server is down, so that `--undo-on-failure` rolls it back. */
  readonly failedCutover: boolean;
  /** The rollback mode. @default one-node for the method none, and otherwise the mode that discards the writes */
  readonly rollbackMode?: WriteKeepingMode;
  /**
   * Install the source server from a local Git server, with the real source-controller and
   * kustomize-controller of Flux.
   */
  readonly flux: boolean;
  /** The HelmRelease is in Flux's own namespace, and not in OpenBao's. */
  readonly elsewhere: boolean;
  /** OpenBao's chart is a dependency of a wrapper chart. */
  readonly around: boolean;
  /**
   * The seal that replaces the unseal key in the Secret, in the optional last stage, harden. @default stage
   * harden does not run
   */
  readonly harden?: Hardening;
  /**
   * Roll the replacement of the unseal key (stage harden) back once, before its point of no return, and then
   * run it again. @default false
   */
  readonly hardenRollback?: boolean;
  /** After the migration has been made permanent (stage land), remove the old store. */
  readonly cleanup: boolean;
  /** The source server's listener has TLS, with a CA of its own. */
  readonly tls: boolean;
  /** A source server on Raft has the random node ids of the chart's default. */
  readonly randomIds: boolean;
  /**
   * With the migration method reseed, which initialises a new store, keep the new keys in Git, encrypted with
   * SOPS.
   */
  readonly sops: boolean;
}

/** Returns true for the deliveries whose source server the rehearsal installs with Argo CD. */
export function rehearsesWithArgoCd({ delivery }: Pick<RehearsalOptions, "delivery">): boolean {
  return delivery === "argocd" || delivery === "external";
}
