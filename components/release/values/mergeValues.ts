import { isMap } from "../../cluster/fields.ts";
import { record } from "../../openbao/openBaoStatus.ts";

/** Deep-merges `over` into `base`. A null value removes the key, as in Helm values and in a merge patch. */
export function merged(
  base: Record<string, unknown>,
  over: Record<string, unknown>,
): Record<string, unknown> {
  const result = { ...base };
  for (const [key, value] of Object.entries(over)) {
    if (value === null) delete result[key];
    else if (isMap(value)) result[key] = merged(record(result[key]), value);
    else result[key] = value;
  }
  return result;
}

/** Combines two patches that have not been applied yet. Unlike `merged`, it keeps null values. */
export function mergedChanges(
  base: Record<string, unknown>,
  over: Record<string, unknown>,
): Record<string, unknown> {
  const result = { ...base };
  for (const [key, value] of Object.entries(over)) {
    result[key] = isMap(value) ? mergedChanges(record(result[key]), value) : value;
  }
  return result;
}
