import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sealStatus, unseal } from "../../components/openbao/openBaoStatus.ts";
import { verifySource } from "../../rehearsal/source/verifySource.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { RealBao } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { CONTENT, readRecord, recordedCommits } from "../upgrades/record.ts";
import { keyOf } from "../upgrades/recordedCluster.ts";
import { writeVolume } from "../upgrades/volumeFiles.ts";

const { describe } = needsFileStorage();

const SUM = ".openbao-raft-migration/carried.sum";

describe("a volume that a release has left during the outage", () => {
  before(ensureBao);

  for (const commit of recordedCommits())
    for (const record of readRecord(commit).filter(({ volume }) => "core/_keyring" in volume))
      it(`opens on Raft with all content after today's copy: ${commit}, ${record.point}`, async () => {
        const [script, volume] = [new JobScript("carry.sh"), tempFolder("recorded")];
        writeVolume(volume, record.volume);
        // This marker names the folder at which a pod mounts the volume.
        const sum = SUM in record.volume ? readFileSync(join(volume, SUM), "utf8") : undefined;
        if (sum !== undefined) writeFileSync(join(volume, SUM), sum.replace("/openbao/data", script.data));
        script.carriesCopyOf(volume, baoBinary());
        assert.ok(script.has("core/_migration"));
        if (sum !== undefined)
          assert.equal(script.read(SUM).slice(0, 64), sum.slice(0, 64), "it was copied again");

        // The server revokes the recorded tokens when it starts, because they have expired since. So their storage
        // entries are compared before that.
        const store = readFileSync(join(script.data, "vault.db"));
        const tokens = Object.keys(record.volume).filter((path) => /^sys\/(?:token|expire)\//.test(path));
        assert.ok(tokens.length >= 15, "five tokens have an entry, an accessor and a lease each");
        for (const path of tokens) {
          const { Value } = JSON.parse(readFileSync(join(volume, path), "utf8")) as { Value: string };
          const key = Buffer.from(path.replace(/_([^/]*)$/, "$1"));
          assert.ok(store.includes(Buffer.concat([key, Buffer.from(Value, "base64")])), path);
        }

        const server = new RealBao(tempFolder("server"));
        cpSync(script.data, server.data, { recursive: true });
        try {
          await server.start();
          await unseal(server.bao, keyOf(record, "unseal-key"));
          await server.active();
          assert.equal((await sealStatus(server.bao)).storageType, "raft");
          const rootToken = keyOf(record, "root-token");
          assert.deepEqual(await verifySource(server.bao, rootToken, CONTENT, { tokens: false }), []);
        } finally {
          await server.stop();
        }
      });
});
