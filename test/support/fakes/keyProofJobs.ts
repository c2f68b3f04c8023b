import { createHash } from "node:crypto";
import type { V1Job } from "@kubernetes/client-node";
import { fileOfJob, podOfJob } from "./jobsEnd.ts";
import type { SealedStore } from "../fixtures/sealedStore.ts";
import { type StepFixture, JOBS } from "../fixtures/stepContext.ts";

const JOB = `${JOBS}/openbao-raft-key-proof`;

/**
 * Imitates the Job controller: each Job ends at once, with the requested slice of the store's keys and
 * keyring.
 */
export function provesKeys(
  fixture: StepFixture,
  store: SealedStore,
  size = 3000,
  exitCode = 0,
): { seen: number } {
  const { storedKeys, keyring } = store.entries;
  const text = `${storedKeys?.toString("base64") ?? ""}.${keyring.toString("base64")}`;
  const count = { seen: 0 };
  fixture.kube.onWrite(({ verb, path, body }) => {
    if (verb !== "create" || path !== JOBS) return;
    count.seen++;
    const offset = Number(fileOfJob(body as V1Job, "offset"));
    const slice = text.slice(offset, offset + size);
    const digest = createHash("sha256").update(text).digest("hex");
    const message =
      exitCode === 0
        ? JSON.stringify({ largest: offset === 0 ? 2_000_000 : 0, total: text.length, digest, slice })
        : "{}";
    fixture.kube.put(JOB, {
      ...(body as object),
      status: { conditions: [{ type: exitCode === 0 ? "Complete" : "Failed", status: "True" }] },
    });
    podOfJob(fixture.kube, "openbao-raft-key-proof", { exitCode, message });
  });
  return count;
}
