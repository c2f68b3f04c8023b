import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";

const SCRIPT = `
const hasCompiler = () => Object.keys(require.cache).some((file) => file.endsWith("/typescript.js"));
require("./program.cjs");
const before = hasCompiler();
require("@pulumi/pulumi").runtime.serializeFunction(() => 42).then(({ text }) =>
  console.log(JSON.stringify([before, hasCompiler(), text.includes("42")])));`;

describe("the TypeScript compiler in Pulumi's SDK", () => {
  it("is not loaded with the program, but still serialises a function", () => {
    const output = execFileSync(process.execPath, ["--eval", SCRIPT], {
      cwd: PROJECT_ROOT,
      encoding: "utf8",
    });
    assert.deepEqual(JSON.parse(output), [false, true, true]);
  });
});
