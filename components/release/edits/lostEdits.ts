// Decides which edits stop a run, and tells the user how to keep them or give them up.
import { createHash } from "node:crypto";
import { listAt, numberAt, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath, statefulSetsPath } from "../../cluster/paths.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { clean } from "../../text/text.ts";
import { kubectl, setConfig } from "../../config/commands.ts";
import { snippetOf, type RemedyPart } from "../../config/remedy.ts";
import { tagOf, versionIn } from "../../openbao/imageTag.ts";
import type { Obstacle } from "../../run/step.ts";
import { deliveryOf } from "../deliveryOf.ts";
import { ownValues, wantsRaft, type Release, type ReleaseName } from "../release.ts";
import { mergedChanges } from "../values/mergeValues.ts";
import { describeEdit } from "./describeEdit.ts";
import { CONFIG_FIELD, placeOf, type Comparison, type Edit } from "./edit.ts";
import { howToUndo } from "./undoEdit.ts";
import { isBeyondValues, isServerImage, keepingValues } from "./keepingValues.ts";
import { CONFIG_KEY, configMapName } from "../../chart/objects.ts";
import { helmValues, VALUES } from "../../chart/values.ts";
import { toYaml } from "../../text/toYaml.ts";

/** The release whose objects are compared. */
export interface EditedRelease {
  readonly name: ReleaseName & { readonly discardEdits?: readonly string[] | undefined };
  readonly release: Release;
  /** The version that the first server reports. */
  readonly version: string | undefined;
  readonly replicas?: number | undefined;
}

const IMMUTABLE = /^spec\.(?:volumeClaimTemplates|podManagementPolicy|serviceName)/;
/** How many characters of a finding are about single edits. The remedy lists the edits that do not fit. */
const MAX_FINDING = 560;

/** What a comparison has covered, and the edits that stop the run. */
export interface EditReview extends Omit<Comparison, "edits"> {
  readonly lost: Obstacle | undefined;
}

