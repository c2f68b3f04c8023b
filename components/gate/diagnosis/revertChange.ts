// How this user reverts the change of the chart or its values that keeps the server from opening its store.
import { clean } from "../../cluster/text";
import { helm, own } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import { lacksFileStorage } from "../../openbao/lacksFileStorage";
import { helmReleaseOf } from "../../release/helmRelease";
import { tagOf } from "../imageTag";
import { valueOr } from "../read/observed";
import type { ServerRevision } from "../read/readRevisions";
import type { StatusFacts } from "../read/readStatusFacts";
import { nextStartOf } from "./nextStart";

/**
 * It restarts nothing: the next diagnosis decides that, once it has seen the revert.
 * @param facts undefined for the general form of the remedy, as the manual has it
 */
export function revertChange(facts: StatusFacts | undefined, config: MigrationConfig): RemedyPart[] {
  const next = facts && nextStartOf(facts);
  const target = facts && next?.opensStore === false ? lastWorking(facts, next.store) : undefined;
  const isUpdate = facts !== undefined && next?.opensStore === false && next.isUpdate;
  return [
    ...(config.delivery === "helm"
      ? rollBack(config, target)
      : [isUpdate ? pinVersions(facts, config, target) : revertInGit(config)]),
    ...(isUpdate
      ? ["Keep automatic updates, such as Renovate's, away from OpenBao until it is migrated."]
      : []),
    "Then check again. The status says whether the pod has to be replaced and unsealed:",
    own("status"),
  ];
}

/**
 * Returns the newest revision that can open the store. A revision with the image of the running server is preferred,
 * because going back to it does not upgrade that server.
 */
function lastWorking({ revisions, pods, servers }: StatusFacts, store: string): ServerRevision | undefined {
  const serving = valueOr(pods, []).find(({ name }) => {
    const answer = servers[name];
    return answer?.known === true && answer.value.seal.initialized && answer.value.seal.storageType === store;
  });
  const fitting = valueOr(revisions, []).filter(
    ({ image, storage = store }) => storage === store && (store !== "file" || hasFileStorage(image)),
  );
  return fitting.findLast(({ image }) => image === serving?.image) ?? fitting.at(-1);
}

function hasFileStorage(image: string): boolean {
  const version = tagOf(image);
  return version !== undefined && !lacksFileStorage(version);
}

function rollBack(config: MigrationConfig, target: ServerRevision | undefined): RemedyPart[] {
  const { name } = helmReleaseOf(config);
  if (target?.storage === undefined)
    return [
      "Find the last revision that worked:",
      helm(["history", name]),
      "This goes back by one revision. For an older one, add its number:",
      helm(["rollback", name]),
    ];
  return [
    `Go back to Helm revision ${target.number}, which has storage "${clean(target.storage)}" and the image ${clean(target.image)}. This undoes every later change of the release:`,
    helm(["rollback", name, String(target.number)]),
  ];
}

function pinVersions(
  facts: StatusFacts,
  config: MigrationConfig,
  target: ServerRevision | undefined,
): string {
  const { namespace, name } = helmReleaseOf(config);
  // Without the permission to list revisions, a pod from before the update still shows what it was started with.
  const oldPod = valueOr(facts.pods, []).find(({ image }) => hasFileStorage(image));
  const last = target ?? (oldPod && { image: oldPod.image, chart: oldPod.labels["helm.sh/chart"] });
  const chartVersion = /-(v?\d+\..*)$/.exec(last?.chart ?? "")?.[1];
  const tag = /:([^:/@]+(?:@.*)?)$/.exec(last?.image ?? "")?.[1];
  const pins =
    chartVersion === undefined || tag === undefined
      ? "OpenBao's chart and the value server.image.tag to the versions that ran last (2.6 at most)"
      : `OpenBao's chart to version ${clean(chartVersion)}, and the value server.image.tag to "${clean(tag)}"`;
  const isOnFiles = valueOr(facts.renderedStorage, undefined) === "file";
  const storage = isOnFiles ? "" : ' If your values have a server config, it needs storage "file" again.';
  return config.delivery === "flux"
    ? `In Git, for HelmRelease ${namespace}/${name}, pin ${pins}.${storage} Wait until Flux has applied that commit.`
    : `Where your tool keeps the chart and its values, pin ${pins}.${storage} Let the tool apply that change.`;
}

function revertInGit(config: MigrationConfig): string {
  const { namespace, name } = helmReleaseOf(config);
  return config.delivery === "flux"
    ? `Revert the change of HelmRelease ${namespace}/${name} in Git, and wait until Flux has applied the revert.`
    : "Revert the change where your tool keeps the chart and its values, and let the tool apply it.";
}
