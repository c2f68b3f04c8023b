// The Helm values that this program sets during the pause in place of the chart's defaults: the server's config for file
// storage, and its image tag. An annotation beside those of the pause names them, because the user's values lack them.
import { helmValues, valueIn, VALUES, type HelmValues } from "../../chart/values.ts";
import { snippetOf, type RemedyPart } from "../../config/remedy.ts";
import type { ServerConfig } from "../../openbao/config/configBlocks.ts";
import { isSameConfig } from "../../openbao/config/sameConfig.ts";
import { containsCredential } from "../../openbao/config/targetValues.ts";
import { ownValues, type Release, type ReleaseName } from "../release.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { toYaml } from "../../text/toYaml.ts";
import type { SourceKind } from "../../sources/sourceKind.ts";
import { readSourceKind } from "../../run/state/releaseJournal.ts";

export const PINS_ANNOTATION = "openbao-raft-migration/pinned-values";

const PIN_NAMES = [VALUES.imageTag, VALUES.standaloneConfig] as const;

/** Helm values by their dotted paths. */
export type Pins = { readonly [Name in (typeof PIN_NAMES)[number]]?: ServerConfig | undefined };

/** The refusal to resume a release that has to get the pinned values from Git first. The release is paused again. */
export class ChartHasChanged extends Refused {}

/** Returns the values that this program has pinned in the release. */
export function pinsOf({ annotations, values }: Release): Pins {
  const listed = annotations[PINS_ANNOTATION]?.split(",") ?? [];
  const names = PIN_NAMES.filter((name) => listed.includes(name));
  return Object.fromEntries(names.map((name) => [name, valueIn(values, name)]));
}

/** Returns the annotation that records these pins, together with those that the release has. */
export function pinsRecord(release: Release, pins: Pins): Record<string, string> {
  return { [PINS_ANNOTATION]: Object.keys({ ...pinsOf(release), ...pins }).join(",") };
}

/** Returns which of the image tag and the server config these Helm values leave to the chart's defaults. */
export function leftToChart(values: unknown): string[] {
  return PIN_NAMES.filter((name) => !valueIn(values, name));
}

export function hasPins(pins: Pins): boolean {
  return Object.keys(pins).length > 0;
}

/** Returns the names of the values as the subject or object of a sentence. */
export function namePins(pins: Pins): string {
  return Object.keys(pins).join(" and ");
}

/** Returns the pins whose values are known. */
export function knownPins(pins: Pins): Pins {
  return Object.fromEntries(Object.entries(pins).filter(([, value]) => value !== undefined));
}

/** Returns the Helm values that this program has pinned in the release, which a return to the old values has to keep. */
export function pinnedValues(release: Release): HelmValues {
  return helmValues(knownPins(pinsOf(release)));
}

/** Returns the values for the user to copy, and a sentence for each one that cannot be shown. */
export function showPins(name: ReleaseName, pins: Pins, kind: SourceKind): RemedyPart[] {
  const { [VALUES.standaloneConfig]: config, ...others } = knownPins(pins);
  const isShown = config !== undefined && !containsCredential(config);
  const shown = { ...others, ...(isShown && { [VALUES.standaloneConfig]: withoutComments(config) }) };
  const text = toYaml(ownValues(name, helmValues(shown)));
  return [
    ...(hasPins(shown) ? [snippetOf(text)] : []),
    ...(VALUES.standaloneConfig in pins && !isShown
      ? [
          `Write the server's config from before the migration, with storage "${kind.type}", into ${VALUES.standaloneConfig}. If that was the chart's default, copy it from the values.yaml of the chart that you had then.`,
        ]
      : []),
    ...(VALUES.imageTag in pins && pins[VALUES.imageTag] === undefined
      ? [`${VALUES.imageTag} must be the version from before the migration, which is ${kind.neededVersion}.`]
      : []),
  ];
}

/**
 * Tells the user about pinned values that outlast the rollback, because nothing would bring their own values back.
 * @param place where the user keeps the Helm values
 */
export async function askToKeepPins(ctx: StepContext, pins: Pins, place: string): Promise<void> {
  if (!hasPins(pins)) return;
  const why = `the rollback has set ${namePins(pins)}, because the server may not start on its old store with the chart's defaults`;
  ctx.log(
    `${why}. Add this to ${place}:`,
    showPins(ctx.input, pins, await readSourceKind(ctx.kube, ctx.input)),
  );
}

/** Most lines of the chart's default config are examples in comments. */
function withoutComments(config: ServerConfig): ServerConfig {
  if (typeof config !== "string") return config;
  const short = `${config.replace(/^[ \t]*#.*\n/gm, "").trimEnd()}\n`;
  return isSameConfig(short, config) ? short : config;
}
