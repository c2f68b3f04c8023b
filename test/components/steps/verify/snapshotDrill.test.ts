import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { buildJob } from "../../../../components/jobs/nodeJob.ts";
import { deadMounts } from "../../../../components/openbao/deadMounts.ts";
import { compareCopy } from "../../../../components/steps/verify/compareSnapshot.ts";
import { refuseDeadMounts } from "../../../../components/steps/verify/imageTest.ts";
import { saveVerifiedSnapshot } from "../../../../components/steps/verify/snapshotDrill.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { oneNode, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

/**
 * Builds an inventory from names and contents. A name that begins with "auth/" is a setting, any other a
 * secret.
 */
function inventory(content: Record<string, string>): Inventory {
  const entries = Object.entries(content).map(([name, digest]) => ({
    id: name,
    name,
    mount: "",
    kind: name.startsWith("auth/") ? ("auth-item" as const) : ("kv1" as const),
    digests: [`c:${digest}`],
  }));
  const counts = { tokens: 1, leases: {} };
  return { entries, counts, keyId: "k", takenAt: "", notCompared: [], vanished: 0 } as unknown as Inventory;
}

describe("the snapshot drill's comparison of the restored copy with the live server (hazard F28)", () => {
  const LIVE = { "kv/a": "1", "kv/b": "1", "auth/c": "1" };
  const compared = (copy: Record<string, string>, after: Record<string, string> = LIVE) =>
    compareCopy(
      new StepFixture("snapshot-drill").context,
      { before: inventory(LIVE), copy: inventory(copy), after: () => Promise.resolve(inventory(after)) },
      { volatile: [] },
    );

  it("counts the items that are equal", async () =>
    assert.deepEqual(await compared(LIVE), { equal: 3, notCompared: 0, lost: 0 }));
  it("refuses a secret with another value", () =>
    refuses(compared({ ...LIVE, "kv/a": "2" }), "F23", /1 item /));
  it("refuses a missing secret, and a missing setting", () =>
    refuses(compared({ "kv/a": "1" }), "F23", /2 items/));

  it("does not compare items that clients wrote or deleted during the drill", async () =>
    assert.deepEqual(await compared({ "kv/a": "2", "auth/c": "1" }, { "kv/a": "3", "auth/c": "1" }), {
      equal: 1,
      notCompared: 2,
      lost: 0,
    }));

  it("counts a setting that differs on the isolated test server as not compared, and does not refuse", async () =>
    assert.deepEqual(await compared({ ...LIVE, "auth/c": "2" }), { equal: 2, notCompared: 1, lost: 0 }));
});

describe("the snapshot drill's comparison with a server that is in use", () => {
  const secret = (created?: string): Inventory => {
    const one = inventory({ "kv/a": "1" });
    return { ...one, entries: one.entries.map((entry) => ({ ...entry, created })) };
  };
  const missingFromCopy = (before: Inventory, after: Inventory, copy = inventory({})) =>
    compareCopy(
      new StepFixture("snapshot-drill").context,
      { before, copy, after: () => Promise.resolve(after) },
      { volatile: [], inUse: true },
    );

  it("accepts a missing secret that a client may have deleted and written again around the time of the snapshot", async () => {
    assert.equal((await missingFromCopy(secret(), secret())).lost, 0);
    assert.equal((await missingFromCopy(secret("monday"), secret("friday"))).lost, 0);
  });

  it("refuses a missing secret that has existed on the live server all the time", () =>
    refuses(missingFromCopy(secret("monday"), secret("monday")), "F23", /1 item /));

  it("refuses an altered secret", () =>
    refuses(missingFromCopy(secret(), secret(), inventory({ "kv/a": "2" })), "F23", /content differs/));

  it("refuses more than a few missing secrets, even in a large mount", () => {
    const first = (count: number) =>
      inventory(Object.fromEntries(Array.from({ length: count }, (_, n) => [n, "1"])));
    return refuses(missingFromCopy(first(100), first(100), first(95)), "F23", /5 items /);
  });

  it("refuses an emptied mount", () => {
    const full = inventory({ a: "1", b: "1", c: "1", d: "1", e: "1" });
    return refuses(missingFromCopy(full, full), "F23", /5 items /);
  });
});

