import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

/** The layers of the two trees. An entry may import from the lines below it, but not from its own line. */
const LAYERS = {
  components: [
    ["cli", "stages"],
    ["gate"],
    ["steps"],
    ["checkout", "server"],
    ["release"],
    ["jobs"],
    ["access"],
    ["run"],
    ["openbao"],
    ["chart"],
    ["cluster"],
    ["local"],
    ["config"],
    ["sources"],
    ["text"],
  ],
  rehearsal: [
    ["rehearse.ts", "setup.mjs", "kind.yaml", "bench"],
    ["scenarios"],
    ["report"],
    ["claims"],
    ["pulumi", "argoCd", "failures"],
    ["like", "keyHolders", "flux", "load"],
    ["source"],
    ["standins"],
    ["cluster"],
    ["tools"],
    ["options"],
    ["objects"],
  ],
};

const read = (file: string) => readFileSync(join(PROJECT_ROOT, file), "utf8");
const files = filesIn(".");
const sources = new Set(files.filter((file) => /\.(ts|mjs|cjs)$/.test(file)));
const imports = new Map([...sources].map((file) => [file, importsOf(file)]));

/** Returns paths from the project's root, without hidden files, built files and installed packages. */
function filesIn(folder: string): string[] {
  return readdirSync(join(PROJECT_ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith(".") && name !== "node_modules" && name !== "dist")
    .flatMap((entry) => (entry.isDirectory() ? filesIn(join(folder, entry.name)) : join(folder, entry.name)));
}

/** Returns the files that a file imports, including imports of types. */
function importsOf(file: string): string[] {
  const found = read(file).matchAll(/(?:\bfrom|\bimport\(?|\brequire\() ?"(\.[^"]+)"/g);
  return [...found].map(([, path]) => join(dirname(file), path!));
}

function importsWhere(isWrong: (file: string, target: string) => boolean): string[] {
  return [...imports].flatMap(([file, targets]) =>
    targets.filter((target) => isWrong(file, target)).map((target) => `${file} imports ${target}`),
  );
}

function isIn(path: string, file: string): boolean {
  return `${file}/`.startsWith(`${path}/`);
}

/** Returns the first import cycle that can be reached from `file`. */
function circleFrom(
  file: string,
  chain: readonly string[],
  clean: Set<string>,
): readonly string[] | undefined {
  if (chain.includes(file)) return [...chain.slice(chain.indexOf(file)), file];
  if (clean.has(file)) return undefined;
  for (const next of imports.get(file) ?? []) {
    const circle = circleFrom(next, [...chain, file], clean);
    if (circle !== undefined) return circle;
  }
  clean.add(file);
  return undefined;
}

for (const [tree, layers] of Object.entries(LAYERS)) {
  describe(`the layout of ${tree}/ (docs/contributing.md)`, () => {
    const partOf = (file: string) => file.split("/")[1]!;
    const levelOf = (file: string) => layers.findIndex((parts) => parts.includes(partOf(file)));

    it("has exactly the top-level folders and files that the list of layers names", () => {
      const code = readdirSync(join(PROJECT_ROOT, tree)).filter((name) => name !== "README.md");
      assert.deepEqual(code.sort(), layers.flat().sort());
    });

    it("imports only existing files, and only from lower layers", () => {
      const wrong = importsWhere((file, target) => {
        if (!isIn(tree, file)) return false;
        if (!sources.has(target)) return true;
        // The rehearsal uses the program; the program uses nothing outside components/.
        if (!isIn(tree, target)) return tree === "components";
        return partOf(file) !== partOf(target) && levelOf(target) <= levelOf(file);
      });
      assert.deepEqual(wrong, []);
    });
  });
}

describe("the layout of the project", () => {
  it("has no import cycle", () => {
    const clean = new Set<string>();
    for (const file of sources) assert.equal(circleFrom(file, [], clean)?.join(" -> "), undefined);
  });

  it("imports from test/ only within test/", () => {
    const wrong = importsWhere((file, target) => !isIn("test", file) && isIn("test", target));
    assert.deepEqual(wrong, []);
  });

  it("publishes every file that a published file imports", () => {
    const listed = ["package.json", ...(JSON.parse(read("package.json")) as { files: string[] }).files];
    const isPacked = (file: string) =>
      listed.some((path) => isIn(path, file)) && !listed.some((path) => isIn(path, `!${file}`));
    const wrong = importsWhere((file, target) => isPacked(file) && !isPacked(target));
    assert.deepEqual(wrong, []);
  });
});
