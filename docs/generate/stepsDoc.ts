// Generates docs/steps.md. The order of the steps comes from the plan, and each description from the header
// comment of the step's file.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { MIGRATION_STAGES } from "../../components/config/configSchema.ts";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { findStepFile, loadStep } from "../../components/steps/loadStep.ts";
import { passedStep, planSteps } from "../../components/run/plan.ts";
import { storedName } from "../../components/run/stepInput.ts";
import type { StepRecord } from "../../components/run/stepRecord.ts";
import { toMarkdown, pageHeader, links, type Page } from "./markdown.ts";
import { stepTitle } from "../../components/run/stepTitles.ts";

export const STEPS_PAGE: Page = {
  name: "steps.md",
  lines() {
    const steps = everyStep();
    const section = (step: StepRecord) =>
      stepSection(
        step,
        readFileSync(join(PROJECT_ROOT, "components/steps", findStepFile(step.script)!), "utf8"),
      );
    return [
      ...pageHeader("Steps", "components/run/plan.ts and the header comment of each step's file"),
      "The [stages](concepts.md) consist of these steps, in this order. Each step first checks whether its work is already done, and",
      "verifies the result at the end. `openbao-0` stands for your first server, and `N` for each follower. Where a step names",
      "Flux or the HelmRelease and you use [another delivery](delivery.md), Helm or your own tool plays that role.",
      "",
      ...[...new Set(steps.map(({ stage }) => stage))].flatMap((stage) => [
        `## Steps of ${stage}`,
        "",
        ...steps.filter((step) => step.stage === stage).flatMap(section),
      ]),
      "## After each stage",
      "",
      ...section({ ...passedStep(MIGRATION_STAGES[0]), id: "passed-STAGE" }),
      ...BY_HAND,
    ];
  },
};

const BY_HAND = `## A step by hand

A step reads its input as JSON from the environment variable \`OPENBAO_MIGRATION_STEP\`. The input contains no secrets. The schema is in
\`components/run/stepInput.ts\`. Run the step in the project's folder, and never while \`pulumi up\` is running. Set
\`OPENBAO_MIGRATION_STACK\` to your stack's name, which the step uses in the commands that it prints. Set
\`OPENBAO_MIGRATION_NAMESPACE_UID\` to the uid of the namespace, so that the step refuses any other cluster.

\`\`\`sh
OPENBAO_MIGRATION_STEP='{"step":"services","namespace":"openbao","release":"openbao","replicas":3,
  "keySecret":{"name":"openbao-unseal","unsealKey":"unseal-key","rootToken":"root-token"},
  "podTimeoutSeconds":300,"copyTimeoutSeconds":3600}' \\
  node components/steps/launch.mjs services
\`\`\`

The last argument is the name of the step's file. Add \`context\`, \`delivery\`, \`path\` (the value of \`carry\`), \`tls\`, \`unseal\`, \`keyFile\` and \`tokenFile\` if your config has
them. Also add the fields that the step lists under "Input".
`.split("\n");

function planForMethod(method: keyof typeof MIGRATION_METHODS): StepRecord[] {
  // A plan for two nodes has exactly one follower, whose steps stand for those of every follower.
  return planSteps(2, MIGRATION_METHODS[method]).map((step) => ({
    ...step,
    id: step.id.replace(/-1$/, "-N"),
  }));
}

/** Describes a migration method for users. The name "restore-file" is internal, and no config key accepts it. */
function describeMethod(method: keyof typeof MIGRATION_METHODS): string {
  if (method === "restore-file") return "`restore` (snapshot from a file)";
  return method === "restore" ? "`restore` (snapshot from the server)" : `\`${method}\``;
}

const METHODS = Object.keys(MIGRATION_METHODS) as (keyof typeof MIGRATION_METHODS)[];

/**
 * Returns the steps of all migration methods without duplicates, in an order that is consistent with each migration
 * method's own order.
 */
export function everyStep(): StepRecord[] {
  const all: StepRecord[] = [];
  for (const steps of METHODS.map(planForMethod)) {
    steps.forEach((step, at) => {
      if (all.some(({ id }) => id === step.id)) return;
      const next = steps.slice(at + 1).find((later) => all.some(({ id }) => id === later.id));
      const place = all.findLastIndex(({ id, stage }) =>
        next?.stage === step.stage ? id === next.id : stage === step.stage,
      );
      all.splice(place < 0 ? all.length : next?.stage === step.stage ? place : place + 1, 0, step);
    });
  }
  return all;
}

/**
 * Returns the Markdown section for one step.
 * @throws Error if the step's file does not begin with a "Before: ... After: ..." comment
 */
function stepSection({ id, script, needs, hazards }: StepRecord, source: string): string[] {
  const comment = /^(?:\/\/.*\n)+/.exec(source)?.[0].replace(/\s*^\/\/ */gm, " ") ?? "";
  const [, before, after = ""] = /Before: (.*) After: (.*)/.exec(comment) ?? [];
  if (before === undefined)
    throw new Error(`${script}.ts must begin with "// Before: ..." and "// After: ..."`);
  const methods = METHODS.filter((method) => planForMethod(method).some((step) => step.id === id));
  const only = [
    ...(methods.length % METHODS.length === 0
      ? []
      : [`migration method ${methods.map(describeMethod).join(", ")}`]),
    ...(needs === undefined ? [] : [needs]),
  ];
  const reads = loadStep(script).reads.map((name) => `\`${storedName(name)}\``);
  return [
    `### ${id}`,
    "",
    `- On the screen: ${stepTitle(id)}`,
    `- Needs: ${toMarkdown(before)}`,
    `- Result: ${toMarkdown(after)}`,
    ...(only.length === 0 ? [] : [`- Only with: ${only.join("; ")}`]),
    `- File: \`${script}\`.${reads.length === 0 ? "" : ` Input: ${reads.join(", ")}.`} Related codes: ${links("codes.md", hazards)}`,
    "",
  ];
}
