import { at } from "../../cluster/fields.ts";
import {
  editedValues,
  hardenedValues,
  wholePaths,
  type HardenedValues,
} from "../../openbao/config/hardenedValues.ts";
import { ServerConfigError } from "../../openbao/config/hclTokens.ts";
import { valueHasCredential } from "../../openbao/config/literalCredentials.ts";
import { effectiveValues, type DesiredValues } from "../release.ts";

/**
 * Returns the release's own values after stage harden. A list in them replaces that of `spec.valuesFrom`, so it gets the
 * items from there.
 * @throws ServerConfigError if the values are not all known, or if a credential would leave its object
 */
export function hardenedRelease(release: DesiredValues, wanted: HardenedValues): Record<string, unknown> {
  const { unread = [], referred } = release.merged ?? {};
  if (unread.length > 0)
    throw new ServerConfigError(
      `the new values could replace those of ${unread.join(", ")} in spec.valuesFrom. Create that object, or ask for permission to read it`,
    );
  const values = effectiveValues(release);
  const edits = hardenedValues(values, wanted, referred);
  const hardened = editedValues(values, edits);
  const whole = wholePaths(edits).map((path) => {
    const value = at(hardened, ...path);
    const isCopied = at(release.values, ...path) === undefined && at(referred, ...path) !== undefined;
    if (isCopied && valueHasCredential(path, value))
      throw new ServerConfigError(
        `${path.join(".")} would be copied from spec.valuesFrom into the HelmRelease, but contains a credential. Put the credential into a Secret that is passed to the pods`,
      );
    return value === undefined ? { path } : { path, value };
  });
  return editedValues(release.values, whole);
}
