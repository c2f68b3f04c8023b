import { readJournal } from "../../components/cluster/journal.ts";
import { readUnsealKey } from "../../components/openbao/keys/keySecret.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import type { Claim } from "../claims/claim.ts";
import {
  freedClaims,
  keptWritesClaim,
  ownCheckClaims,
  requestsClaim,
  routingClaim,
} from "../claims/failureClaims.ts";
import { identityTokenClaim } from "../claims/identityTokenClaim.ts";
import { readsClaim } from "../claims/readsClaim.ts";
import { FAILURE_KINDS } from "../failures/failures.ts";
import type { LandedCluster, ServerPod } from "../failures/landedCluster.ts";
import { observeFailure } from "../failures/observeFailure.ts";
import { whyNoLimit, whyNotCaused } from "../failures/scope.ts";
import { firstPod, KEY_SECRET } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { FAILURES } from "../options/failures.ts";
import { shareKeys } from "../options/seal.ts";
import { PODS } from "../source/sourceServer.ts";
import { checkCiphertexts } from "./ciphertexts.ts";
import type { Rehearsal } from "./setUp.ts";

export interface SurvivedFailures {
  readonly claims: readonly Claim[];
  /** What was not caused or not required, each with its reason. */
  readonly notChecked: readonly string[];
}

/** Lets one server of the landed cluster fail in each of the chosen ways. The program takes no part in this. */
export async function rehearseFailures(run: Rehearsal): Promise<SurvivedFailures> {
  const { kube, options, runDir, image, log } = run;
  const { spec } = await kube.get<ServerPod>(`${PODS}/${firstPod(options.names)}`);
  const ownValues = merged(run.like?.values ?? {}, run.parts.values ?? {});
  const claims: Claim[] = [];
  const notChecked: string[] = [];
  const omitted = new Map<string, string[]>();
  let stopped: string | undefined;
  for (const name of FAILURES) {
    const reason = whyNotCaused(name, options, spec) ?? stopped;
    if (reason !== undefined) {
      omitted.getOrInsert(reason, []).push(name);
      continue;
    }
    const failure = FAILURE_KINDS[name];
    log(`failure ${name}: begins`);
    try {
      const cluster = { kube, options, image, shares: await sharesOf(run) };
      const observed = await observeFailure(cluster, failure, runDir);
      const requests = requestsClaim(failure, observed);
      const excuse = whyNoLimit(name, spec, ownValues);
      claims.push(
        keptWritesClaim(failure, observed),
        readsClaim(observed.load, { when: `when ${failure.event}` }),
        await checkCiphertexts(run, `after ${failure.event}`),
        identityTokenClaim(observed.load, `after ${failure.event}`),
        ...freedClaims(failure, observed),
      );
      if (excuse !== undefined)
        notChecked.push(`that ${requests.claim}, because ${excuse}: ${requests.seen}`);
      else claims.push(requests, ...(name === "sealed-follower" ? [routingClaim(failure, observed)] : []));
      if (name === "sealed-follower")
        claims.push(...ownCheckClaims(await readJournal(kube, SOURCE_NAMESPACE), observed));
      log(`failure ${name}: all servers are ready again`);
    } catch (error) {
      const seen = error instanceof Error ? error.message : String(error);
      claims.push({ claim: `the failure ${name} was caused, and the cluster recovered`, holds: false, seen });
      stopped = `the failure ${name} did not end as expected`;
    }
  }
  for (const [reason, names] of omitted)
    notChecked.push(`that clients survive ${names.join(", ")} (${reason})`);
  return { claims, notChecked };
}

/** The rehearsal unseals with its own copy of the shares, so the key holders' rounds are those of the migration. */
async function sharesOf({ kube, options: { seal }, outside }: Rehearsal): Promise<LandedCluster["shares"]> {
  const stored = await Promise.all(
    shareKeys(seal).map((unsealKey) => readUnsealKey(kube, SOURCE_NAMESPACE, { ...KEY_SECRET, unsealKey })),
  );
  return [...stored.map(({ unsealKey }) => unsealKey), ...outside.shares].slice(0, seal.threshold);
}
