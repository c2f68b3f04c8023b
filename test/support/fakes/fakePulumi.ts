import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  PLANS,
  type Position,
  type StageIo,
  type UndoObstacle,
} from "../../../components/cli/stage/stageRun.ts";
import { MIGRATION_STAGES, type Stage } from "../../../components/config/configSchema.ts";
import { BOUND_PLAN, type Screen } from "../../../components/gate/approval/boundPlan.ts";
import { VERBOSE } from "../../../components/gate/report.ts";
import { tempFolder } from "../tempFolder.ts";
import type { Decision } from "../../../components/gate/approval/decisions.ts";

/**
 * A fake of Pulumi for the command `stage`. Its preview writes both plan files, and its update checks for
 * them.
 */
export class FakePulumi implements StageIo {
  readonly folder = tempFolder("stage");
  readonly calls: string[][] = [];
  readonly said: string[] = [];
  readonly printed: string[] = [];
  readonly passphrases: (string | undefined)[] = [];
  answer: string | undefined = "yes";
  typed: string | undefined = "correct horse";
  asked = 0;
  previewCode = 0;
  upCode = 0;
  configStage = "backup";
  stageInFile: Stage | undefined;
  screen: Screen | undefined;
  readonly ends: string[] = [];
  readonly questions: string[] = [];
  gateRan = true;
  seenByUp: boolean[] = [];
  verbose: (string | undefined)[] = [];

  takenBack = false;
  down: boolean | UndoObstacle = false;
  hasTerminal = true;
  position: Position | undefined;
  readPosition = () => Promise.resolve(this.position);
  requestsRollback = () => false;
  isLocked = () => false;
  isInterrupted = () => false;
  isRolledBack = () => Promise.resolve(this.takenBack);
  isDownInCutover = () => Promise.resolve(this.down);
  openOutage: StageIo["openOutage"] = () => Promise.resolve(undefined);
  canUndoAlone = () => true;
  rehearsalObstacle: StageIo["rehearsalObstacle"] = () => undefined;
  rehearsalCluster: StageIo["rehearsalCluster"] = () => undefined;
  rehearse = () => Promise.resolve(false);
  readonly decided: Decision["id"][] = [];
  applyDecision = ({ id }: Decision): Promise<void> => Promise.resolve(void this.decided.push(id));

  pulumi(args: readonly string[], env: Readonly<Record<string, string>>): Promise<number> {
    this.calls.push([...args]);
    this.verbose.push(env[VERBOSE]);
    this.passphrases.push(env["PULUMI_CONFIG_PASSPHRASE"]);
    const bound = env[BOUND_PLAN] ?? "";
    const operations = args[args.findIndex((word) => ["--save-plan", "--plan"].includes(word)) + 1]!;
    if (args[0] === "up") {
      this.seenByUp = [existsSync(bound), existsSync(operations)];
      return Promise.resolve(this.upCode);
    }
    if (this.gateRan) {
      const plan = {
        format: 1,
        stack: "prod",
        stage: this.configStage,
        takenAt: "t",
        facts: {},
        report: { a: 1 },
        screen: this.screen,
      };
      writeFileSync(bound, JSON.stringify(plan));
    }
    if (args.includes("--save-plan")) writeFileSync(operations, "{}");
    return Promise.resolve(this.previewCode);
  }

  discardTypedAhead(): Promise<void> {
    return Promise.resolve();
  }

  ask(question: string): Promise<string | undefined> {
    this.questions.push(question);
    return Promise.resolve(this.answer);
  }

  askHidden(): Promise<string | undefined> {
    this.asked++;
    return Promise.resolve(this.typed);
  }

  show(text: string): void {
    this.said.push(text);
  }

  print(line: string): void {
    this.printed.push(line);
  }

  showErrors(): void {
    this.ends.push("errors");
  }

  showStatus(): Promise<void> {
    this.ends.push("status");
    return Promise.resolve();
  }

  writeReport(): Promise<void> {
    this.ends.push("report");
    return Promise.resolve();
  }

  configuredStage(): Stage | undefined {
    return this.stageInFile;
  }

  /**
   * Summarises each call as the config keys that it sets, in the stack's file or in a draft, and then its
   * verb.
   */
  shortCalls(): string[] {
    return this.calls.flatMap((call) => [
      ...call
        .filter((_, at) => call[at - 1] === "--config")
        .map((pair) => `${call.includes("--config-file") ? "draft" : "set"} ${pair.split(":")[1]}`),
      call[0]!,
    ]);
  }

  withStackFile(): this {
    writeFileSync(join(this.folder, "Pulumi.prod.yaml"), "config: {}\n");
    return this;
  }

  left(): string[] {
    const plans = join(this.folder, PLANS);
    return existsSync(plans) ? readdirSync(plans).filter((name) => name !== ".gitignore") : [];
  }
}

/** A migration whose config names `configured`, and whose first `passed` stages have passed. */
export function positionAt(configured: Stage, passed: number): Position {
  return {
    configured,
    isRolledBack: false,
    stages: MIGRATION_STAGES.map((stage, at) => ({ stage, state: at < passed ? "passed" : "to do" })),
    servers: [{ pod: "openbao-0", state: "active", storage: passed < 3 ? "file" : "raft" }],
  };
}
