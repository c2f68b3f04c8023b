import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";

describe("the TypeScript compiler in Pulumi's SDK", () => {
  it("is not loaded with the SDK, but when a function is serialised", () => {
    const script = `
      require("./components/run/deferTypeScript.cjs").deferTypeScript();
      const isLoaded = () => Object.keys(require.cache).some((file) => file.endsWith("/typescript.js"));
      const pulumi = require("@pulumi/pulumi");
      const before = isLoaded();
      pulumi.runtime
        .serializeFunction(() => 6 * 7)
        .then(({ text }) => console.log(JSON.stringify([before, isLoaded(), text.includes("6 * 7")])));`;
    const output = execFileSync(process.execPath, ["--eval", script], { encoding: "utf8" });
    assert.deepEqual(JSON.parse(output), [false, true, true]);
  });
});
