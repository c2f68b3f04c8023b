import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

interface Locked {
  readonly integrity?: string;
  readonly hasInstallScript?: boolean;
}

describe("the packages that npm ci installs", () => {
  const text = readFileSync(join(PROJECT_ROOT, "package-lock.json"), "utf8");
  const { "": _own, ...locked } = (JSON.parse(text) as { packages: Record<string, Locked> }).packages;
  const named = (which: (one: Locked) => boolean) =>
    Object.keys(locked).filter((name) => which(locked[name]!));

  it("are each locked to a digest", () => {
    assert.ok(Object.keys(locked).length > 0);
    assert.deepEqual(
      named(({ integrity = "" }) => !/^sha512-[\w+/]{86}==$/.test(integrity)),
      [],
    );
  });

  it("are not tied to a registry URL in the lock file", () => {
    assert.doesNotMatch(text, /"resolved":/);
  });

  it("have no install scripts, except for four packages that were reviewed", () => {
    assert.deepEqual(
      named((one) => one.hasInstallScript === true),
      ["@pulumi/command", "@pulumi/kubernetes", "esbuild", "protobufjs"].map(
        (name) => `node_modules/${name}`,
      ),
    );
  });
});
