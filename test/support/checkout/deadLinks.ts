import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** The files that users get: the manual's pages, and the sources whose messages name pages. */
const PARTS = /^(?:(?:components|docs|examples|package|rehearsal)\/.*|[^/]+)\.(?:md|ts|cjs|mjs|sh|yaml|hcl)$/;
const FENCED = /^ *```[\s\S]*?^ *```$/gm;

/** Returns each missing page or anchor that a file below `root` names, as "FILE: TARGET". */
export function deadLinks(root: string): string[] {
  return filesOf(root).flatMap((file) => {
    const text = readFileSync(join(root, file), "utf8");
    const named = [...text.matchAll(/(?<![\w/.-])docs\/[\w/.-]+\.(?:md|yaml|hcl)(?:#[\w-]+)?/g)];
    const linked = file.endsWith(".md") ? [...text.matchAll(/\]\((?!https?:)([^)\s]+)\)/g)] : [];
    const targets = [
      ...named.map(([target]) => target),
      ...linked.map(([, link = ""]) => (link.startsWith("#") ? file + link : join(dirname(file), link))),
    ];
    return targets.filter((target) => !exists(root, target)).map((target) => `${file}: ${target}`);
  });
}

function filesOf(root: string): string[] {
  const below = (folder: string) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name));
  const files = [
    ...readdirSync(root),
    ...["components", "docs", "examples", "package", "rehearsal"].flatMap(below),
  ];
  return files.filter((file) => PARTS.test(file));
}

function exists(root: string, target: string): boolean {
  const [page = "", anchor] = target.split("#");
  if (!existsSync(join(root, page))) return false;
  return anchor === undefined || anchorsOf(readFileSync(join(root, page), "utf8")).includes(anchor);
}

/** Returns the anchors that GitHub makes from the headings. */
function anchorsOf(page: string): string[] {
  return [...page.replace(FENCED, "").matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}
