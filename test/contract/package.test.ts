import { buildSync } from "esbuild";
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { programDigest, digestOfProgram } from "../../components/run/evidence/programDigest.ts";
import { EXIT } from "../../components/steps/runStep.ts";
import { installedVersions, type LockedPackages } from "../../package/build/pins.ts";
import type * as described from "../../package/index.cjs";
import type * as library from "../../package/library.ts";
import { PROCESSES, SCRIPTS } from "../../rehearsal/tools/ownPrograms.ts";
import { deadLinks } from "../support/checkout/deadLinks.ts";
import { NOT_REACHED, Outside } from "./outside.ts";

const NAME = "openbao-raft-migration";
const TYPESCRIPT = resolve(import.meta.dirname, "../../node_modules/typescript");

/** The type check fails here if index.d.cts declares something that the package does not export. */
const OWN_PROGRAM: typeof library extends Omit<typeof described, "default"> ? string : never = `
import * as pulumi from "@pulumi/pulumi";
import { migrate, OpenBaoAlerts, RaftCiliumPolicy, RaftNetworkPolicy } from "${NAME}";

const server = { namespace: "openbao", release: "openbao" };
const policy: pulumi.Resource = new RaftNetworkPolicy("policy", { ...server, directions: ["Ingress"] });
new RaftCiliumPolicy("cilium", { ...server, directions: ["Egress"] }, { dependsOn: policy });
new OpenBaoAlerts("alerts", { ...server, replicas: 3, labels: {} });
export = async () => {
  const { stage, evidence } = await migrate();
  return { stage, evidence };
};
`;

/** Returns NAME@VERSION of each package in a lock file, other than this package and its devDependencies. */
function versionsIn(lockFile: string): string[] {
  const { packages } = JSON.parse(readFileSync(lockFile, "utf8")) as { packages: LockedPackages };
  const others = installedVersions(packages).filter(([name]) => name !== NAME);
  return [...new Set(others.map(([name, version]) => `${name}@${version}`))].sort();
}

/** Returns what npm has really installed in a project. */
function versionsInstalledIn(project: string): string[] {
  return versionsIn(join(project, "node_modules/.package-lock.json"));
}

const LOCKED = versionsIn(join(PROJECT_ROOT, "package-lock.json"));

/** Returns the contents of the built files of the package in `project`, by their paths. */
function builtFiles(project: string): Map<string, string> {
  const dist = join(project, "node_modules", NAME, "dist");
  const files = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter((file) =>
    /\.\w+$/.test(file),
  );
  return new Map(files.map((file) => [file, readFileSync(join(dist, file), "utf8")]));
}

