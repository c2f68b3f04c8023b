// Runs the real Kyverno CLI on files.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseAllDocuments } from "yaml";
import { listAt, nameOf, textAt } from "../../../components/cluster/fields.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";

export function objectsIn(text: string): KubeObject[] {
  return parseAllDocuments(text).flatMap((document) => (document.toJS() as KubeObject | null) ?? []);
}

/** Returns the policies of a file, whose path may be relative to this folder. */
export function policiesOf(file: string): KubeObject[] {
  return objectsIn(readFileSync(resolve(import.meta.dirname, file), "utf8"));
}

/** The result of one rule for one object. */
export interface RuleResult {
  readonly policy: string;
  /** The object's kind and name. */
  readonly object: string;
  readonly result: string;
  readonly message: string;
}

/** Applies the mutating rules and then the validating ones, as Kyverno's webhooks do. */
export function applyPolicies(
  policies: readonly object[],
  objects: readonly object[],
  exceptions: readonly object[] = [],
) {
  const folder = tempFolder("kyverno");
  const write = (file: string, documents: readonly object[]): void =>
    writeFileSync(join(folder, file), documents.map((one) => `---\n${JSON.stringify(one)}\n`).join(""));
  write("policies.yaml", policies);
  write("objects.yaml", objects);
  mkdirSync(join(folder, "mutated"));
  const flags = ["--resource=objects.yaml", "--output=mutated", "--policy-report", "--output-format=json"];
  if (exceptions.length > 0) {
    write("exceptions.yaml", exceptions);
    flags.push("--exception=exceptions.yaml");
  }
  // Without a kubeconfig in its environment, the CLI cannot find a cluster.
  const { status, stdout, stderr } = spawnSync(toolPath("kyverno"), ["apply", "policies.yaml", ...flags], {
    cwd: folder,
    env: { HOME: folder },
    encoding: "utf8",
    timeout: 120_000,
    maxBuffer: 64 << 20,
  });
  // Kyverno writes no report if no validating rule has applied.
  const report = /\{"kind":"ClusterReport".*\}$/m.exec(stdout)?.[0];
  assert.ok(report !== undefined || status === 0, `Kyverno has failed: ${stdout}${stderr}`);
  const results = listAt(JSON.parse(report ?? "{}"), "results").flatMap((one) =>
    listAt(one, "resources").map((object): RuleResult => ({
      policy: textAt(one, "policy") ?? "",
      object: `${textAt(object, "kind")} ${textAt(object, "name")}`,
      result: textAt(one, "result") ?? "",
      message: textAt(one, "message") ?? "",
    })),
  );
  return {
    results,
    objections: results.filter(({ result }) => result === "fail" || result === "error"),
    /** Returns the object as the API server would store it. */
    stored(object: KubeObject): KubeObject {
      const file = join(folder, "mutated", `${nameOf(object)}-mutated.yaml`);
      return existsSync(file) ? objectsIn(readFileSync(file, "utf8")).at(-1)! : object;
    },
  };
}
