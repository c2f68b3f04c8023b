import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { preProcessFile } from "typescript";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { pinnedVersions } from "../../package/build/pins.ts";
import { PROGRAM_PACKAGES } from "../../components/run/evidence/programDigest.ts";

const read = (file: string): string => readFileSync(join(PROJECT_ROOT, file), "utf8");
const { name, dependencies, devDependencies } = JSON.parse(read("package.json")) as {
  name: string;
  dependencies: Record<string, string>;
  devDependencies: Record<string, string>;
};

function sourcesIn(folder: string, recursive: boolean): string[] {
  return readdirSync(join(PROJECT_ROOT, folder), { recursive, encoding: "utf8" })
    .filter((file) => /\.(ts|mjs|cjs)$/.test(file))
    .map((file) => join(folder, file));
}

/** Returns the names of the packages that a file imports or requires. */
function packagesOf(file: string): string[] {
  return preProcessFile(read(file), true, true)
    .importedFiles.map(({ fileName }) => fileName)
    .filter((path) => !path.startsWith(".") && !isBuiltin(path))
    .map((path) => /^(@[^/]+\/)?[^/]+/.exec(path)![0]);
}

describe("the dependencies in package.json", () => {
  it("include every package that a file imports", () => {
    const folders = ["components", "docs", "package", "rehearsal", "test"];
    const files = [...sourcesIn(".", false), ...folders.flatMap((folder) => sourcesIn(folder, true))];
    const imports = files.flatMap((file) => packagesOf(file).map((imported) => ({ file, imported })));
    const declared = [name, ...Object.keys({ ...dependencies, ...devDependencies })];
    assert.ok(imports.some(({ imported }) => imported === "@grpc/grpc-js"));
    assert.deepEqual(
      imports.filter(({ imported }) => !declared.includes(imported)),
      [],
    );
  });

  it("count for the program's digest if, and only if, the program imports them or is built with them", () => {
    const files = ["program.cjs", "index.ts", "config.ts", ...sourcesIn("components", true)];
    const imported = new Set(files.flatMap(packagesOf).filter((imported) => imported !== name));
    assert.deepEqual(PROGRAM_PACKAGES, [...imported, "esbuild"].sort());
  });

  it("each have an exact version", () => {
    const versions = Object.values({ ...dependencies, ...devDependencies });
    assert.deepEqual(
      versions.filter((version) => !/^(npm:.+@)?\d+\.\d+\.\d+$/.test(version)),
      [],
    );
  });

  it("are only Pulumi's three packages, apart from those for development, and the lock file has the same list", () => {
    assert.deepEqual(Object.keys(dependencies), ["@pulumi/command", "@pulumi/kubernetes", "@pulumi/pulumi"]);
    const { packages } = JSON.parse(read("package-lock.json"));
    assert.deepEqual(packages[""].dependencies, dependencies, "run: npm run pins");
  });
});

describe("the dependencies in the tarball's package.json", () => {
  it("pin the highest of several locked versions, keep an alias, and leave out development packages", () => {
    const packages = {
      "": { version: "1.0.0" },
      "node_modules/a": { version: "9.0.0" },
      "node_modules/b": { name: "a", version: "2.0.0" },
      "node_modules/b/node_modules/a": { version: "10.0.0" },
      "node_modules/c": { version: "1.0.0", dev: true },
    };
    assert.deepEqual(pinnedVersions(packages), { a: "10.0.0", b: "npm:a@2.0.0" });
  });
});
