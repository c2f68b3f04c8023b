// docs/checks.md and docs/codes.md.
import { STAGES } from "../../components/config/configSchema";
import type { Check } from "../../components/gate/checks/check";
import { checks } from "../../components/gate/checks/checks";
import { CODES } from "./codes";
import { escaped, head, links, writePages, type Page } from "./markdown";
import { everyStep } from "./stepsDoc";
import { UNDETECTABLE_HAZARDS } from "./undetectableHazards";

export const CHECKS_PAGE: Page = {
  name: "checks.md",
  lines: () => [
    ...head("Checks", "the records in components/gate/checks"),
    "Each preview and each update looks at the cluster once, runs these checks and changes nothing. A check that blocks",
    "stops the run if it fails, and also if the cluster does not give the answer. If you have not reached a check's stage",
    "yet, it is only reported. While the cutover has the server down, checks of later stages do not stop it either.",
    "",
    "The finding on your screen has the remedy with your own names in it. You can [waive](migrating.md#waivers) a check",
    "unless this page says otherwise.",
    "",
    ...(["every", ...STAGES, "rollback"] as const).flatMap(stageSection),
  ],
};

const KINDS = {
  F: "F: faults during a move",
  H: "H: mistakes of common recipes",
  I: "I: incidents with OpenBao and the tools around it",
} as const;

export const CODES_PAGE: Page = {
  name: "codes.md",
  lines: () => [
    ...head("Codes", "docs/generate/codes.ts and the records of the checks and steps"),
    "A step that refuses ends its message with a code, such as `[F24]`. **Do what the message says first:** it knows your",
    "case, and a code stands for a whole kind. Then run the stage again. If clients are not served, begin with",
    "[OpenBao is down](troubleshooting.md#openbao-is-down).",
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
  const mine = checks.filter((check) => check.stage === stage);
  if (mine.length === 0) return [];
  return [
    title(stage),
    "",
    ...mine.flatMap((check) => [
      `### ${check.id}`,
      "",
      `- Looks at: ${escaped(check.observe)}`,
      `- If ignored: ${escaped(check.hazard.loss)} (${links("codes.md", check.hazard.ids)})`,
      `- To fix it: ${escaped(check.remedy)}`,
      `- When it fails: ${check.severity === "block" ? "blocks" : "warns"}${check.waivable ? "" : "; cannot be waived"}`,
      ...(check.alsoRollback === true ? ["- Also before a rollback"] : []),
      ...(check.ways === undefined ? [] : [`- Ways back: ${check.ways.join(", ")}`]),
      ...(check.followersOnly === true ? ["- Not with `replicas: 1`"] : []),
      "",
    ]),
  ];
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
    `- Cause: ${escaped(cause)}`,
    `- Remedy: ${escaped(remedy)}`,
    ...(ownChecks.length === 0 ? [] : [`- Checks: ${links("checks.md", ownChecks)}`]),
    ...(steps.length === 0 ? [] : [`- Steps: ${links("steps.md", steps)}`]),
    ...UNDETECTABLE_HAZARDS.filter((one) => one.ids.includes(code)).map(
      ({ why, instead }) => `- A preview cannot see all of it: ${escaped(why)}. Instead, ${escaped(instead)}`,
    ),
    "",
  ];
}

if (require.main === module) void writePages(CHECKS_PAGE, CODES_PAGE);
