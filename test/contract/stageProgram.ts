import { local } from "@pulumi/command";
import * as pulumi from "@pulumi/pulumi";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readConfig } from "../../config.ts";
import { PROJECT } from "../../components/config/configSchema.ts";
import { passGate } from "../../components/gate/gate.ts";
import { readRehearsal } from "../../components/gate/read/backup/readRehearsal.ts";
import { inProduction, SECRET, standaloneFixture } from "../support/fixtures/gateFixture.ts";

/**
 * Runs the program's real gate on a cluster in memory. Stack "dev" exports the evidence from a file, and
 * stack "prod" requires it.
 */
export default async function program() {
  const at = (name: string) => join(process.cwd(), name);
  if (pulumi.getStack() === "dev") {
    return { evidence: JSON.parse(readFileSync(at("evidence.json"), "utf8")) as unknown };
  }
  const fixture = inProduction(standaloneFixture());
  if (existsSync(at("moved"))) fixture.patch(SECRET, { metadata: { labels: { touched: "yes" } } });
  type Named = Parameters<typeof readRehearsal>[0];
  const named = new pulumi.Config(PROJECT).getObject<Partial<Named>>("rehearsal");
  try {
    const rehearsal = () => readRehearsal({ throwAway: false, ...named });
    // The evidence comes from the real Pulumi, so the config's time limit applies, and not the one for fakes.
    const { groupTimeoutMs: _forFakes, ...access } = fixture.access;
    await passGate(readConfig(), { ...access, now: new Date(), rehearsal });
    new local.Command("act", { create: "sh act.sh" });
  } catch (error) {
    await pulumi.log.error((error as Error).message);
    process.exitCode = 1;
  }
  return {};
}
