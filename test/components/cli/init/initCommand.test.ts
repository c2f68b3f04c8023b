import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { initCommand } from "../../../../components/cli/init/initCommand.ts";
import { restoreConnections, serveCluster } from "../../../support/fakes/servedCluster.ts";
import { standaloneFixture } from "../../../support/fixtures/gateFixture.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";
import { runInFolder } from "../../../support/runInFolder.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("init for a healthy server that this release does not migrate", () => {
  restoreConnections();

  for (const [storage, version, name] of [
    ["postgresql", "2.6.6", "PostgreSQL"],
    ["pebbledb", "2.8.1", "OpenBao 2.8.1"],
    ["raft", "2.8.0", "OpenBao 2.8.0"],
  ] as const)
    it(`says so for ${name}, writes nothing, and names no next command`, async () => {
      const fixture = rendered(standaloneFixture(), { storage, tag: version });
      Object.assign(fixture.servers["openbao-0"]!.seal, { storage_type: storage, version });
      await serveCluster(fixture.kube, fixture.bao);
      const folder = tempFolder("project");
      const { code, screen } = await runInFolder(folder, () => initCommand.run(["--namespace", "openbao"]));
      assert.match(screen, RegExp(`healthy, but .* not migrate ${name}.* Change nothing`));
      assert.doesNotMatch(screen, /Next|start the migration/);
      assert.deepEqual([code, readdirSync(folder), fixture.kube.writes], [1, [], []]);
    });
});
