// Each case is a line of a new command that bypasses a safeguard. The compiler or the linter has to reject
// it.
import { ESLint } from "eslint";
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { tempFolder } from "../support/tempFolder.ts";

const FILE = "components/cli/newCommand.ts";
const START = [
  'import { unseal } from "../openbao/openBaoStatus.ts";',
  'import { serverClient } from "../access/serverClients.ts";',
  'declare const ctx: import("../run/step.ts").StepContext;',
  'declare const access: Required<import("../gate/read/clusterState.ts").ClusterAccess>;',
  'void unseal(ctx.bao("openbao-0"), "key");',
  'void ctx.kube.remove("/pod");',
  'void access.kube.mergePatch("/pod", {}, { dryRun: "All" });',
];
const DO_NOT_COMPILE = [
  'void unseal(access.openBao("openbao-0"), "key");',
  'void access.openBao("openbao-0").request("GET", "/", { token: "token" });',
  'void serverClient({ kube: access.kube, server: ctx.input }, "openbao-0");',
  'void access.kube.remove("/pod");',
  'void access.kube.create("/pods", {});',
  'void access.kube.mergePatch("/pod", {}, {});',
];
const DO_NOT_LINT = [
  'export { podAgent } from "../cluster/podSocket.ts";',
  'export * as all from "../cluster/podSocket.ts";',
  'export { openBaoAt } from "../openbao/openBaoClient.ts";',
  'export { serverClient } from "../access/serverClients.ts";',
  'export { request } from "node:https";',
  'export { stringify } from "yaml";',
  'export { kubeClient } from "../cluster/kubeClient.ts";',
  'export { uncheckedWriter } from "../access/uncheckedWriter.ts";',
  'export { CoreV1Api } from "@kubernetes/client-node";',
  "export const writer = access.kube as KubeClient;",
  'export { reveal } from "../openbao/keys/concealed.ts";',
  'export { replacePod } from "../server/podControl.ts";',
  'export { runJob } from "../jobs/nodeJob.ts";',
  'void ctx.kube.replace("/pod", {});',
  "export const { remove } = ctx.kube;",
];

describe("a new command that sends a key to an unverified pod, or writes without the Lease,", () => {
  it("is rejected by the compiler", () => {
    const project = tempFolder("new-command");
    for (const part of ["components", "package.json", "tsconfig.json"])
      cpSync(join(PROJECT_ROOT, part), join(project, part), { recursive: true });
    symlinkSync(join(PROJECT_ROOT, "node_modules"), join(project, "node_modules"));
    const lines = [...START, ...DO_NOT_COMPILE];
    writeFileSync(join(project, FILE), lines.join("\n"));
    const { stdout } = spawnSync("npm", ["run", "-s", "typecheck"], { cwd: project, encoding: "utf8" });
    const rejected = lines.filter((_, at) => stdout.includes(`${FILE}(${at + 1},`));
    assert.deepEqual(rejected, DO_NOT_COMPILE, stdout);
  });

  it("is rejected by the linter", async () => {
    const allowed = [
      START[2]!,
      'export { runOnCluster } from "./commandContext.ts";',
      'void "a".replace("a", "b");',
    ];
    assert.deepEqual(await restrictedLines("cli/main.ts", [...allowed, ...DO_NOT_LINT]), DO_NOT_LINT);
  });
});

describe("a source file of the core", () => {
  it("is rejected by the linter if it imports the gate, the command line or a specific delivery", async () => {
    const lines = ["release/deliveryOf", "gate/gate", "cli/terminal", "release/flux/fluxApply"].map(
      (path) => `export * from "../${path}.ts";`,
    );
    assert.deepEqual(await restrictedLines("server/podControl.ts", lines), lines.slice(1));
  });
});

describe("a query of the journal's entries", () => {
  const allowed = [
    'declare const state: import("../run/state/migrationState.ts").MigrationState;',
    'declare const entry: import("../cluster/journal.ts").JournalEntry;',
    'void state.step("stop").starts.length;',
  ];
  const queries = [
    'void state.entries.some(({ step }) => step === "stop");',
    "void [...state.entries];",
    "const [first] = state.entries;",
    "for (const one of state.entries) void one;",
    "void entry.beat;",
    "const { beat } = entry;",
  ];

  it("is rejected by the linter outside the folder of the migration's state", async () => {
    const lines = [...allowed, ...queries];
    assert.deepEqual(await restrictedLines("steps/passed.ts", lines, "journal"), queries);
    assert.deepEqual(await restrictedLines("run/state/history.ts", lines, "journal"), []);
  });
});

describe("a step's input", () => {
  it("is rejected by the linter if it is passed to a function with an optional field that the step has not declared", async () => {
    const lines = [
      'declare const ctx: import("../run/step.ts").StepContext<"git">;',
      "declare function read(from: { release: string; git?: object; strict?: boolean }): void;",
      "declare function readIn(from: { input: { release: string; strict?: boolean } }): void;",
      "read({ ...ctx.input, strict: true });",
      "read(ctx.input);",
      "read({ ...ctx.input });",
      "readIn(ctx);",
    ];
    assert.deepEqual(await restrictedLines("steps/passed.ts", lines, "step-input"), lines.slice(4));
  });
});

/** Lints the lines in place of an existing file, because the linter only has types for those. */
async function restrictedLines(file: string, lines: readonly string[], rule = "no-restricted") {
  const eslint = new ESLint({ cwd: PROJECT_ROOT });
  const [result] = await eslint.lintText(lines.join("\n"), { filePath: `components/${file}` });
  const restricted = result?.messages.filter(({ ruleId }) => ruleId?.includes(rule));
  return [...new Set(restricted?.map(({ line }) => lines[line - 1]))];
}
