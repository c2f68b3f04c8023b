import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readEvidenceFile } from "../../../components/run/evidence/evidenceFile.ts";
import { Likeness, readLikeness, SAME_CLUSTER } from "../../../rehearsal/like/likeness.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { evidence } from "../../support/fixtures/evidenceBuilder.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { productionOf, type Parts } from "./productionOf.ts";

describe("rehearse --like", () => {
  let folder: string;
  let lines: string[];
  const log = (line: string) => void lines.push(line);
  const like = (parts?: Parts) => new Likeness("acme/prod", productionOf(parts), folder, log);
  beforeEach(() => {
    folder = tempFolder("project");
    lines = [];
  });

  it("reads nothing if the option is absent, and refuses a wrong stack name or conflicting options before it reads a cluster", async () => {
    const ask = (...words: string[]) => readLikeness(words, log, folder);
    writeFileSync(
      join(folder, "Pulumi.dev.yaml"),
      readFileSync(join(import.meta.dirname, "../../../Pulumi.dev.yaml")),
    );
    assert.equal(await ask("--keys", "20"), undefined);
    await assert.rejects(ask("--like"), /The name of the stack is missing/);
    await assert.rejects(ask("--like", "../prod"), /is not a valid stack name/);
    await assert.rejects(ask("--like=prod"), /There is no Pulumi\.prod\.yaml/);
    await assert.rejects(ask("--like", "dev"), /is a rehearsal itself/);
    await assert.rejects(
      ask("--replicas", "1", "--like", "prod", "--tls"),
      /with --replicas, --tls: .*leave it out/,
    );
  });

  it("derives the Helm values again in each run until the user edits the values file, and then uses that file", () => {
    const file = join(folder, "rehearsal.prod.values.yaml");
    const policy = (parts?: Parts) =>
      (like(parts).values["server"] as Record<string, unknown>)["podManagementPolicy"];
    assert.deepEqual(like().values, like().derived.values);
    assert.equal(policy({ spec: { podManagementPolicy: "Parallel" } }), "Parallel");
    writeFileSync(file, `${readFileSync(file, "utf8")}# mine\n`);
    assert.equal(policy(), "Parallel");
    assert.match(lines.at(-1)!, /^you have changed rehearsal\.prod\.values\.yaml/);
    rmSync(file);
    assert.equal(policy(), "OrderedReady");
  });

  it("refuses production's cluster, which it recognises by the StatefulSet's uid, unless an environment variable for tests allows it and the namespaces differ", async () => {
    const cluster = (namespace: string, uid: string) =>
      new FakeKube().put(`/apis/apps/v1/namespaces/${namespace}/statefulsets/bao-openbao`, {
        metadata: { uid },
      });
    await like().refuseSameCluster(new FakeKube(), {});
    await like().refuseSameCluster(cluster("vault", "uid-2"), {});
    await assert.rejects(
      like().refuseSameCluster(cluster("vault", "uid-1"), {}),
      /would run on the cluster of stack acme\/prod/,
    );
    await like().refuseSameCluster(cluster("vault", "uid-1"), { [SAME_CLUSTER]: "1" });
    const inOurs = like({ config: { namespace: "openbao" } });
    await assert.rejects(
      inOurs.refuseSameCluster(cluster("openbao", "uid-1"), { [SAME_CLUSTER]: "1" }),
      /would run on the cluster of/,
    );
  });

  it("refuses another OpenBao or chart version than production's, because the evidence would not count", () => {
    const parts = (openbao: string, version: string) => ({
      openbao: { version: openbao },
      chart: { version, charts: "", standIn: false },
    });
    like().refuseOtherVersions(parts("2.4.0", "0.29.2"));
    assert.throws(
      () => like().refuseOtherVersions(parts("2.6.2", "0.29.2")),
      /--openbao: found version 2\.6\.2; expected 2\.4\.0/,
    );
    assert.throws(
      () => like().refuseOtherVersions(parts("2.4.0", "0.29.1")),
      /--chart: found version 0\.29\.1/,
    );
  });

  it("saves the rehearsal's evidence in the file that the gate reads", () => {
    const made = evidence("2026-11-24T08:30:00.000Z");
    like().saveEvidence(made);
    assert.deepEqual(readEvidenceFile(folder, "prod"), { evidence: made });
  });
});
