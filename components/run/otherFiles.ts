// Describes the files that only the first server's volumes hold. jobs/otherFiles.sh lists them during step file-copy.
import { prose } from "../text/prose";
import { clean } from "../text/text";

interface OtherFile {
  /** The top-level name, with a final slash if it is a folder. */
  readonly name: string;
  /** "copy" holds a copy of a file storage, and "mixed" is a folder of OpenBao that also holds other files. */
  readonly kind: "copy" | "mixed" | "other";
}

/** For each volume that has other files: the number of their top-level names, and the first few of them. */
export type OtherFiles = Partial<
  Record<"data" | "audit", { readonly count: number; readonly first: readonly OtherFile[] }>
>;

const BEFORE_NAMES: Readonly<Record<OtherFile["kind"], string>> = {
  copy: "a copy of the file storage, or of a part of it, in ",
  mixed: "some files in ",
  other: "",
};

/** Returns a few lines about the other files, or none if there are no such files. */
export function otherFileLines(files: OtherFiles | undefined, columns?: number): string[] {
  const items = Object.entries(files ?? {}).flatMap(([volume, { count, first }]) => {
    const more = count > first.length ? [`and ${count - first.length} more`] : [];
    const text = `${clean(volume)} volume: ${[...describe(first), ...more].join("; ")}`;
    return prose(text, "    ", columns).map((line, index) =>
      index === 0 ? `  - ${line.trimStart()}` : line,
    );
  });
  const title =
    "The first server's volumes have files that are not storage entries. They stay where they are. " +
    "This program neither migrates them nor backs them up, and no other server gets them:";
  return items.length === 0 ? [] : [...prose(title, "", columns), ...items];
}

function describe(files: readonly OtherFile[]): string[] {
  return Object.entries(BEFORE_NAMES).flatMap(([kind, words]) => {
    const names = files.filter((file) => file.kind === kind).map(({ name }) => `"${clean(name)}"`);
    return names.length === 0 ? [] : [words + names.join(", ")];
  });
}