/** Describes the edits that the next apply would undo without the user's consent. Changes nothing. */
export async function findLostEdits(kube: KubeReader, of: EditedRelease): Promise<EditReview> {
  const { name, release, version } = of;
  const [{ edits, ...coverage }, set, pod] = await Promise.all([
    deliveryOf(name).undoneEdits(kube, name, release),
    kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${name.release}`),
    kube.find<KubeObject>(`${podsPath(name.namespace)}/${name.release}-0`),
  ]);
  const ofPod = edits.some((edit) => isServerImage(edit, name.release)) ? [] : newerPod(set, pod, version);
  const replicas = numberAt(set, "spec", "replicas");
  return { ...coverage, lost: judgeEdits([...ofPod, ...edits], { ...of, replicas }, false) };
}

/** Finds a newer image that only the pod has. The migration replaces that pod with one from the template. */
function newerPod(set: KubeObject | undefined, pod: KubeObject | undefined, version = ""): Edit[] {
  const imageOf = (containers: readonly unknown[]): string =>
    textAt(serverContainer(containers), "image") ?? "";
  const wanted = imageOf(listAt(set, "spec", "template", "spec", "containers"));
  const live = imageOf(listAt(pod, "spec", "containers"));
  const next = tagOf(wanted);
  if (
    next === undefined ||
    next === tagOf(live) ||
    next.localeCompare(versionIn(version) ?? "", "en", { numeric: true }) >= 0
  )
    return [];
  const field = "spec.containers[openbao].image";
  const path = ["spec", "containers", { item: serverContainer(listAt(pod, "spec", "containers")) }, "image"];
  return [{ object: { ...pod, kind: "Pod" }, field, path, how: "different", wanted, live }];
}

/**
 * Returns the finding and its remedy, or undefined if the user has given up all of these edits.
 * @param isApplied true if an apply has already undone them
 */
export function judgeEdits(
  all: readonly Edit[],
  of: EditedRelease,
  isApplied: boolean,
): Obstacle | undefined {
  const given = of.name.discardEdits ?? [];
  const edits = all.filter((edit) => whyItMustStay(edit, of) !== undefined || !isGivenUp(edit, of.name));
  if (edits.length === 0) return undefined;
  const texts = edits.map((edit) => describeEdit(edit, isApplied));
  const more = texts.filter((_, n) => texts.slice(0, n + 1).join("; ").length > MAX_FINDING);
  const found = [
    ...texts.slice(0, texts.length - more.length),
    ...(more.length > 0 ? [`${more.length} more`] : []),
  ];
  const reasons = new Set(edits.flatMap((edit) => whyItMustStay(edit, of) ?? []));
  const ids = edits.filter((edit) => whyItMustStay(edit, of) === undefined).map(idOf);
  // An upgrade that is meant to keep a rejected edit would fail on it, too.
  const keepable = edits.filter(({ rejection, field }) => rejection === undefined || IMMUTABLE.test(field));
  const consent: RemedyPart[] = [
    `To give up ${reasons.size > 0 ? "the other" : "these"} edits instead:`,
    setConfig(Object.fromEntries(ids.map((id, n) => [`discardEdits[${given.length + n}]`, id]))),
  ];
  return {
    why: found.join("; "),
    remedy: [
      ...more.map((text) => `Also ${text}.`),
      ...(keepable.length > 0 ? howToKeep(keepable, of) : []),
      ...reasons,
      ...howToUndo(edits.filter((edit) => !keepable.includes(edit))),
      ...(ids.length > 0 ? consent : []),
    ],
  };
}

export function isGivenUp(edit: Edit, { discardEdits = [] }: EditedRelease["name"]): boolean {
  return discardEdits.includes(idOf(edit));
}

/** The id covers the edited value. The object's uid keeps a reader of the config from guessing that value. */
function idOf(edit: Edit): string {
  const text = JSON.stringify([edit.object.metadata?.uid, placeOf(edit), edit.live]);
  return `edit-${createHash("sha256").update(text).digest("hex").slice(0, 8)}`;
}

function whyItMustStay(edit: Edit, { name, version }: EditedRelease): string | undefined {
  if (IMMUTABLE.test(edit.field))
    return "The edit of an immutable field cannot be given up, because Kubernetes would reject the upgrade.";
  if (edit.rejection !== undefined)
    return `The edit cannot be given up, because Kubernetes would reject the upgrade: ${edit.rejection.words}.`;
  if (!isServerImage(edit, name.release)) return undefined;
  const [running = "the running version", next = "an unknown version"] = [
    versionIn(version ?? ""),
    tagOf(String(edit.wanted)),
  ];
  return running === next
    ? undefined
    : `OpenBao would change from ${running} to ${next}, so the image cannot be given up.`;
}

function howToKeep(
  edits: readonly Edit[],
  { name, release, version, replicas }: EditedRelease,
): RemedyPart[] {
  const delivery = deliveryOf(name);
  const valuesOf = (edit: Edit): Record<string, unknown> | undefined => {
    // An image that no server has started yet may be unable to open the store.
    const tag = isServerImage(edit, name.release) ? tagOf(String(edit.live)) : undefined;
    const running = versionIn(version ?? "");
    const isUntried = tag !== undefined && running?.startsWith(tag) === false;
    if (isUntried) return helmValues({ [VALUES.imageTag]: running });
    return isBeyondValues(edit, name.release) ? undefined : keepingValues(edit, name.release);
  };
  const known = edits.map(valuesOf).filter((one) => one !== undefined);
  const values = ownValues(
    name,
    known.reduce((all, one) => mergedChanges(all, one), {}),
  );
  const unknown = edits.filter((edit) => valuesOf(edit) === undefined && edit.field !== CONFIG_FIELD);
  const beyond = unknown.filter((edit) => isBeyondValues(edit, name.release));
  const others = unknown.filter((edit) => !beyond.includes(edit));
  const parts: RemedyPart[] = [];
  if (known.length > 0) {
    // Helm reads YAML 1.1, in which more words than in YAML 1.2 need quotes.
    const { snippet } = snippetOf(toYaml(values));
    const where =
      delivery.readsValues || name.helmRelease?.dependency !== undefined
        ? ""
        : ", below the name of OpenBao's chart if it is a dependency of yours";
    parts.push(`Add these Helm values${where}, so that the server stays as it is:`, {
      snippet: snippet.map((line) => clean(line, 1000)),
    });
  }
  if (known.some((one) => "global" in one))
    parts.push(
      `The chart takes the scheme of its probes from ${VALUES.tlsDisable}. That value also changes BAO_ADDR, BAO_API_ADDR and the names of the ports from http to https, so update whatever refers to a port by its name.`,
    );
  if (edits.some(({ field }) => field === CONFIG_FIELD))
    parts.push(
      `Write the server's config into the Helm value ${wantsRaft(release) ? VALUES.raftConfig : VALUES.standaloneConfig}. Leave out a first line with disable_mlock, which old charts add themselves. This prints the config:`,
      kubectl([
        "get",
        "configmap",
        configMapName(name.release),
        "-o",
        `jsonpath={.data.${CONFIG_KEY.replaceAll(".", "\\.")}}`,
      ]),
    );
  if (others.length > 0)
    parts.push(
      `Look up the Helm values that keep ${others.length < edits.length ? clean(others.map(placeOf).join(", "), 600) : "these edits"} in the chart's values.yaml. Any upgrade without them undoes the edits.`,
    );
  if (parts.length > 0)
    parts.push(...(delivery.howToAddValues?.(name, release, values, replicas) ?? [delivery.applyValues]));
  if (beyond.length > 0)
    parts.push(
      `No Helm value keeps ${clean(beyond.map(placeOf).join(", "), 600)}. The chart has none for it, or a post-renderer overrides the one that you have set. Unless a post-renderer makes such an edit, you have to repeat it after each upgrade.`,
    );
  return parts;
}
