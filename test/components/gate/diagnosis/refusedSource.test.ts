import assert from "node:assert/strict";
import { rehearsalAdvice } from "../../../../components/cli/rehearsalAdvice.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { blocks, formatReport, shortReport } from "../../../../components/gate/report.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import { NONE, soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import { configOf, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { landed } from "../../../support/fixtures/movedStates.ts";
import { crashing, empty, rendered } from "../../../support/fixtures/sickServers.ts";
import {
  FILES_AT_ROOT,
  restartedWith,
  updated,
  withVolume,
} from "../../../support/fixtures/updatedServers.ts";

function serving(fixture: GateFixture, storage: string, version: string): GateFixture {
  for (const { seal } of Object.values(fixture.servers))
    Object.assign(seal, { storage_type: storage, version });
  return rendered(fixture, { storage, tag: version });
}

const REFUSED = [
  ["PostgreSQL", () => serving(standaloneFixture(), "postgresql", "2.6.6"), {}],
  ["OpenBao 2.8.1", () => serving(standaloneFixture(), "pebbledb", "2.8.1"), {}],
  ["OpenBao 2.8.0", () => serving(soleRaftFixture(), "raft", "2.8.0"), NONE],
  ["OpenBao 2.10.1", () => serving(soleRaftFixture(), "raft", "2.10.1"), NONE],
  ["OpenBao 3.0.0", () => serving(soleRaftFixture(), "raft", "3.0.0"), NONE],
] as const;

describe("a server that this release does not migrate", () => {
  for (const [name, fixture, values] of REFUSED) {
    const config = configOf({ ...values, stage: "network", rehearsal: { throwAway: false } });
    const assertRefusal = (text: string) => {
      assert.match(text.replace(/\s+/g, " "), RegExp(`healthy, but .* not migrate ${name}.* Change nothing`));
      assert.doesNotMatch(text, /image\.tag|kubectl|helm |npm run|Fix the/);
    };

    it(`stops even the first stage for ${name}, and the report gives no command`, async () => {
      const { report } = await fixture().gate(config);
      assert.ok(blocks(report));
      assertRefusal(formatReport(report));
      assertRefusal(shortReport(report).join("\n"));
    });

    it(`is available in the status for ${name}, with neither a stage nor a rehearsal to run next`, async () => {
      const status = await readStatus(config, fixture().access, "prod");
      assert.equal(status.diagnosis.state, "available");
      assertRefusal(statusLines(status).join("\n"));
      assert.equal(rehearsalAdvice("/no/folder", config, status), undefined);
    });
  }

  it("is diagnosed as sealed, and still refused, if it is sealed", async () => {
    const fixture = serving(standaloneFixture(), "postgresql", "2.6.6");
    Object.assign(fixture.servers["openbao-0"]!, { health: 503 }).seal["sealed"] = true;
    const { state, refusal } = (await readStatus(configOf(), fixture.access, "prod")).diagnosis;
    assert.equal(state, "sealed");
    assert.match(refusal!, /PostgreSQL/);
  });

  const onPostgres = () => restartedWith(updated(standaloneFixture(), ["2.6.6", "postgresql"]), "2.6.6");
  const diagnosisOf = async ({ access }: GateFixture) =>
    (await readStatus(configOf(), access, "prod")).diagnosis;

  it("is recognised by its config if it is down or not initialised", async () => {
    for (const fixture of [
      crashing(onPostgres(), "failed to connect to the database"),
      empty(onPostgres(), "postgresql"),
      withVolume(empty(onPostgres(), "postgresql")),
    ]) {
      const { refusal, cause } = await diagnosisOf(fixture);
      assert.match(refusal!, /not migrate PostgreSQL/);
      assert.doesNotMatch(cause, /"file"/);
    }
  });

  it("is not an empty one on PostgreSQL whose data is in a file storage on its volume", async () => {
    const { refusal, cause } = await diagnosisOf(
      withVolume(empty(onPostgres(), "postgresql"), FILES_AT_ROOT),
    );
    assert.equal(refusal, undefined);
    assert.match(cause, /the data is in storage "file"/);
  });

  it("is not one that was upgraded to an unknown version after its migration", async () => {
    const fixture = serving(landed(), "raft", "2.8.0");
    const { diagnosis } = await readStatus(configOf({ stage: "land" }), fixture.access, "prod");
    assert.equal(diagnosis.refusal, undefined);
  });
});