describe("the npm package, installed outside its checkout,", () => {
  const outside = new Outside();
  const user = outside.at("user");
  const installed = join(user, "node_modules", NAME);
  let repository: string;

  before(() => {
    repository = outside.repository();
    // As after a fresh clone, the repository has no node_modules yet. The first line is the standard output.
    const [file, ...rest] = outside
      .must(repository, "npm", "pack", "--silent", "--pack-destination=..")
      .split("\n");
    assert.deepEqual(rest, ["Installing npm packages (npm ci) ...", ""]);
    mkdirSync(user);
    outside.must(user, "npm", "install", `../${file}`);
  });
  after(() => outside.remove());

  it("installs the locked version of every package, and no compiler", () => {
    assert.deepEqual(versionsInstalledIn(user), LOCKED);
    assert.deepEqual(
      ["esbuild", "typescript"].filter((name) => existsSync(join(user, "node_modules", name))),
      [],
    );
  });

  it("leaves the checkout clean when it is packed, and leaves no tarball if pinning its dependencies fails", () => {
    const changes = () => outside.must(repository, "git", "status", "--porcelain");
    assert.equal(changes(), "");

    const destination = outside.at("failed");
    mkdirSync(destination);
    // Only the script that pins the tarball calls gzipSync.
    const fault = `require("node:zlib").gzipSync = () => { throw new Error("no memory left"); };`;
    writeFileSync(outside.at("fault.cjs"), fault);
    const options = `--node-options=--require=${outside.at("fault.cjs")}`;
    const { code, text } = outside.run(destination, "npm", "pack", options, repository);
    assert.notEqual(code, 0);
    assert.match(text, /no memory left/);
    assert.deepEqual([changes(), readdirSync(destination)], ["", []]);
  });

  it("has readable built files that name their sources, and no path of the machine that built them", () => {
    const files = builtFiles(user);
    assert.match(files.get("steps.cjs")!, /^\/\/ components\/openbao\/keys\/keySource\.ts$/m);
    assert.match(files.get("steps.cjs")!, /^function findStep\(script\) \{$/m);
    assert.doesNotMatch(files.get("steps.cjs")!, /^\/\/ node_modules\//m);
    assert.match(files.get("LICENSES.txt")!, /^==== ws \d+\.\d+\.\d+ \(MIT\)\n\nCopyright/m);
    assert.deepEqual(
      [...files].filter(([, text]) => text.includes(outside.dir)).map(([file]) => file),
      [],
    );
  });

  it("does not load the generated API or undici with the Kubernetes client, which every step needs", () => {
    const client = builtFiles(user).get("libraries/kubernetesExports.cjs")!;
    assert.match(client, /client-node\/dist\/config\.js$/m);
    assert.equal(/client-node\/dist\/gen\/models\//.test(client), false);
    assert.equal(/__toESM\(require_undici\(/.test(client), false, "undici is loaded before its first use");
  });

  it("creates a project with init, whose preview prints the gate's report, and refuses a second init", () => {
    outside.must(user, "npx", NAME, "init");
    outside.previewStops(user);
    const again = outside.run(user, "npx", NAME, "init");
    assert.deepEqual([again.code, /^found Pulumi\.yaml, /m.test(again.text)], [1, true], again.text);
  });

  it("can start a step with the launcher that init wrote, and with the launcher that the package exports", () => {
    const launchers = [["components/steps/launch.mjs"], ["--eval", `import("${NAME}/launch")`]];
    for (const launcher of launchers) {
      const { code, text } = outside.run(user, "node", ...launcher, "roll");
      assert.deepEqual(
        [code, /"step":"roll".*OPENBAO_MIGRATION_STEP is not set/.test(text)],
        [EXIT.unexpected, true],
        text,
      );
    }
  });

  it("contains every page and anchor to which its messages and pages link", () => {
    assert.deepEqual(deadLinks(installed), []);
  });

  it("provides the commands stage and rehearse", () => {
    assert.match(outside.run(user, "npx", NAME, "stage", "prod", "all").text, /^"all" is not a stage/m);
    assert.match(outside.run(user, "npx", NAME, "rehearse", "--keys", "1").text, /^--keys "1": expected/m);
  });

  it("contains each program of the rehearsal, and every module that its built files load", () => {
    const programs = [...builtFiles(user).keys()].filter((file) => file.startsWith("rehearsal/"));
    assert.equal(programs.length, PROCESSES.length + SCRIPTS.length);
    for (const [file, text] of builtFiles(user)) {
      if (file.startsWith("libraries/") || !file.endsWith(".cjs")) continue;
      const load = createRequire(join(installed, "dist", file));
      for (const [, path] of text.matchAll(/^var import_\w+ = (?:__toESM\()?require\("([^"]+)"\)/gm))
        assert.doesNotThrow(() => load.resolve(path!), `${file} requires ${path}`);
    }
  });

  it("can create and preview the rehearsal's stack from the installed program", () => {
    mkdirSync(outside.at("run/state"), { recursive: true });
    const [runDir, kubeconfig] = [outside.at("run"), outside.at("kubeconfig")].map((path) =>
      JSON.stringify(path),
    );
    // dist/rehearse.cjs exports nothing, and Node runs no TypeScript below node_modules. So the test bundles the class.
    buildSync({
      entryPoints: [join(installed, "rehearsal/pulumi/pulumiStack.ts")],
      outfile: join(user, "pulumiStack.cjs"),
      bundle: true,
      platform: "node",
      external: ["@pulumi/*"],
      nodePaths: [join(PROJECT_ROOT, "node_modules")],
      define: { "import.meta.dirname": JSON.stringify(join(installed, "rehearsal/pulumi")) },
      logLevel: "error",
    });
    const program = `const { PulumiStack } = require("./pulumiStack.cjs");
      const stack = new PulumiStack({ runDir: ${runDir}, kubeconfig: ${kubeconfig}, config: {}, log() {} });
      stack.select("network").then(() => stack.preview()).then(({ output }) => console.log(output));`;
    writeFileSync(join(user, "rehearsed.cjs"), program);
    assert.match(outside.must(user, "node", "rehearsed.cjs"), NOT_REACHED);
  });

  it("has types that Pulumi's own, older TypeScript finds", () => {
    const compiler = JSON.stringify("@pulumi/pulumi/vendor/typescript@3.8.3/typescript.js");
    const resolved = `(ts => ts.resolveModuleName("${NAME}", process.cwd() + "/index.ts", { moduleResolution: 2 }, ts.sys))(require(${compiler}))`;
    const found = outside.must(user, "node", "--print", `${resolved}.resolvedModule.resolvedFileName`);
    assert.match(found, /\.d\.ts$/m);
  });

  it("can be imported, with its types, by the user's own Pulumi program", () => {
    const own = join(user, "own");
    mkdirSync(own);
    writeFileSync(join(own, "Pulumi.yaml"), "name: own\nruntime: nodejs\nmain: index.js\n");
    cpSync(join(user, "Pulumi.prod.yaml"), join(own, "Pulumi.prod.yaml"));
    writeFileSync(join(own, "index.ts"), OWN_PROGRAM);
    // As in the project that `pulumi new typescript` makes. TypeScript 6 calls its module resolution deprecated.
    const options = ["--strict", "--target", "es2020", "--module", "commonjs", "--moduleResolution", "node"];
    outside.must(
      own,
      "node",
      join(TYPESCRIPT, "bin/tsc"),
      ...options,
      "--ignoreDeprecations",
      "6.0",
      "index.ts",
    );
    outside.previewStops(own);
  });

  it("contains the platform example, whose preview prints the gate's report", () => {
    const project = join(user, "example");
    cpSync(join(installed, "examples/platform"), project, { recursive: true });
    // The project that init has made has the same name, and would share its stack with the example.
    outside.must(user, "pulumi", "stack", "rm", "prod", "--yes", "--preserve-config");
    outside.previewStops(project);
  });

  it("has written nothing into node_modules/.cache after these commands", () => {
    assert.equal(existsSync(join(user, "node_modules/.cache")), false);
  });

  it("has the same program, built files and Pulumi packages whether it is installed from Git or from a tarball", () => {
    const fromGit = outside.at("from-git");
    mkdirSync(fromGit);
    outside.must(fromGit, "npm", "install", `git+file://${repository}`);
    // An installation from Git does not lock the dependencies of Pulumi's packages.
    const ofPulumi = (versions: string[]) =>
      versions.filter((one) => /^@pulumi\/(command|kubernetes|pulumi)@/.test(one));
    assert.deepEqual(ofPulumi(versionsInstalledIn(fromGit)), ofPulumi(LOCKED));
    for (const project of [user, fromGit])
      assert.equal(digestOfProgram(join(project, "node_modules", NAME)), programDigest());
    const [packed, cloned] = [builtFiles(user), builtFiles(fromGit)];
    assert.deepEqual([...cloned.keys()].sort(), [...packed.keys()].sort());
    for (const [file, text] of packed) assert.ok(cloned.get(file) === text, `${file} differs`);
  });

  it("gives the same program if its repository is used as a template for pulumi new", () => {
    const [template, project] = [outside.at("template"), outside.at("new")];
    outside.must(user, "git", "clone", repository, template);
    const answers = ["--yes", "--generate-only", "--name=another", `--dir=${project}`];
    outside.must(user, "pulumi", "new", template, ...answers);
    assert.equal(digestOfProgram(project), programDigest());
    // These are the packages that `npm install` would bring there.
    symlinkSync(join(repository, "node_modules"), join(project, "node_modules"));
    outside.previewStops(project);
  });

  it("says what to do if it was packed without its build", () => {
    rmSync(join(installed, "dist"), { recursive: true });
    const { code, text } = outside.run(user, "npx", NAME, "--help");
    assert.equal(code, 1);
    assert.match(text, /has no file dist\/cli\.cjs.*Pack it again with --ignore-scripts=false/);
  });
});
