// A server that runs, and has found no initialised store.
import type { PodView } from "../../cluster/readWorkload";
import { clean } from "../../cluster/text";
import { kubectl } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import type { SealStatus } from "../../openbao/openBaoStatus";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import { evidenceOf, troubleOf } from "./evidence";
import type { Finding } from "./finding";
import { nextStartOf } from "./nextStart";
import { showLog } from "./remedies";
import { isOutdated, mayReplace, replace } from "./replacePod";
import { revertChange } from "./revertChange";

export function emptyServer(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: PodView,
  seal: SealStatus,
): Finding {
  const storage = clean(seal.storageType);
  const next = nextStartOf(facts);
  const finding = (remedy: readonly RemedyPart[], evidence: readonly string[]): Finding => ({
    state: "empty",
    cause:
      next.opensStore === false && next.isUpdate
        ? `${pod.name} has started empty, because ${next.why}`
        : `${pod.name} has started empty, on storage "${storage}" that is not initialised`,
    warning: "The data is intact. DO NOT INITIALISE THE SERVER, and stop any Job or operator that would.",
    evidence,
    remedy,
  });
  if (storage === "raft" && valueOr(facts.pods, []).length > 1 && next.opensStore !== false)
    return finding(
      [
        "A Raft node without data joins the other nodes by itself. Its log says why it has not:",
        showLog(pod.name, "current"),
      ],
      evidenceOf(troubleOf(facts, pod.name)),
    );
  const whyEmpty =
    "A server starts empty when the type, path or volume of its storage has changed. It deletes nothing, so the data is still where it was.";
  const rendered = valueOr(facts.renderedStorage, undefined);
  const isReverted = isOutdated(facts, pod) || rendered !== seal.storageType;
  if (isReverted && mayReplace(facts, pod)) return finding(replace(pod), [whyEmpty]);
  const afterRevert = mayReplace(facts, pod)
    ? ["If you have reverted the change already, replace the pod:", kubectl(["delete", "pod", pod.name])]
    : [];
  return finding([...revertChange(facts, config), ...afterRevert], [whyEmpty]);
}
