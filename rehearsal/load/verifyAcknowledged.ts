import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { baoSession } from "../source/baoSession.ts";
import { inParallel } from "../source/inParallel.ts";
import { acknowledgedSequences, type LoadLog } from "./loadLog.ts";

const CONCURRENCY = 8;

/** The result of reading back the writes that OpenBao acknowledged to the client. */
export interface AcknowledgedCheck {
  readonly checked: number;
  /** Sequence numbers of the writes that no longer exist. */
  readonly lost: readonly number[];
  /** Sequence numbers of the writes whose path now contains a different value. */
  readonly wrong: readonly number[];
}

/**
 * Reads each acknowledged write of `log` from the node `bao`, and checks the sequence number in its value.
 * @param token a token that may read below the log's prefix
 * @throws Error if a read returns a status other than 200 or 404, which shows neither that the write exists
 * nor that it is lost
 */
export async function verifyAcknowledged(
  bao: OpenBao,
  token: string,
  log: LoadLog,
): Promise<AcknowledgedCheck> {
  const session = baoSession(bao, token);
  const sequences = acknowledgedSequences(log);
  if (log.prefix === "" && sequences.length > 0) {
    throw new Error("the load's log has no start line, so the path of its writes is not known");
  }
  const lost: number[] = [];
  const wrong: number[] = [];
  await inParallel(sequences, CONCURRENCY, async (sequence) => {
    const answer = await session.reply("GET", `${log.prefix}/${sequence}`, undefined, [404]);
    const storedSequence = (answer.body as { data?: { data?: { seq?: unknown } } } | undefined)?.data?.data
      ?.seq;
    if (answer.status === 404) lost.push(sequence);
    else if (storedSequence !== sequence) wrong.push(sequence);
  });
  const ascending = (a: number, b: number) => a - b;
  return { checked: sequences.length, lost: lost.sort(ascending), wrong: wrong.sort(ascending) };
}
