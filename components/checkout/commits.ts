import type { HardenedValues, ValuesEdit } from "../openbao/config/hardenedValues.ts";
import { planSealEdits, sealEdit } from "./sealEdit.ts";
import { helmReleaseEdit, raftEdits } from "./helmReleaseEdit.ts";
import { PATCH_HEADER, patchEdit } from "./patchEdit.ts";
import { listPatch } from "./patchListing.ts";
import type { ValuesInGit } from "./clusterEdits.ts";
import type { LandPlan } from "./landPlan.ts";
import { requireText, type Texts } from "./texts.ts";
import { kustomizationOf, networkPolicyEdit, type PolicyFile } from "./networkPolicyEdit.ts";
import { releaseFilePaths, variablesIn } from "./renderedValues.ts";
import { replicaFloorEdit } from "./replicaFloorEdit.ts";
import { talosEdit } from "./talosEdit.ts";
import { variablesEdit } from "./variablesEdit.ts";
import { applicationEdit, valuesFileEdit } from "./overrideEdit.ts";
import { amount } from "../text/text.ts";

/** One commit that this program plans to make in the user's checkout. */
export interface PlannedCommit {
  readonly subject: string;
  /** Additional information for a reviewer. The pull request shows it after the subject. */
  readonly note?: string;
  /** The files that `change` reads. */
  readonly files: readonly string[];
  /**
   * Returns the new content of each file that this commit writes.
   * @throws LandRefusal if a file is missing or its structure is not supported.
   */
  readonly change: (texts: Texts) => Texts;
}

/**
 * Returns the commits to make, in order. The network rules for the Raft ports come first. The replica count
 * comes before the switch to Raft, so that no commit specifies Raft with one node while three are running,
 * which would lose the quorum. The exemption from the Kyverno replica minimum is removed last.
 */
export function plannedCommits(plan: LandPlan): PlannedCommit[] {
  if (plan.harden !== undefined) return [sealCommit(plan, plan.harden)];
  return [
    ...(plan.talos === undefined ? [] : [talosCommit(plan.talos)]),
    ...(plan.networkPolicy === undefined || plan.networkPolicy.objects.length === 0
      ? []
      : [networkPolicyCommit(plan.networkPolicy)]),
    ...(plan.variables === undefined ? [] : [replicaCountCommit(plan, plan.variables)]),
    raftValuesCommit(plan),
    ...(plan.replicaFloor === undefined ? [] : [replicaFloorCommit(plan, plan.replicaFloor)]),
  ];
}

function commitOfFile(
  file: string,
  subject: string,
  change: (text: string) => string,
  note?: string,
): PlannedCommit {
  return {
    subject,
    ...(note !== undefined && { note }),
    files: [file],
    change: (texts) => new Map([[file, change(requireText(texts, file))]]),
  };
}

function talosCommit({ file, nodeSubnets }: NonNullable<LandPlan["talos"]>): PlannedCommit {
  return commitOfFile(file, "feat(talos): allow traffic between nodes on OpenBao's Raft ports", (text) =>
    talosEdit(text, { file, nodeSubnets }),
  );
}

function networkPolicyCommit(policy: PolicyFile): PlannedCommit {
  const { file, objects } = policy;
  const kustomization = kustomizationOf(file);
  const names = objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`).join(" and ");
  return {
    subject: "feat(openbao): let its nodes reach each other on the Raft ports",
    note: `${names}; already applied in the cluster, so nothing changes there`,
    files: [file, kustomization],
    change: (texts) => {
      const edited = networkPolicyEdit(policy, texts.get(file), texts.get(kustomization));
      return new Map([
        [file, edited.text],
        ...(edited.kustomization === undefined ? [] : [[kustomization, edited.kustomization] as const]),
      ]);
    },
  };
}

function replicaCountCommit({ replicas, replicasVariable: variable }: LandPlan, file: string): PlannedCommit {
  return commitOfFile(file, `feat(openbao): ask for ${replicas} replicas`, (text) =>
    variablesEdit(text, { file, variable, value: String(replicas) }),
  );
}

function raftValuesCommit(plan: LandPlan): PlannedCommit {
  const { helmRelease: file, replicas, variables, substitutes, override } = plan;
  const subject = `feat(openbao): run on Raft with ${amount(replicas, "node")}`;
  const edit = plan.plainValues === true ? valuesFileEdit : applicationEdit;
  if (override !== undefined) return commitOfFile(file, subject, (text) => edit(text, file, override));
  return {
    subject,
    ...(plan.plainValues === true &&
      plan.patch !== undefined && {
        note: "every Helm upgrade of this cluster must pass this file after all other values",
      }),
    files: releaseFilePaths(plan),
    change: (texts) => {
      const options = {
        ...plan,
        ...plan.raft,
        file,
        replicasVariable:
          variables !== undefined && substitutes !== false ? plan.replicasVariable : undefined,
        variables: variablesIn(texts, plan),
      };
      if (plan.patch === undefined)
        return new Map([[file, helmReleaseEdit(requireText(texts, file), options)]]);
      return changePatch(texts, plan, plan.patch, (git, location) => raftEdits(git, options, location));
    },
  };
}

/** Returns the edited patch, and the kustomization that lists it if that entry comes from this program. */
function changePatch(
  texts: Texts,
  plan: LandPlan,
  file: string,
  edits: (git: ValuesInGit, location: string) => readonly ValuesEdit[],
): Texts {
  const base = { file: plan.helmRelease, text: requireText(texts, plan.helmRelease) };
  const release = { ...plan, variables: variablesIn(texts, plan) };
  // Only the user can pass a new values file to Helm, so that file must exist.
  if (plan.plainValues === true)
    return new Map([[file, patchEdit(base, { file, text: requireText(texts, file) }, release, edits)]]);
  const text = patchEdit(base, { file, text: texts.get(file) ?? "" }, release, edits);
  const [kustomization, listed] = listPatch(file, texts);
  const isOurEntry = listed !== texts.get(kustomization) || text.startsWith(PATCH_HEADER);
  return new Map([[file, text], ...(isOurEntry ? [[kustomization, listed] as const] : [])]);
}

function sealCommit(plan: LandPlan, wanted: HardenedValues): PlannedCommit {
  const { helmRelease: file, patch } = plan;
  return {
    subject:
      wanted.seal === undefined
        ? "feat(openbao): let key holders unseal the servers with their own key shares"
        : `feat(openbao): auto-unseal the servers with a ${wanted.seal.type} seal`,
    note: "removes the unseal hook and the old key from the pods; this commit restarts nothing",
    files: releaseFilePaths(plan),
    change: (texts) => {
      if (patch !== undefined)
        return changePatch(texts, plan, patch, (git, location) => planSealEdits(git, plan, wanted, location));
      const known = { ...plan, variables: variablesIn(texts, plan) };
      return new Map([[file, sealEdit(requireText(texts, file), file, known, wanted)]]);
    },
  };
}

function replicaFloorCommit(plan: LandPlan, file: string): PlannedCommit {
  const { namespace, release } = plan;
  return {
    subject: `feat(policies): end the exemption of ${release} from the replica minimum`,
    note: "the exemption was only needed for a single node",
    files: plan.variables === undefined ? [file] : [file, plan.variables],
    change: (texts) => {
      const options = { file, namespace, release, variables: variablesIn(texts, plan) };
      return new Map([[file, replicaFloorEdit(requireText(texts, file), options)]]);
    },
  };
}
