import { fail, notApplicable, pass, judgeExisting, shortList, type Check, type Judgement } from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { waive } from "../../waivers.ts";
import { applyValues, restartServer } from "../shared/remedyParts.ts";
import { wholeSecurityContext } from "../shared/valuesRemedy.ts";
import { fittingNodes } from "../../../cluster/nodeFit.ts";
import { seLinuxLevelOf } from "../../../cluster/readWorkload.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { pod0 } from "../../derived/progress.ts";
import { isBeforeCutover } from "../../derived/runBegins.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { VALUES } from "../../../chart/values.ts";

/**
 * Matches operating systems on which SELinux may be enforcing. OpenShift's are excluded, because it gives all pods of
 * a namespace the same SELinux level. Fedora CoreOS is not, because other distributions run on it, too.
 */
const SELINUX: readonly RegExp[] = [
  /(?:Red Hat|CentOS)(?!.*CoreOS)|Fedora|Rocky|AlmaLinux|Oracle Linux|Euler|Amazon Linux/i,
  // SUSE's transactional systems have long used SELinux, and the others do from version 16 on.
  /(?:SUSE|\bSLE?\b).*Micro|Tumbleweed|Slowroll|(?:Leap|SUSE Linux Enterprise Server|SLES) (?:1[6-9]|[23]\d)\b/i,
];

/** Bottlerocket always enforces SELinux. EKS Auto Mode runs it, too. */
const ALWAYS_ENFORCING: readonly RegExp[] = [/Bottlerocket/i];

/** The container runtime gives each pod two random categories, so no other pod gets a level with three. */
const LEVEL = "s0:c123,c456,c789";

const SHARED = {
  hazard: {
    ids: ["F22", "F36"],
    loss: "a Job that mounts the server's volume gets a different SELinux level. The container runtime then relabels the volume, and the running server can no longer open its files",
  },
  waivable: true,
};

/** Checks that SELinux will not lock the running server out of a volume that a Job also mounts. */
export const seLinuxChecks: readonly Check[] = [
  // See Kubernetes, Configure a Security Context: relabelling of volumes.
  {
    ...SHARED,
    id: "selinux-level",
    stage: "backup",
    severity: "warn",
    examines: "seLinuxOptions.level of the server's pod and its template, if its nodes may enforce SELinux",
    judge: (state, config) => judgeLevel(state, config, SELINUX),
    remedy: (config, now, state) => [
      ...shareLevel(config, state),
      "If SELinux is disabled or permissive on the nodes, waive this check instead:",
      waive("selinux-level", "SELinux is not enforcing", config, now),
    ],
  },
  // See bottlerocket-os/bottlerocket#2417.
  {
    ...SHARED,
    id: "selinux-enforced",
    stage: "every",
    severity: "block",
    examines: "seLinuxOptions.level of the server's pod and its template, if its nodes run Bottlerocket",
    judge: (state, config) =>
      isBeforeCutover(state)
        ? judgeLevel(state, config, ALWAYS_ENFORCING)
        : notApplicable("the cutover has begun"),
    remedy: (config, now, state) => [
      ...shareLevel(config, state),
      "If the server's volumes are of a kind that is never relabelled, such as NFS, waive this check instead:",
      waive("selinux-enforced", "The volumes are not relabelled", config, now),
    ],
  },
];

/** The Jobs get the level of the template, which the running pod has only if it was created from that template. */
function judgeLevel(
  state: ClusterState,
  { replicas }: MigrationConfig,
  systems: readonly RegExp[],
): Judgement {
  const expected = "one seLinuxOptions.level for the server and the Jobs on its volumes";
  return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) => {
    if (valueOr(state.namespace, undefined)?.assignsSeLinuxLevel === true)
      return notApplicable("OpenShift gives all pods of the namespace the same level");
    const pod = pod0(state);
    const enforcing = valueOr(state.nodes, []).filter(({ osImage }) =>
      systems.some((one) => one.test(osImage)),
    );
    const own = enforcing.filter(({ name }) => name === pod?.node);
    // Jobs also mount the volumes of the followers.
    const used = [...own, ...(replicas > 1 || pod === undefined ? fittingNodes(set, enforcing) : [])];
    if (used.length === 0) return notApplicable("no node of the servers runs such a system");
    const where = `nodes run ${shortList([...new Set(used.map(({ osImage }) => osImage))])}`;
    const level = seLinuxLevelOf(set.securityContext);
    if (level === undefined) return fail(`the pods have no seLinuxOptions.level, and ${where}`, expected);
    return own.length > 0 && pod?.seLinuxLevel !== level
      ? fail(
          `the running pod lacks the seLinuxOptions.level ${level} of its template, and ${where}`,
          expected,
        )
      : pass(`level ${level}`, expected);
  });
}

function shareLevel(config: MigrationConfig, state: ClusterState | undefined): RemedyPart[] {
  const present = state && valueOr(state.statefulSet, undefined)?.securityContext;
  if (present !== undefined && seLinuxLevelOf(present) !== undefined)
    return ["Keep the level in the Helm values.", ...restartServer(config, state)];
  const part = present?.container["seLinuxOptions"] === undefined ? "pod" : "container";
  return [
    part === "pod"
      ? `Set ${VALUES.seLinuxLevel}, for example to ${LEVEL}.`
      : `Add a level to the seLinuxOptions of the server's container, for example ${LEVEL}.`,
    ...wholeSecurityContext(config, state, { seLinuxOptions: { level: LEVEL } }, part),
    applyValues(config),
    ...restartServer(config, state),
  ];
}
