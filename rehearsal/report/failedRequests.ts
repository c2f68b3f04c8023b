import type { RunReport } from "./runReport.ts";

/** OpenBao is stopped on purpose in these stages. */
const WITH_OUTAGE = ["cutover", "rollback"];
/** These stages stop no server, even in a rehearsal that has planned outages. */
const WITHOUT_OUTAGE = ["network", "backup"];

/**
 * Counts and describes the client's failed requests in all stages except the cutover and the rollback.
 * Returns undefined if no client ran during those other stages.
 */
export function failedOutsideCutover({
  stages,
  hasPlannedOutages,
}: Pick<RunReport, "stages" | "hasPlannedOutages">):
  { readonly count: number; readonly text: string } | undefined {
  const measured = stages.flatMap(({ name, failedRequests }) =>
    WITH_OUTAGE.includes(name) || !Number.isFinite(failedRequests)
      ? []
      : [{ name, count: Number(failedRequests) }],
  );
  if (measured.length === 0) return undefined;
  const count = measured.reduce((sum, stage) => sum + stage.count, 0);
  if (count === 0) return { count, text: "0 (aim: 0)" };
  const affected = measured.filter((stage) => stage.count > 0);
  const where = affected.map((stage) => `${stage.count} in stage ${stage.name}`);
  const isExpected =
    hasPlannedOutages === true && affected.some(({ name }) => !WITHOUT_OUTAGE.includes(name));
  const expected = isExpected ? " This rehearsal stops servers on purpose, so some are expected." : "";
  return {
    count,
    text: `${count} (aim: 0): ${where.join(", ")}. They do not decide the verdict.${expected}`,
  };
}
