import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import type { SourceParts } from "../source/sourceParts.ts";
import type { Likeness } from "../like/likeness.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { createKeyHolders, type KeyHolders } from "../keyHolders/keyHolders.ts";
import { createPgpHolders, type PgpHolders } from "../keyHolders/pgpHolders.ts";
import { PulumiStack } from "../pulumi/pulumiStack.ts";
import { runFacts, type RunFacts } from "../report/failedReport.ts";
import { runnerKubeconfig } from "./runnerKubeconfig.ts";
import { stackConfig, waiveTransitCache } from "./stackConfig.ts";
import type { FluxInstall } from "../flux/fluxInstall.ts";
import { ArgoCdReview } from "../claims/argoCdReview.ts";
import { FluxReview } from "../claims/fluxReview.ts";
import type { ChartApplier } from "../argoCd/chartApplier.ts";
import { installSource, type KeysOutside } from "../source/install.ts";
import { openBaoImage } from "../objects/names.ts";
import type { SourceVariant } from "../source/platformFiles.ts";
import { ValuesMerger } from "../argoCd/valuesMerger.ts";
import { startExternalSecrets } from "../standins/externalSecrets/start.ts";
import { acceptAlerts } from "../standins/prometheusOperator/alerts.ts";
import type { SourceContent } from "../source/content.ts";
import type { AfterMigration } from "../claims/claimsAfterMove.ts";
import { writeKeyFile } from "../keyHolders/keyFile.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { firstDataVolume, readUserFiles, type UserFiles } from "../source/userFiles.ts";
import { distantKubeconfig } from "../cluster/slowLink.ts";

/** The cluster, options and tools of a rehearsal, before the source server is installed. */
export interface Prepared {
  readonly options: RehearsalOptions;
  readonly parts: SourceParts;
  /** The production server that the rehearsal imitates. Present only with `--like STACK`. */
  readonly like?: Likeness | undefined;
  readonly kube: KubeClient;
  /** Describes the cluster for the report. */
  readonly cluster: string;
  readonly runDir: string;
  readonly startedAt: string;
  /** Whether the stand-in for Flux's helm-controller runs. */
  readonly helmController: boolean;
  readonly log: (line: string) => void;
}

/** The files and settings from which the source server is installed, and the tool that applies its chart. */
interface Source {
  readonly checkout: string;
  readonly variant: SourceVariant;
  readonly flux: FluxInstall | undefined;
  readonly applier: ChartApplier;
}

/** What every scenario starts from: a source server with content, and a stack that has not run yet. */
export interface Rehearsal extends Prepared, AfterMigration {
  readonly stack: PulumiStack;
  readonly facts: RunFacts;
  readonly content: SourceContent;
  readonly image: string;
  readonly outside: KeysOutside;
  /** The user's files on the data volume before the migration. Only an untidy source has them. */
  readonly userFiles: UserFiles | undefined;
  /** The simulated key holders, if the source server's key shares are not stored in a Secret. */
  readonly keyHolders: KeyHolders | undefined;
  /** The simulated key holders who receive new key shares in stage harden. */
  readonly pgpHolders: PgpHolders | undefined;
  /** With `--delivery external`, the simulated user who merges the Helm values. */
  readonly merger: ValuesMerger | undefined;
}

/** Installs the source server with its content, starts the stand-ins, and prepares the Pulumi stack. */
export async function setUp(prepared: Prepared, source: Source): Promise<Rehearsal> {
  const { options, parts, like, kube, runDir, startedAt, helmController, log } = prepared;
  const { checkout, variant, flux } = source;
  const { apply, argoCd, bare } = source.applier;
  const { keys, seed, namespaces, seal, token, names } = options;
  const content = { keys, seed, namespaces };
  const throwAway = options.context === undefined;
  // The other migration methods do not read the files of the old store, so they cannot mistake the user's for them.
  const untidy = REHEARSED_METHODS[options.method].copiesEntries;
  const outside = await installSource({
    ...content,
    overLimit: variant.storage !== "raft",
    untidy,
    log,
    kube,
    apply,
    ...variant,
    token,
    ...(parts.objects !== undefined && { objects: parts.objects }),
    ...(parts.madeBy !== undefined && { madeBy: parts.madeBy.version }),
    ...(flux !== undefined && { place: flux.place }),
  });
  const userFiles = untidy ? await readUserFiles(await firstDataVolume(kube, names)) : undefined;
  const keyHolders = createKeyHolders(outside, seal, log);
  const pgpHolders = await createPgpHolders(options.harden, log);
  await flux?.settled();
  const review =
    bare !== undefined && usesDelivery("argocd", options)
      ? await ArgoCdReview.begin(kube, bare, log)
      : flux && new FluxReview(kube, flux.bare, log, variant);
  const image = openBaoImage(parts.openbao.version);
  // Test External Secrets only on the throw-away cluster and without TLS. A user's cluster may have the real
  // operator, which the source server's NetworkPolicies block, and the stand-in does not support TLS.
  const externalSecrets = throwAway && !options.tls ? [await startExternalSecrets(kube, names, image)] : [];
  if (throwAway) await acceptAlerts(kube);
  const merger = deliveryInfo(options).userAppliesValues
    ? new ValuesMerger(kube, (more) => apply(variant, more), options.replicas, log)
    : undefined;
  const stack = new PulumiStack({
    runDir,
    kubeconfig: await distantKubeconfig(
      await runnerKubeconfig(kube, options, externalSecrets),
      options.roundTripMs,
    ),
    ...(options.context !== undefined && { context: options.context }),
    ...(options.backend !== undefined && { backend: options.backend }),
    config: {
      ...(await stackConfig(options, runDir, checkout, externalSecrets, log)),
      ...like?.derived.config,
      ...waiveTransitCache(options, like?.derived.config.waivers),
      ...(keyHolders !== undefined && { tokenFile: keyHolders.tokenFile }),
      ...(seal.kind === "file" && { keyFile: writeKeyFile(outside) }),
    },
    log,
    onOutput: (chunk) => (keyHolders ?? pgpHolders)?.onOutput(chunk),
  });
  const facts = {
    ...runFacts(options, parts, startedAt, { helmController, argoCd }),
    cluster: prepared.cluster,
    ...(like && { like: { stack: like.stack, notRehearsed: like.derived.notRehearsed } }),
  };
  const actors = { keyHolders, pgpHolders, review, merger, argoCd };
  return { ...prepared, ...actors, checkout, stack, facts, content, image, outside, userFiles };
}
