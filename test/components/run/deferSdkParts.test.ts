import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";

const SCRIPT = `
require("./components/run/deferSdkParts.cjs").deferSdkParts();
const pulumi = require("@pulumi/pulumi");
const heavy = () => Object.keys(require.cache).some((file) => /typescript\\.js$|arborist/.test(file));
const atStart = heavy();
pulumi.runtime.serializeFunction(() => 6 * 7).then(({ text }) => {
  console.log(JSON.stringify([atStart, heavy(), text.includes("6 * 7")]));
  process.exit();
});`;

describe("deferSdkParts", () => {
  it("keeps Pulumi's SDK from loading the compiler and npm until a function is serialised", function () {
    this.timeout(120_000);
    const output = execFileSync(process.execPath, ["--eval", SCRIPT], {
      cwd: PROJECT_ROOT,
      encoding: "utf8",
    });
    assert.deepEqual(JSON.parse(output), [false, true, true]);
  });
});