describe("the snapshot drill's comparison of a test server that runs another image", () => {
  const LIVE = { "kv/a": "1", "auth/c": "1" };
  const live = inventory(LIVE);
  function compared(copy: Inventory, control: Inventory, before = live, namesFile?: string) {
    const fixture = new StepFixture("snapshot-drill");
    const readings = {
      before,
      copy,
      after: () => Promise.resolve(before),
      control: () => Promise.resolve(control),
      asleep: ["db/"],
    };
    const counts = compareCopy(fixture.with({ namesFile }), readings, { volatile: ["tmp/"], inUse: true });
    return { counts, said: () => fixture.said.join("\n") };
  }

  it("refuses a single missing item that the present image finds in the same snapshot", () =>
    refuses(compared(inventory({ "kv/a": "1" }), live).counts, "F23", /new image has 1 item missing/));

  it("only warns of a missing item that the snapshot itself lacks", async () => {
    const { counts, said } = compared(inventory({ "kv/a": "1" }), inventory({ "kv/a": "1" }));
    assert.deepEqual(await counts, { equal: 1, notCompared: 1, lost: 0 });
    assert.match(said(), /warning: the snapshot lacks 1 item/);
  });

  it("refuses a setting that the new image lists, but cannot read", () => {
    const entries = live.entries.map((one) => (one.name === "auth/c" ? { ...one, digests: ["u"] } : one));
    return refuses(compared({ ...live, entries }, live).counts, "F23", /unreadable after/);
  });

  it("gives the id and the reason of each item that was not compared, and writes its name only to the file of names", async () => {
    const withIds = (content: Record<string, string>): Inventory => {
      const { entries, ...rest } = inventory(content);
      return { ...rest, entries: entries.map((one, at) => ({ ...one, id: `id${at}` })) };
    };
    const before = withIds({ ...LIVE, "sys/audit/file/": "1", "db/roles/shop": "1", "tmp/job": "1" });
    const file = join(tempFolder("drill"), "names.txt");
    const { counts, said } = compared(withIds({ ...LIVE, "auth/c": "2" }), before, before, file);
    assert.equal((await counts).notCompared, 4);
    for (const reason of [
      /id1\).*settings differently/,
      /id2\).*no audit devices/,
      /id3\).*could change other systems/,
      /id4\).*inventory\.volatile/,
    ])
      assert.match(said(), reason);
    assert.doesNotMatch(said(), /roles\/shop/);
    assert.match(
      readFileSync(file, "utf8"),
      /^not compared id3: kv1 "db\/roles\/shop" \(a test server gets no data/m,
    );
  });
});

describe("saving a snapshot is refused, and no file is written,", () => {
  const folder = tempFolder("drill");
  const saved = (fixture: StepFixture) =>
    saveVerifiedSnapshot(fixture.with({ snapshotFile: join(folder, "a.snap") }));
  afterEach(() => assert.deepEqual(readdirSync(folder), []));

  it("if the server is on file storage (hazard H2)", () =>
    refuses(saved(new StepFixture("snapshot-drill")), "H2", /backup\.file/));

  it("if the token may not read sys/storage/raft/snapshot (hazard F27)", () => {
    const fixture = oneNode("snapshot-drill");
    fixture.servers["openbao-0"]!.capabilities = { "sys/storage/raft/snapshot": ["deny"] };
    return refuses(saved(fixture), "F27", /path "sys\/storage\/raft\/snapshot"/);
  });
});

describe("the snapshot drill with another OpenBao image (F71)", () => {
  const mount = (path: string, type: string) => ({ path, namespace: "", type, storage: "", isQuiet: true });
  const MOUNTS = [mount("shop/", "kv"), mount("team a/auth/people/", "ldap")];
  const server = (deadPath: string) => ({
    where: "the copy",
    close: () => undefined,
    request: (_method: string, path: string) =>
      Promise.resolve(path === deadPath ? OPENBAO_2_7.mountWithoutPlugin : { status: 200, body: {} }),
  });

  it("names each mount that fails to start, with its namespace and type", async () => {
    const dead = await deadMounts(server("/v1/team%20a/auth/people/?help=1"), "token", MOUNTS);
    assert.throws(
      () => refuseDeadMounts(dead),
      /1 mount failed to start: team a\/auth\/people\/ \(type ldap\)/,
    );
  });

  it("finds no failed mount on a server that has all plugins", async () =>
    assert.deepEqual(await deadMounts(server(""), "token", MOUNTS), []));

  it("runs the test server from that image, even if jobImage is set", () => {
    const set = {
      spec: { selector: {}, template: { spec: { containers: [{ name: "openbao", image: "bao:2.6.2" }] } } },
    };
    const job = { name: "drill", script: "drill.sh", timeoutSeconds: 1, serverImage: "bao:2.7.3" };
    const images = (settings: object) => {
      const { initContainers = [], containers } = buildJob(set, job, settings).spec!.template.spec!;
      return [...initContainers, ...containers].map(({ image }) => image);
    };
    assert.deepEqual(
      [images({}), images({ jobImage: "tools:1" })],
      [["bao:2.7.3"], ["bao:2.7.3", "tools:1"]],
    );
  });
});
