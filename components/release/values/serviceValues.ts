// The Helm values that make the chart's Services route only to ready pods. The migration only ever adds such a
// value where the user has set none, so the journal's list of the added values is all that a rollback needs
// (docs/adr/0019-services-route-to-ready-pods.md).
import type { StepContext } from "../../run/step.ts";
import { mergedChanges } from "./mergeValues.ts";
import { OWNED_VALUES, replicaValues } from "../../chart/modes.ts";
import { activeService, standbyService, uiService } from "../../chart/objects.ts";
import { helmValues, pathOf, valueIn, VALUES } from "../../chart/values.ts";
import { readState } from "../../run/state/readState.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

export const SERVICE_VALUES = [VALUES.servicePublishesNotReady, VALUES.uiPublishesNotReady] as const;

export type ServiceValue = (typeof SERVICE_VALUES)[number];

/** Returns the names of the Services that a value governs. Not all of them have to exist. */
export function servicesOf(value: ServiceValue, release: string): string[] {
  return value === VALUES.uiPublishesNotReady
    ? [uiService(release)]
    : [release, activeService(release), standbyService(release)];
}

/** Returns the Service values that these Helm values set, whether to true or to false. */
export function serviceValuesIn(values: unknown): ServiceValue[] {
  return SERVICE_VALUES.filter((name) => valueIn(values, name) !== undefined);
}

/** Returns nested Helm values that set each of `names` to `to`. The value null removes them. */
export function serviceLayer(names: readonly string[], to: boolean | null = false): Record<string, unknown> {
  return helmValues(Object.fromEntries(names.map((name) => [name, to])));
}

/** Returns the Helm values of stage replicas. */
export function replicasLayer(replicas: number, names: readonly ServiceValue[]): Record<string, unknown> {
  return mergedChanges(replicaValues(replicas), serviceLayer(names));
}

/** Returns the Service values that this migration has added, or has begun to add. */
export function addedServiceValues(migration: StepRecords): ServiceValue[] {
  const added = migration.step("service-values").all.flatMap(({ observed }) => observed.added ?? []);
  return SERVICE_VALUES.filter((name) => added.includes(name));
}

/** Returns the paths of all Helm values that this migration sets. */
export async function ownedValues({ journal }: StepContext): Promise<(readonly string[])[]> {
  return [...OWNED_VALUES, ...addedServiceValues(await readState({ journal })).map(pathOf)];
}
