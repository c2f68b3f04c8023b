// Decides which of the Helm values for the chart's Services the migration sets.
import type { MigrationConfig } from "../../config/configSchema.ts";
import {
  addedServiceValues,
  SERVICE_VALUES,
  servicesOf,
  type ServiceValue,
} from "../../release/values/serviceValues.ts";
import { isDataMigrated, migrationIn } from "./progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { servicesOfUnsealers } from "./unsealers.ts";

/**
 * Returns the values that stage replicas sets to false, including those that it has already set. A single
 * server gets none, because its clients have no other server to go to, and would only wait longer for it.
 */
export function plannedServiceValues(state: ClusterState, config: MigrationConfig): ServiceValue[] {
  const added = addedServiceValues(migrationIn(state));
  if (config.replicas === 1 || config.keepServices || hasHandedOverValues(state)) return added;
  const own = userServiceValues(state);
  const needed = servicesOfUnsealers(state, config);
  const publishing = valueOr(state.services, []).filter(({ publishesNotReady }) => publishesNotReady);
  const mayAdd = (value: ServiceValue): boolean => {
    const services = servicesOf(value, config.release);
    return (
      publishing.some(({ name }) => services.includes(name)) &&
      !own.includes(value) &&
      !needed.some((name) => services.includes(name))
    );
  };
  return SERVICE_VALUES.filter((value) => added.includes(value) || mayAdd(value));
}

/** Returns the Service values that the user has set, in any place that the gate can read. */
export function userServiceValues(state: ClusterState): ServiceValue[] {
  const added = addedServiceValues(migrationIn(state));
  const set = [
    valueOr(state.release, undefined),
    valueOr(state.application, undefined),
    valueOr(state.checkout, undefined),
  ].flatMap((view) => view?.serviceValues ?? []);
  return SERVICE_VALUES.filter((value) => set.includes(value) && !added.includes(value));
}

/** Returns true once stage land has given the values to the user. A value that came later would be missing there. */
function hasHandedOverValues(state: ClusterState): boolean {
  const isResumed = isDataMigrated(state) && valueOr(state.release, undefined)?.pausedByUs !== true;
  return isResumed || migrationIn(state).step("land-git").hasStarted;
}
