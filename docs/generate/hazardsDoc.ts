// Generates docs/checks.md and docs/codes.md.
import { commandLine, docsPath } from "../../components/config/commands.ts";
import { configSchema, STAGES, type MigrationConfig } from "../../components/config/configSchema.ts";
import { DELIVERIES } from "../../components/config/deliveryConfig.ts";
import { partsOf, type RemedyPart } from "../../components/config/remedy.ts";
import { resolveRemedy, type Check } from "../../components/gate/checks/check.ts";
import { checks } from "../../components/gate/checks/checks.ts";
import { applyValues } from "../../components/gate/checks/shared/remedyParts.ts";
import { CODES } from "./codes.ts";
import { toMarkdown, pageHeader, links, writePages, type Page } from "./markdown.ts";
import { everyStep } from "./stepsDoc.ts";

export const CHECKS_PAGE: Page = {
  name: "checks.md",
  lines: () => [
    ...pageHeader("Checks", "the definitions in components/gate"),
    "Each preview and each update first reads the cluster and runs these checks, which change nothing. A blocking check",
    "stops the run if it fails, or if its data cannot be read. A check for a stage after the configured stage is only",
    "reported, unless the same `stage` command goes on to that stage.",
    "While the cutover has stopped the server, the checks of later stages do not stop the run either.",
    "",
    "The remedies on this page are for a stack `prod` with the default config, and their dates are examples. The finding on",
    "your screen has your own names, and commands for the objects that were found. You can [waive](migrating.md#waivers) a",
    "check unless this page says otherwise. After the cutover, apply Helm values and restart servers only as",
    "[Changing Helm values](troubleshooting.md#changing-helm-values) describes.",
    "",
    ...(["every", ...STAGES, "rollback"] as const).flatMap(stageSection),
  ],
};

const KINDS = {
  F: "F: faults during a migration",
  H: "H: mistakes of common recipes",
  I: "I: incidents with OpenBao and the tools around it",
} as const;

export const CODES_PAGE: Page = {
  name: "codes.md",
  lines: () => [
    ...pageHeader("Codes", "docs/generate/codes.ts and the definitions of the checks and steps"),
    "When a step refuses to continue, its message ends with a code such as `[F24]`. This page explains each code.",
    "**Follow the message first**, because it has the details of your case. Then run the stage again. If OpenBao is not",
    "available, start with [In an emergency](emergency.md).",
    "",
    ...Object.entries(KINDS).flatMap(([kind, title]) => [
      `## ${title}`,
      "",
      ...Object.keys(CODES)
        .filter((code) => code.startsWith(kind))
        .flatMap(codeSection),
    ]),
  ],
};

function stageSection(stage: Check["stage"]): string[] {
  const stageChecks = checks.filter((check) => check.stage === stage);
  if (stageChecks.length === 0) return [];
  return [
    title(stage),
    "",
    ...stageChecks.flatMap((check) => [
      `### ${check.id}`,
      "",
      `- Examines: ${toMarkdown(check.examines)}`,
      `- If ignored: ${toMarkdown(check.hazard.loss)} (${links("codes.md", check.hazard.ids)})`,
      `- When it fails: ${check.severity === "block" ? "blocks" : "warns"}${check.waivable ? "" : "; cannot be waived"}`,
      ...(check.alsoRollback === true ? ["- Also runs before a rollback"] : []),
      ...(check.skippedInOutage === true ? ["- Skipped in a run that ends an outage"] : []),
      ...(check.rollbackModes === undefined ? [] : [`- Rollback modes: ${check.rollbackModes.join(", ")}`]),
      ...(check.followersOnly === true ? ["- Skipped with `replicas: 1`"] : []),
      ...remedyMarkdown(check),
      "",
    ]),
  ];
}

/**
 * Returns the check's remedy for Flux, followed by the remedy for each other delivery that has a different
 * one.
 */
function remedyMarkdown(check: Check): string[] {
  const flux = remedyParts(check, "flux");
  const others = DELIVERIES.map((delivery) => ({ delivery, parts: remedyParts(check, delivery) })).filter(
    ({ parts }) => JSON.stringify(parts) !== JSON.stringify(flux),
  );
  return [
    ...listItem("To fix it:", flux),
    ...others.flatMap(({ delivery, parts }) => listItem(`To fix it with \`delivery: ${delivery}\`:`, parts)),
  ];
}

/**
 * Returns the check's remedy for the default config. Each delivery's instruction for applying Helm values is
 * replaced with one neutral sentence, so that it does not make the remedies differ.
 */
function remedyParts(check: Check, delivery: MigrationConfig["delivery"]): readonly RemedyPart[] {
  const config = configSchema.parse({ stage: "network", delivery });
  const parts = partsOf(resolveRemedy(check, config, "2030-01-01T00:00:00Z"));
  return parts.map((part) =>
    part === applyValues(config) ? "Apply the values with your delivery tool." : part,
  );
}

function listItem(label: string, parts: readonly RemedyPart[]): string[] {
  const place = { stack: "prod", namespace: "openbao", installed: true };
  const lines = [`- ${label}`];
  for (const part of parts) {
    if (typeof part !== "string") {
      const [language, code] =
        "tool" in part ? ["sh", [withInstalledPaths(commandLine(part, place))]] : ["text", part.snippet];
      lines.push(...[`\`\`\`${language}`, ...code, "```"].map((line) => `  ${line}`));
    } else if (lines.at(-1) === "  ```") lines.push(`  ${toMarkdown(part)}`);
    else lines.push(`${lines.pop()} ${toMarkdown(part)}`);
  }
  return lines;
}

/** The page shows commands for an installed project, where the files of docs/ are inside the package. */
function withInstalledPaths(command: string): string {
  return command.replaceAll(" docs/", ` ${docsPath("", true)}`);
}

function title(stage: Check["stage"]): string {
  if (stage === "rollback") return "## Before a rollback";
  return stage === "every" ? "## In every stage" : `## Before stage ${stage}`;
}

function codeSection(code: string): string[] {
  const [cause, remedy] = CODES[code]!;
  const ids = (guards: readonly { readonly id: string }[]) => guards.map(({ id }) => id);
  const ownChecks = ids(checks.filter(({ hazard }) => hazard.ids.includes(code)));
  const steps = ids(everyStep().filter(({ hazards }) => hazards.includes(code)));
  return [
    `### ${code}`,
    "",
    `- Cause: ${toMarkdown(cause)}`,
    `- Remedy: ${toMarkdown(remedy)}`,
    ...(ownChecks.length === 0 ? [] : [`- Checks: ${links("checks.md", ownChecks)}`]),
    ...(steps.length === 0 ? [] : [`- Steps: ${links("steps.md", steps)}`]),
    "",
  ];
}

if (import.meta.main) void writePages(CHECKS_PAGE, CODES_PAGE);
