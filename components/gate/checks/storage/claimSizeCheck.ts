import { bytesOf } from "../../../cluster/fields.ts";
import type { ClaimTemplateView } from "../../../cluster/readWorkload.ts";
import { docsPath, kubectl } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { Remedy, RemedyPart } from "../../../config/remedy.ts";
import { hasLanded } from "../../derived/progress.ts";
import { beginsCutover, isBeforeCutover } from "../../derived/runBegins.ts";
import { waive } from "../../waivers.ts";
import { valueOr } from "../../read/observed.ts";
import type { ClaimView } from "../../read/storage/readStorage.ts";
import { serverValues } from "../shared/valuesRemedy.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import { fail, notApplicable, type Check } from "../check.ts";
import { applyValues } from "../shared/remedyParts.ts";
import { storageValue } from "../../../chart/values.ts";

/** Several provisioners round a small request up to this capacity, and do the same for the followers. */
const ROUNDED_UP_BYTES = 10 * 1024 ** 3;
const MANUAL = docsPath("troubleshooting.md#the-first-claim-is-larger-than-the-template");

interface GrownClaim {
  readonly template: ClaimTemplateView;
  readonly size: string;
}

export const claimSizeCheck: Check = {
  id: "follower-claim-size",
  stage: "every",
  hazard: {
    ids: ["F115"],
    loss: "the followers' volumes fill up before the first server's does, although each server needs the same room",
  },
  severity: "block",
  waivable: true,
  followersOnly: true,
  examines:
    "the request and the capacity of the first server's claims, compared with the StatefulSet's claim templates. Only a larger request blocks, and only before the cutover",
  judge: withFollowersDue((state, config) => {
    const grown = (valueOr(state.statefulSet, undefined)?.claimTemplates ?? []).flatMap((template) => {
      const first = valueOr(state.claims, []).find(
        (one) => one.template === template.name && one.ordinal === 0,
      );
      if (first === undefined || bytes(sizeOf(first)) <= bytes(template.size)) return [];
      return [{ template, size: sizeOf(first), isRequested: bytes(first.size) > bytes(template.size) }];
    });
    if (grown.length === 0) return notApplicable("no claim is known to be larger than its template");
    const found = grown.map(
      ({ template, size }) =>
        `claim ${template.name}-${config.release}-0 has ${size}, but each follower would request ${template.size}`,
    );
    // A larger capacity alone may be the provisioner's doing, which the followers then get, too.
    const isDue = grown.some(({ isRequested }) => isRequested) && beginsCutover(state, config);
    const remedy =
      isBeforeCutover(state) || hasLanded(state)
        ? [
            ...enlargeTemplates(grown, config),
            "If the smaller size is enough, or your provisioner rounds it up, waive this check instead:",
            waive("follower-claim-size", "The smaller claims are large enough", config, state.takenAt),
          ]
        : enlargeFollowers(grown, config);
    const expected = "claim templates that are as large as the first server's claims";
    return { ...fail(found.join("; "), expected, remedy), isOnlyWarning: !isDue };
  }),
  remedy: `Give the claim templates the size of the first server's claims (${MANUAL}). The finding has the commands.`,
};

function bytes(quantity: string): number {
  return bytesOf(quantity) ?? 0;
}

/** Returns the claim's request, or its capacity if rounding does not explain the difference. */
function sizeOf({ size, capacity = size }: ClaimView): string {
  return bytes(capacity) > Math.max(ROUNDED_UP_BYTES, 1.25 * bytes(size)) ? capacity : size;
}

export function enlargeTemplates(grown: readonly GrownClaim[], config: MigrationConfig): RemedyPart[] {
  return [
    "Kubernetes cannot change a claim template, so delete the StatefulSet without its pod. The server keeps running:",
    kubectl(["delete", "statefulset", config.release, "--cascade=orphan"]),
    "Then set these Helm values at once, because nothing replaces the pod until they are applied:",
    ...serverValues(
      config,
      Object.fromEntries(
        grown.map(({ template, size }) => [storageValue(template.name), `{ size: ${JSON.stringify(size)} }`]),
      ),
    ),
    applyValues(config),
    `If your tool restores deleted objects by itself, read ${MANUAL} first.`,
  ];
}

function enlargeFollowers(grown: readonly GrownClaim[], { release, replicas }: MigrationConfig): Remedy {
  return [
    `Leave the StatefulSet as it is until stage land has passed (${MANUAL}). Enlarge the followers' claims once stage replicas has created them. Their StorageClass must have allowVolumeExpansion:`,
    ...grown.map(({ template, size }) => {
      const claims = Array.from({ length: replicas - 1 }, (_, at) => `${template.name}-${release}-${at + 1}`);
      return kubectl([
        "patch",
        "pvc",
        ...claims,
        "-p",
        JSON.stringify({ spec: { resources: { requests: { storage: size } } } }),
      ]);
    }),
  ];
}
