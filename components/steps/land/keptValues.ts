import { haRaftConfig, containsCredential } from "../../openbao/config/targetValues.ts";
import { appliedValues } from "../../release/record/appliedByHelm.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { valuesAsRecord } from "../../release/values/originalValues.ts";
import { ownValues } from "../../release/release.ts";
import { readRelease } from "../../release/releaseReader.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { snippetOf } from "../../config/remedy.ts";
import { writeValuesFile } from "../../release/values/valuesFile.ts";
import { merged } from "../../release/values/mergeValues.ts";
import { ownedValues } from "../../release/values/serviceValues.ts";
import { helmValues, VALUES } from "../../chart/values.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../chart/modes.ts";
import { toYaml } from "../../text/toYaml.ts";

const HIDDEN = `# ${VALUES.raftConfig} is left out, because it contains a credential. Set "openbao-migration:valuesFile" to have it written to a file`;

/**
 * Prints the migration's Helm values, as Helm has applied them, so that the user can save them. This replaces
 * the commit if the config names no Git checkout. If `valuesFile` is set, the values are written to that file
 * instead.
 * @throws Refused if the file cannot be written (F65)
 */
export async function showValuesToKeep(ctx: StepContext<"valuesFile">): Promise<Facts<"land-git">> {
  const release = await readRelease(ctx.kube, ctx.input);
  const delivery = deliveryOf(ctx.input);
  const override = await delivery.override?.read(ctx.kube, ctx.input);
  const values = managedValues(
    override?.values ?? (await appliedValues(ctx, release)) ?? release.values,
    await ownedValues(ctx),
  );
  // An override includes the key of a wrapper chart, which the config may not name.
  const helmRelease =
    override === undefined ? ctx.input.helmRelease : { dependency: override.valuePaths[0]?.[0] };
  const { keepValues } = delivery.advice;
  const { valuesFile } = ctx.input;
  const valuesText = (some: object) => toYaml(ownValues({ ...ctx.input, helmRelease }, some));
  if (valuesFile !== undefined) {
    for (const warning of writeValuesFile(valuesFile, valuesText(values))) ctx.log(warning);
    ctx.log(`${keepValues}: they are in the file "${valuesFile}". ${ONLY_FOR_MIGRATED_SERVERS}`);
    return { values: "written" };
  }
  const config = haRaftConfig(values);
  const secret = config !== undefined && containsCredential(config);
  const shown = secret ? merged(values, helmValues({ [VALUES.raftConfig]: null })) : values;
  const comments = [`# ${ONLY_FOR_MIGRATED_SERVERS}`, ...(secret ? [HIDDEN] : [])];
  ctx.log(`${keepValues}:`, [snippetOf([...comments, valuesText(shown)].join("\n"))]);
  return { values: "shown" };
}

/** Returns only the Helm values that this program manages, as a nested object. */
function managedValues(
  values: Readonly<Record<string, unknown>>,
  paths: readonly (readonly string[])[],
): Record<string, unknown> {
  const owned = Object.entries(valuesAsRecord(values, paths));
  return owned.reduce<Record<string, unknown>>(
    (all, [path, value]) =>
      merged(
        all,
        path.split(".").reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as typeof all,
      ),
    {},
  );
}
