// A model of the Job controller. A Job goes on after the run that created it has died.
import type { V1Job } from "@kubernetes/client-node";
import { createHash } from "node:crypto";
import type { FakeKube } from "../fakes/fakeKube.ts";
import { UNSEAL_KEY } from "../fixtures/gateFixture.ts";
import { sealedStore } from "../fixtures/sealedStore.ts";
import { JOBS, PODS } from "../fixtures/stepContext.ts";
import { podOfJob } from "../fakes/jobsEnd.ts";
import type { Servers } from "./servers.ts";
import type { ScriptResult, Volume } from "./volume.ts";

const { storedKeys, keyring } = sealedStore({ unsealKey: Buffer.from(UNSEAL_KEY, "hex") }).entries;
const slice = `${storedKeys!.toString("base64")}.${keyring.toString("base64")}`;
const KEY_PROOF = {
  total: slice.length,
  slice,
  digest: createHash("sha256").update(slice).digest("hex"),
};

export function runJobs(kube: FakeKube, volume: Volume, servers: Servers): void {
  const logs = new Map<string, string>();
  const timers = new Map<string, NodeJS.Timeout>();
  kube.answer("lines", /-x\/log$/, (path) => logs.get(path.split("/").at(-2)!) ?? "");

  function end(name: string, [exitCode, facts]: ScriptResult): void {
    const conditions = [{ type: exitCode === 0 ? "Complete" : "Failed", status: "True" }];
    const { metadata, spec } = kube.peek<V1Job>(`${JOBS}/${name}`)!.spec!.template;
    podOfJob(kube, name, { exitCode, message: JSON.stringify(facts) });
    kube.patch(`${PODS}/${name}-x`, {
      metadata: { labels: metadata!.labels },
      spec,
      status: { phase: exitCode === 0 ? "Succeeded" : "Failed" },
    });
    kube.patch(`${JOBS}/${name}`, { status: { conditions } });
  }

  function startTestServer(name: string, start: number): void {
    const pod = `${name}-x`;
    if (start > 3) {
      volume.hasFileTables = true;
      return end(name, [0, { tables: 4 }]);
    }
    logs.set(pod, `@facts {}\n@start ${start}\n@open ${start}`);
    const onSealed = () => {
      servers.stop(pod);
      timers.set(name, setTimeout(startTestServer, 500, name, start + 1));
    };
    servers.start(pod, { storage: "raft", store: { writes: [] }, onSealed });
  }

  function runScript(name: string, env: Record<string, string | undefined>): ScriptResult {
    if (name === "openbao-raft-key-proof") return [0, { ...KEY_PROOF, largest: volume.largestFile }];
    if (name === "openbao-raft-trial") return servers.rejectsConfig ? [25, { why: "planted" }] : [0, {}];
    if (name === "openbao-raft-guard") return volume.setGuard(env["GUARD"]!);
    if (name === "openbao-raft-node-id") volume.savedNodeId = volume.raft?.nodeId;
    if (name === "openbao-raft-carry") return volume.copy();
    if (name === "openbao-raft-rollback") return volume.rollBack("KEEP_WRITES" in env);
    return [0, { entries: 7, bytes: 1, zeroByte: 0, temp: 0, sha256: "a" }];
  }

  kube.onWrite(({ verb, path, body }) => {
    if (verb === "remove" && path.startsWith(JOBS)) {
      const name = path.split("/").at(-1)!;
      clearTimeout(timers.get(name));
      servers.stop(`${name}-x`);
      kube.drop(`${PODS}/${name}-x`);
    }
    if (verb !== "create" || path !== JOBS) return;
    const name = (body as V1Job).metadata!.name!;
    const job = kube.peek<V1Job>(`${JOBS}/${name}`)!;
    const { metadata, spec } = job.spec!.template;
    const env = Object.fromEntries((spec!.containers[0]!.env ?? []).map((one) => [one.name, one.value]));
    kube.put(`${PODS}/${name}-x`, {
      metadata: { labels: { ...metadata!.labels, "controller-uid": job.metadata!.uid! } },
      spec,
      status: { phase: "Running", containerStatuses: [{ name: "step", state: { running: {} } }] },
    });
    // The trial of a config alone needs no data, and its server ends by itself.
    if ("TRIAL_ADDRESS" in env && !JSON.stringify(spec).includes("configTrial.sh"))
      startTestServer(name, env["COPY_OF"] === "snapshot" ? 0 : "ONLY_CONTROL" in env ? 3 : 1);
    else
      timers.set(
        name,
        setTimeout(() => end(name, runScript(name, env)), 1000),
      );
  });
}
