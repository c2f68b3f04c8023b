import { ServerConfigError } from "../openbao/config/hclTokens";
import { hardenedValues, type HardenedValues } from "../openbao/config/hardenedValues";
import { refusal } from "../run/landRefusal";
import {
  releaseIndex,
  valuesOf,
  valuesPath,
  type DescribedRelease,
  type KnownVariables,
} from "./releaseDocument";
import { yamlEdit } from "./yamlEdit";
import { plain, start, yamlFile } from "./yamlFile";
import { yamlRemove } from "./yamlRemove";
import { sealCredentialProblem, USE_A_SECRET } from "../openbao/config/literalCredentials";

/** When a value is removed, the comment above it is removed too if the comment contains this word. */
const COMMENT_KEYWORD = "unseal";

/**
 * Returns the content of the release's file with the new seal configured and the old unseal key removed. The
 * rest of the file is preserved byte for byte.
 * @throws LandRefusal with file and line if the file's structure is not supported, or if the file would
 * get a credential
 */
export function hardenedFile(
  source: string,
  name: string,
  described: DescribedRelease & KnownVariables,
  wanted: HardenedValues,
): string {
  const file = yamlFile(source, name);
  const index = releaseIndex(file, described, described);
  const document = file.documents[index];
  const values = valuesOf(file, index, document && plain(document), described);
  const valuesPrefix = valuesPath(described);
  return planSealEdits(values, wanted, file.at(start(document?.contents))).reduce(
    (text, { path, ...edit }) => {
      const place = [...valuesPrefix, ...path];
      return "value" in edit
        ? yamlEdit(text, name, index, [{ path: place, value: edit.value }])
        : yamlRemove(text, name, index, place, COMMENT_KEYWORD);
    },
    source,
  );
}

function planSealEdits(
  values: object,
  wanted: HardenedValues,
  line: string,
): ReturnType<typeof hardenedValues> {
  const credential = sealCredentialProblem(wanted, values);
  if (credential !== undefined)
    throw refusal(line, `${credential}, which must not get into Git`, USE_A_SECRET);
  try {
    return hardenedValues(values, wanted);
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    throw refusal(line, error.message, "Commit that change");
  }
}
