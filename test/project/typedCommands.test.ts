import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

/** Strings that look like a command but are not advice to the user, by their file. */
const NO_ADVICE: Readonly<Record<string, RegExp>> = {
  // These are typed before a stack exists.
  "cli/init/initCommand.ts": /pulumi stack init /,
  "cli/init/createStack.ts": /^pulumi stack init $/,
  // The name of a format that the key Secret or the key file may have.
  "cli/init/keyFileFlag.ts": /the output of bao operator init,/,
  "gate/checks/keys/keyChecks.ts": /bao operator init printed$/,
  "gate/checks/keys/tokenChecks.ts": /bao operator init printed$/,
  // The shell script of a probe pod.
  "jobs/probePods.ts": /bao status/,
  // The name of a way to install the chart.
  "release/detectTool.ts": /^kubectl apply$/,
  // The names of writes, for injected faults.
  "release/helm/helmUpgrade.ts": /^helm upgrade $/,
  "steps/network/talosctl.ts": /^talosctl patch on node $/,
  // Prometheus shows these to whoever is on call, long after the migration.
  "stages/resources/alertRules.ts": /^bao operator raft/,
};

const FORBIDDEN = [
  /\bkubectl (?:-|(?:annotate|apply|auth|config|create|delete|describe|edit|exec|get|label|logs|patch|rollout|scale|uncordon|version)\b)/,
  /\bhelm (?:get|history|install|list|rollback|status|uninstall|upgrade)\b/,
  /\bflux (?:check|get|reconcile|resume|suspend)\b/,
  /\bpulumi (?:cancel|config|destroy|preview|refresh|stack|up)\b/,
  /\bgit (?:-C|(?:add|bisect|cherry-pick|commit|fetch|log|merge|pull|push|rebase|revert|stash|worktree)\b)/,
  /\bbao (?:audit|list|login|namespace|operator|policy|read|status|token|write)\b/,
  /\b(?:npm run|npx|argocd app|talosctl patch) /,
  // The end of a run says once how to continue.
  /\b[Rr]un (?:it |the stage )?again\b/,
  // The manual has another path in an installed package, which docsPath returns.
  /(?<![\w/])docs\/[\w-]+\.\w+/,
];

/** The string literals of a source file, and the fixed parts of its templates. A command's help text is left out. */
function stringsOf(source: string): string[] {
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isVariableDeclaration(node) && node.name.getText() === "USAGE") return;
    // These go only into the generated pages of the manual.
    if (ts.isPropertyAssignment(node) && ["source", "examines"].includes(node.name.getText())) return;
    if (ts.isCallExpression(node) && /\.describe$/.test(node.expression.getText())) return;
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) found.push(node.text);
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest, true));
  return found;
}

function offences(source: string): string[] {
  return stringsOf(source).filter((text) => FORBIDDEN.some((pattern) => pattern.test(text)));
}

describe("the program's messages", () => {
  it("do not hard-code a command to type, the advice to run again, or a path of the manual", () => {
    const folder = join(PROJECT_ROOT, "components");
    const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(
      (file) => file.endsWith(".ts") && file !== "config/commands.ts",
    );
    assert.ok(files.includes("steps/runStep.ts"));
    const found = files.flatMap((file) =>
      offences(readFileSync(join(folder, file), "utf8"))
        .filter((text) => NO_ADVICE[file]?.test(text) !== true)
        .map((text) => `${file}: ${text}`),
    );
    assert.deepEqual(found, []);
  });

  it("are searched for hard-coded commands in strings and templates, but not in comments", () => {
    const source =
      '// kubectl get pods\nlog("Fix it, then run `pulumi up` again", `In ${a}: kubectl -n ${b} get pods`);';
    assert.deepEqual(offences(source), ["Fix it, then run `pulumi up` again", ": kubectl -n "]);
  });
});
