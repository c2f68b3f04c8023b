// Describes the files that only the first server's volumes hold. jobs/otherFiles.sh lists them during step file-copy.
import { prose } from "../text/prose.ts";
import { clean } from "../text/text.ts";

interface OtherFile {
  /** The top-level name, with a final slash if it is a folder. */
  readonly name: string;
  /**
   * "copy" holds a copy of a file storage, "mixed" holds both entries and other files, and "entries" holds files that are
   * migrated although they lie outside OpenBao's own places.
   */
  readonly kind: "copy" | "mixed" | "other" | "entries";
}

/** The number of top-level names, and the first few of them. */
interface Names {
  readonly count: number;
  readonly first: readonly OtherFile[];
}

/** The other files of each volume that has some, and the entries outside OpenBao's own places. */
export type OtherFiles = Partial<Record<"data" | "audit" | "entries", Names>>;

const BEFORE_NAMES: Readonly<Record<OtherFile["kind"], string>> = {
  copy: "another copy of OpenBao's files, or of a part of them, in ",
  mixed: "some files in ",
  other: "",
  entries: "",
};

/** Returns a few lines about the other files, or none if there are no such files. */
export function otherFileLines(files: OtherFiles | undefined, columns?: number): string[] {
  const { entries, ...volumes } = files ?? {};
  const items = Object.entries(volumes).flatMap(([volume, names]) =>
    prose(`${clean(volume)} volume: ${describe(names)}`, "    ", columns).map((line, index) =>
      index === 0 ? `  - ${line.trimStart()}` : line,
    ),
  );
  const title =
    "The first server's volumes have files that are not storage entries. They stay where they are. " +
    "This program neither migrates them nor backs them up, and no other server gets them:";
  const lines = items.length === 0 ? [] : [...prose(title, "", columns), ...items];
  if (entries === undefined) return lines;
  const migrated =
    "The data volume has files that look like storage entries, in places that OpenBao does not use by itself. " +
    `They are migrated, because they may have been written through sys/raw. They are in: ${describe(entries)}`;
  return [...lines, ...prose(migrated, "", columns)];
}

function describe({ count, first }: Names): string {
  const groups = Object.entries(BEFORE_NAMES).flatMap(([kind, words]) => {
    const names = first.filter((file) => file.kind === kind).map(({ name }) => `"${clean(name)}"`);
    return names.length === 0 ? [] : [words + names.join(", ")];
  });
  return [...groups, ...(count > first.length ? [`and ${count - first.length} more`] : [])].join("; ");
}
