// Implements `rehearse --like STACK`, which imitates the OpenBao server of a production Pulumi stack. It
// derives the rehearsal's options from that server. Afterwards it saves the evidence file, which tells the
// production stack that the rehearsal passed.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { stackConfig, stackName } from "../../components/cli/stackFile.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import { withLiveAccess } from "../../components/gate/read/liveAccess.ts";
import { evidenceFile } from "../../components/run/evidence/evidenceFile.ts";
import { countsForVersion } from "../../components/run/evidence/testBuild.ts";
import { SOURCE_NAMESPACES } from "../source/install.ts";
import type { SourceParts } from "../source/sourceParts.ts";
import { derive, type Derived } from "./derive.ts";
import { likeChart } from "./likeChart.ts";
import { unrehearsedSteps } from "./likeSteps.ts";
import { readProduction, type Production } from "./production.ts";
import { saveValuesUnlessEdited } from "./valuesFile.ts";
import { own, stackCommandLine, docsPath } from "../../components/config/commands.ts";

/**
 * An environment variable for this project's tests, which have only one cluster. It allows production to run
 * in another namespace of the rehearsal's cluster.
 */
export const SAME_CLUSTER = "OPENBAO_RAFT_MIGRATION_TEST_SAME_CLUSTER";

/**
 * Options that the user may not set when the rehearsal imitates a production stack (`--like STACK`).
 * Production accepts a passed rehearsal only if these settings were the same as its own.
 */
const FIXED = ["carry", "delivery", "replicas", "tls", "probe"];

type Log = (line: string) => void;

/**
 * Reads the production server that the rehearsal is to imitate, which belongs to the Pulumi stack that
 * `--like` names. Returns undefined without that option.
 * @param output the folder for the derived Helm values and the evidence
 * @throws Error if the options conflict, or if the server cannot be read or imitated
 */
export async function readLikeness(
  args: readonly string[],
  log: Log,
  folder = process.cwd(),
  output = folder,
): Promise<Likeness | undefined> {
  const { values } = parseArgs({ args: [...args], options: { like: { type: "string" } }, strict: false });
  if (values.like === undefined) return undefined;
  const usage = `Name the stack of your server: ${stackCommandLine(own("rehearse"), "prod")}`;
  const stack = stackName([typeof values.like === "string" ? values.like : undefined], usage);
  const fixed = FIXED.filter((flag) => flag in values).map((flag) => `--${flag}`);
  if (fixed.length > 0)
    throw new Error(
      `--like ${stack} with ${fixed.join(", ")}: this setting is read from stack ${stack}, which accepts only a rehearsal with the same setting; leave it out`,
    );
  const config = stackConfig(folder, stack);
  if (config.rehearsal.throwAway)
    throw new Error(`--like ${stack}: that stack is a rehearsal itself. ${usage}`);
  const production = await withLiveAccess(config, (access) => readProduction(config, access)).catch(
    (cause: unknown) => {
      const why = (cause as Error).message;
      throw new Error(
        `--like ${stack}: its server cannot be read: ${why}\nFor details, run:\n  ${stackCommandLine(own("status"), stack)}`,
        { cause },
      );
    },
  );
  return new Likeness(stack, production, output, log);
}

/** The setup of a rehearsal that imitates the OpenBao server of a production Pulumi stack. */
export class Likeness {
  readonly derived: Derived;
  /** The Helm values from the file beside the stack's config, including any edits by the user. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly stack: string;
  private readonly production: Production;
  private readonly folder: string;
  private readonly log: Log;

  /** @throws Error if the rehearsal cannot imitate this server */
  constructor(stack: string, production: Production, folder: string, log: Log) {
    this.stack = stack;
    this.production = production;
    this.folder = folder;
    this.log = log;
    try {
      this.derived = derive(production);
    } catch (cause) {
      const remedy = `Rehearse with your own release instead (${docsPath("rehearsal.md#with-your-own-release")})`;
      throw new Error(
        `--like ${stack}: the rehearsal cannot imitate this server: ${(cause as Error).message}. ${remedy}`,
        { cause },
      );
    }
    const { file, values, isEdited } = saveValuesUnlessEdited(folder, stack, this.derived.values);
    this.values = values;
    log(`like stack ${stack}: chart ${this.derived.chart}, ${this.derived.words.join(" ")}`);
    log(
      isEdited
        ? `you have changed ${file}, so the rehearsal uses it unchanged; delete it to derive the Helm values from your server again`
        : `the Helm values derived from your server are in ${file}`,
    );
  }

  /**
   * Returns the path of the chart version that production runs, or undefined if production runs the stand-in
   * chart.
   */
  chart(runDir: string): Promise<string | undefined> {
    return likeChart(this.derived.chart, this.production.chart, runDir, this.log);
  }

  /** @throws Error if `--openbao` or `--chart` selects a different version than production runs */
  refuseOtherVersions(parts: Pick<SourceParts, "openbao" | "chart">): void {
    const fits = {
      openbao: countsForVersion(parts.openbao.version, this.derived.openbao),
      chart: parts.chart.version === this.derived.chart,
    };
    for (const part of ["openbao", "chart"] as const)
      if (!fits[part])
        throw new Error(
          `--${part}: found version ${parts[part].version}; expected ${this.derived[part]}, which stack ${this.stack} runs. That stack accepts only a rehearsal with the same version`,
        );
  }

  /**
   * Throws if `kube` is connected to production's cluster. It compares the uid of the StatefulSet, because
   * two kubeconfig contexts may point to the same cluster.
   */
  async refuseSameCluster(kube: KubeClient, environment = process.env): Promise<void> {
    const { config, statefulSet } = this.production;
    const found = await kube.find(`${statefulSetsPath(config.namespace)}/${config.release}`);
    if (found === undefined || found.metadata?.uid !== statefulSet.metadata?.uid) return;
    if (environment[SAME_CLUSTER] === "1" && !SOURCE_NAMESPACES.includes(config.namespace)) return;
    throw new Error(
      `--like ${this.stack}: the rehearsal would run on the cluster of stack ${this.stack} itself, so it stopped. Nothing was changed there. ` +
        "Give --context the name of another cluster, which you can throw away",
    );
  }

  /** Lists what a passed rehearsal with this journal has left out, beginning with production's steps. */
  notRehearsed(journal: readonly { readonly step: string }[]): string[] {
    const rehearsed = journal.map(({ step }) => step);
    return [...unrehearsedSteps(this.production.config, rehearsed), ...this.derived.notRehearsed];
  }

  /**
   * Writes the evidence file, which records that the rehearsal passed. The production stack checks this file
   * before it runs a stage.
   */
  saveEvidence(evidence: unknown): void {
    const file = evidenceFile(this.stack);
    writeFileSync(join(this.folder, file), `${JSON.stringify(evidence, undefined, 2)}\n`);
    const next = stackCommandLine(own("status"), this.stack);
    this.log(
      `the evidence is in ${file}; commit it if another machine runs the stages. To see what to do next, run:\n  ${next}`,
    );
  }
}
