import * as pulumi from "@pulumi/pulumi";
import { z } from "zod";
import { type MigrationConfig, REHEARSAL_STACK } from "../../../config/configSchema.ts";
import { parseEvidence, type Evidence } from "../../../run/evidence/evidence.ts";
import { evidenceFile, readEvidenceFile } from "../../../run/evidence/evidenceFile.ts";
import { clean } from "../../../text/text.ts";

/**
 * The record of the stages that a rehearsal (a test migration) has passed, from another Pulumi stack or from
 * a file, or the reason why there is no usable record.
 */
export type RehearsalView =
  | { readonly stack: string; readonly evidence: Evidence }
  | { readonly file: string; readonly evidence: Evidence }
  | { readonly stack?: string; readonly fault: string };

/**
 * Reads the record that a rehearsal (a test migration) has passed. It comes from the file that `rehearse
 * --like STACK` writes after rehearsing with this stack's config, or from an output of the Pulumi stack
 * `stack`. If both exist, the newer one is returned.
 * @param folder the folder of the Pulumi project
 * @returns undefined if the config marks this stack as the rehearsal. The stack's name plays no part in that.
 */
export async function readRehearsal(
  { stack, throwAway }: Pick<MigrationConfig["rehearsal"], "stack" | "throwAway">,
  folder = process.cwd(),
): Promise<RehearsalView | undefined> {
  if (throwAway) return undefined;
  const file = evidenceFile(pulumi.getStack());
  const kept = readEvidenceFile(folder, pulumi.getStack()) ?? { fault: `there is no ${file}` };
  const inFile = "fault" in kept ? kept : { file, ...kept };
  if (stack === undefined) return inFile;
  const exported = await readStack(stack);
  if ("evidence" in inFile)
    return exported !== undefined && lastPassed(exported) > lastPassed(inFile) ? exported : inFile;
  // The project's template names this stack, so its absence is no mistake of the user's.
  if (exported === undefined && stack === REHEARSAL_STACK) return inFile;
  if (exported === undefined)
    return {
      stack,
      fault: `${inFile.fault}, and the stack in the config key rehearsal.stack does not exist`,
    };
  return "fault" in exported
    ? { stack, fault: `${inFile.fault}. Stack ${stack}: ${exported.fault}` }
    : exported;
}

function lastPassed(view: RehearsalView): number {
  const stages = "evidence" in view ? Object.values(view.evidence.stages) : [];
  return Math.max(0, ...stages.map(({ passedAt }) => Date.parse(passedAt)));
}

/**
 * Reads the output "evidence" of another Pulumi stack, which lists the stages that a rehearsal has passed
 * there. It calls the function behind pulumi.StackReference directly, because the class would end the program
 * on a missing stack before the other findings are shown (ADR 5).
 * @returns undefined if this project has no such stack, which is normal before the first rehearsal
 */
async function readStack(stack: string): Promise<RehearsalView | undefined> {
  if (isThisStack(stack)) return { stack, fault: `stack "${stack}" is this stack itself` };
  try {
    const parsed = parseEvidence((await outputsOf(stack))?.["evidence"]);
    return "evidence" in parsed ? { stack, evidence: parsed.evidence } : { stack, fault: parsed.fault };
  } catch (error) {
    const said =
      error instanceof Error ? error.message.replace(/^invocation of \S+ returned an error: /, "") : "";
    const why = clean(said || "no answer", 200);
    if (why.includes("unknown stack") && shortName(stack) !== undefined) return undefined;
    return { stack, fault: `the stack's outputs cannot be read: ${why}${oldLayoutHint(stack)}` };
  }
}

const stackTarget = z.object({ context: z.string(), namespace: z.string(), namespaceUid: z.string() });

/**
 * The stack output "target", which identifies the cluster and namespace that the stack's state belongs to.
 */
export type StackTarget = z.infer<typeof stackTarget>;

/**
 * Reads the output "target" of this stack's last update. Returns undefined if there was no update, or if the
 * user's own Pulumi program does not export that output.
 */
export async function readStackTarget(): Promise<StackTarget | undefined> {
  const outputs = await outputsOf(`${pulumi.getOrganization()}/${pulumi.getProject()}/${pulumi.getStack()}`);
  return stackTarget.safeParse(outputs?.["target"]).data;
}

type Outputs = Readonly<Record<string, unknown>> | undefined;

/**
 * Reads a stack's outputs. If the fully qualified name fails, it tries the short name, because a self-managed
 * backend from before Pulumi 3.61 knows stacks only by their short name.
 */
async function outputsOf(stack: string): Promise<Outputs> {
  const read = async (name: string) => {
    const answer: unknown = await pulumi.runtime.invoke("pulumi:pulumi:readStackOutputs", { name });
    return (answer as { outputs?: Outputs } | undefined)?.outputs;
  };
  try {
    return await read(stack);
  } catch (error) {
    const name = shortName(stack);
    if (name === undefined) throw error;
    return read(name).catch(() => Promise.reject(error as Error));
  }
}

/**
 * Returns the short name of a stack of this project in a self-managed backend, which always uses the organization
 * "organization". In Pulumi Cloud, the short name could refer to a different stack.
 */
function shortName(stack: string): string | undefined {
  const [organization, project, name] = stack.split("/");
  return organization === "organization" && project === pulumi.getProject() ? name : undefined;
}

function oldLayoutHint(stack: string): string {
  if (!stack.includes("/")) return "";
  const name = stack.split("/").at(-1);
  return `. If the backend is self-managed and older than Pulumi 3.61, the stack's name is "${name}" alone: set that, or upgrade the backend's state`;
}

/** Returns true if `stack`, given as NAME or ORG/PROJECT/NAME, is the running stack. */
function isThisStack(stack: string): boolean {
  const parts = stack.split("/");
  const project = parts.length > 1 ? parts.at(-2) : pulumi.getProject();
  return parts.at(-1) === pulumi.getStack() && project === pulumi.getProject();
}
