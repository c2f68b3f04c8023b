import { execFile } from "node:child_process";
import { posix } from "node:path";
import { isDeepStrictEqual, promisify } from "node:util";
import { parse } from "yaml";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { amount } from "../../components/text/text.ts";
import type { Claim } from "./claim.ts";
import { BASE_FOLDER, LOCAL_FOLDERS, OVERLAY_FILES } from "../source/platformFiles.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { SourceNames } from "../objects/names.ts";
import { ALERTS_CONFIG } from "../standins/prometheusOperator/alerts.ts";
import { isolatedGitEnv } from "../tools/isolatedGit.ts";

/** The Git branch to which the migration commits the new Helm values and policies (in stage land). */
export const LANDED_BRANCH = "openbao-raft";
export const RAFT_POLICY = `/apis/networking.k8s.io/v1/namespaces/${SOURCE_NAMESPACE}/networkpolicies/openbao-raft`;

const RULES = `/apis/monitoring.coreos.com/v1/namespaces/${SOURCE_NAMESPACE}/prometheusrules`;

type Policy = KubeObject & { spec?: object };

/**
 * Checks the NetworkPolicy and the minimum-replicas policy that the migration committed to Git in stage land.
 * The files are read independently of the program.
 */
export async function landedClaims(kube: KubeClient, checkout: string, replicas: number): Promise<Claim[]> {
  const live = await kube.find<Policy>(RAFT_POLICY);
  const read = (file: string) => readFromBranch(checkout, file);
  return judgeLandedPolicies(
    live,
    await read(OVERLAY_FILES.networkPolicy),
    await read(posix.join(posix.dirname(OVERLAY_FILES.networkPolicy), "kustomization.yaml")),
    await read(OVERLAY_FILES.replicaFloor),
    replicas,
  );
}

/**
 * Checks the NetworkPolicy and the minimum-replicas policy that the migration committed, given the live
 * NetworkPolicy and the text of the three files on the Git branch.
 */
export function judgeLandedPolicies(
  live: Policy | undefined,
  policy: string,
  kustomization: string,
  floor: string,
  replicas = 3,
): Claim[] {
  const landed = parse(policy) as Policy | null;
  const { resources = [] } = (parse(kustomization) ?? {}) as { resources?: readonly string[] };
  const same = live !== undefined && isDeepStrictEqual(landed?.spec, live.spec);
  const listed = resources.includes(posix.basename(OVERLAY_FILES.networkPolicy));
  const exempt = exemptNamespaces(floor);
  // A single node has fewer replicas than the policy requires, so OpenBao must stay exempt.
  const isExempt = replicas === 1;
  return [
    {
      claim: "the NetworkPolicy in Git equals the live one, and its kustomization.yaml lists it",
      holds: same && listed,
      seen: `${same ? "same" : "other"} spec, ${listed ? "listed" : "not listed"}`,
    },
    {
      claim: `in Git, OpenBao is ${isExempt ? "still" : "no longer"} exempt from the policy that requires a minimum number of replicas, and the other namespaces still are`,
      holds:
        exempt.includes("openbao") === isExempt &&
        ["velero", "flux-system", "observability"].every((one) => exempt.includes(one)),
      seen: exempt.join(", "),
    },
  ];
}

type Floor = { spec: { rules: { exclude: { any: { resources: { namespaces?: string[] } }[] } }[] } };

function exemptNamespaces(floor: string): string[] {
  const rules = (parse(floor) as Floor | null)?.spec.rules ?? [];
  return rules.flatMap(({ exclude }) => exclude.any.flatMap(({ resources }) => resources.namespaces ?? []));
}

/**
 * Reads a file from the Git branch to which the migration committed its changes. Returns an empty string if
 * the file does not exist.
 */
async function readFromBranch(checkout: string, file: string): Promise<string> {
  return git(checkout, "show", `${LANDED_BRANCH}:${file}`).catch(() => "");
}

async function git(checkout: string, ...args: string[]): Promise<string> {
  const options = { env: isolatedGitEnv(), timeout: 30_000 };
  return (await promisify(execFile)("git", ["-C", checkout, ...args], options)).stdout;
}

/** Checks that no commit of the migration, on any branch, changes a file that the cluster local reads. */
export async function otherClusterClaim(checkout: string): Promise<Claim> {
  const listed = await git(
    checkout,
    "log",
    "--branches",
    "--not",
    "main",
    "--format=",
    "--name-only",
    "--no-renames",
  );
  const changed = [...new Set(listed.split("\n").filter((file) => file !== ""))];
  const shared = changed.filter((file) =>
    [BASE_FOLDER, ...LOCAL_FOLDERS].some((folder) => file.startsWith(`${folder}/`)),
  );
  return {
    claim: "in Git, no file that the other cluster reads has changed",
    holds: changed.length > 0 && shared.length === 0,
    seen: `${amount(changed.length, "file")} changed; the cluster local reads ${shared.join(", ") || "none of them"}`,
  };
}

/** Checks that the migration installed the Prometheus alerts with the configured label. */
export async function alertClaim(kube: KubeClient, { statefulSet }: SourceNames): Promise<Claim> {
  type Rule = KubeObject & { spec?: { groups?: { rules?: { alert?: string }[] }[] } };
  const rule = await kube.find<Rule>(`${RULES}/${statefulSet}-raft`);
  const alerts = (rule?.spec?.groups ?? []).flatMap(({ rules = [] }) => rules.map(({ alert }) => alert));
  const labelled = rule?.metadata?.labels?.["release"] === ALERTS_CONFIG.labels.release;
  return {
    claim: "the Prometheus alerts for the Raft cluster are installed",
    holds: alerts.length > 0 && labelled,
    seen: alerts.length > 0 ? `${alerts.length} rules${labelled ? "" : ", without the label"}` : "none",
  };
}
