import { fail, notApplicable, pass, judgeExisting, shortList, type Check } from "../check";
import { valueOr } from "../../read/observed";
import { waive } from "../../waivers";
import { applyValues, restartServer } from "../remedyParts";
import { wholeSecurityContext } from "../../valuesRemedy";
import { textAt } from "../../../cluster/fields";

/**
 * Matches operating systems on which SELinux may be enforcing. OpenShift's are excluded, because it gives all pods of
 * a namespace the same SELinux level. Fedora CoreOS is not, because other distributions run on it, too.
 */
const SELINUX: readonly RegExp[] = [
  /(?:Red Hat|CentOS)(?!.*CoreOS)|Fedora|Rocky|AlmaLinux|Oracle Linux|Euler|Amazon Linux|Bottlerocket/i,
  // SUSE's transactional systems have long used SELinux, and the others do from version 16 on.
  /(?:SUSE|\bSLE?\b).*Micro|Tumbleweed|Slowroll|(?:Leap|SUSE Linux Enterprise Server|SLES) (?:1[6-9]|[23]\d)\b/i,
];

const LEVEL = "s0:c123,c456";

/** Checks that SELinux will not lock the running server out of a volume that a Job also mounts. */
export const seLinuxChecks: readonly Check[] = [
  // See Kubernetes, Configure a Security Context: relabelling of volumes.
  {
    id: "selinux-level",
    stage: "backup",
    hazard: {
      ids: ["F22", "F36"],
      loss: "a Job that mounts the server's volume gets a different SELinux level. The container runtime then relabels the volume, and the running server can no longer open its files",
    },
    severity: "warn",
    waivable: true,
    observe: "the nodes' operating systems, and seLinuxOptions.level in the StatefulSet's template",
    judge: ({ nodes, statefulSet, namespace }) => {
      const expected = "one seLinuxOptions.level for the server and the Jobs on its volumes";
      return judgeExisting(statefulSet, "the StatefulSet", expected, ({ securityContext }) => {
        const seLinuxLevel = textAt(securityContext.pod, "seLinuxOptions", "level");
        if (seLinuxLevel !== undefined) return pass(`level ${seLinuxLevel}`, expected);
        if (valueOr(namespace, undefined)?.assignsSeLinuxLevel === true)
          return notApplicable("OpenShift gives all pods of the namespace the same level");
        const systems = new Set(valueOr(nodes, []).map(({ osImage }) => osImage));
        const enforcing = [...systems].filter((one) => SELINUX.some((pattern) => pattern.test(one)));
        if (enforcing.length === 0) return notApplicable("no node is known to enforce SELinux");
        return fail(`the pods have no seLinuxOptions.level, and nodes run ${shortList(enforcing)}`, expected);
      });
    },
    remedy: (config, now, state) => [
      `Set server.statefulSet.securityContext.pod.seLinuxOptions.level, for example to ${LEVEL}.`,
      ...wholeSecurityContext(config, state, { seLinuxOptions: { level: LEVEL } }),
      applyValues(config),
      ...restartServer(config, state),
      "If SELinux is disabled or permissive on the nodes, waive this check instead:",
      waive("selinux-level", "SELinux is not enforcing", config, now),
    ],
  },
];
