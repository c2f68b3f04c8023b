import assert from "node:assert/strict";
import type { V1Job, V1StatefulSet } from "@kubernetes/client-node";
import { fileCopy } from "../../../../components/steps/backup/fileCopy.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { fileOfJob, jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { JOBS, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { notDone } from "../../../support/refuses.ts";

const running = () => new StepFixture("file-copy");

describe("an entry that cannot be read (hazards I18, F20)", () => {
  it("makes step file-copy fail with the advice to check the files' owner and the disk", () =>
    assert.rejects(
      jobsEnd(new StepFixture("file-copy"), 25, { unreadable: 1 }).run(fileCopy),
      /cannot read.*Check their owner and the disk.*"unreadable":1.*\[F20\]$/,
    ));
});

describe("entries that `bao operator migrate` would drop (hazard F20)", () => {
  const copied = { entries: 5, bytes: 100, largest: 50, zeroByte: 0, temp: 0 };

  for (const damaged of [{ zeroByte: 1 }, { malformed: 1 }, { temp: 2 }])
    it(`make step file-copy fail before the server is stopped, if its Job counts a file as "${Object.keys(damaged)[0]}"`, () =>
      notDone(fileCopy, jobsEnd(running(), 0, { ...copied, ...damaged }), /silently drop.*\[F20\]/));

  it("are not reported for an intact file storage, so step file-copy succeeds", async () => {
    const { result } = await jobsEnd(running(), 0, copied).run(fileCopy);
    assert.equal(result, "done");
  });
});

describe("step file-copy, when its Job exits with 0 (F16)", () => {
  it("fails if the backup copy has no entries", () =>
    notDone(fileCopy, jobsEnd(running(), 0, { entries: 0 }), /the backup copy is empty.*\[F83\]/));

  it("fails if the Job reports no result", () =>
    notDone(fileCopy, jobsEnd(running(), 0), /exit status 0, but its script did not finish.*\[F16\]/));
});

describe("step file-copy, with files that are not storage entries", () => {
  const copied = { entries: 5, bytes: 100, largest: 50 };

  it("lists those files, and prints no such line for a volume without any", async () => {
    const first = [
      { name: "old/", kind: "copy" },
      { name: "audit/", kind: "mixed" },
      { name: "a\u202eb", kind: "other" },
    ];
    const untidy = jobsEnd(running(), 0, { ...copied, otherFiles: { data: { count: 5, first } } });
    const tidy = jobsEnd(running(), 0, copied);
    await Promise.all([untidy.run(fileCopy), tidy.run(fileCopy)]);
    assert.match(
      untidy.said.join(" ").replace(/\s+/g, " "),
      /no other server gets them: - data volume: another copy of OpenBao's files.* in "old\/"; some files in "audit\/"; "a\?b"; and 2 more/,
    );
    assert.doesNotMatch(tidy.said.join(), /not storage entries/);
  });

  it("says that files which look like entries are migrated", async () => {
    const entries = { count: 1, first: [{ name: "kv-backup/", kind: "entries" }] };
    const fixture = jobsEnd(running(), 0, { ...copied, otherFiles: { entries } });
    await fixture.run(fileCopy);
    const said = fixture.said.join(" ").replace(/\s+/g, " ");
    assert.match(said, /look like storage entries.* They are migrated.* They are in: "kv-backup\/"/);
    assert.doesNotMatch(said, /neither migrates/);
  });

  for (const [mode, mounted] of [
    ["ReadWriteOnce", true],
    ["ReadWriteOncePod", false],
  ] as const)
    it(`passes the paths of the current audit logs to the Job, and ${mounted ? "mounts" : "does not mount"} an audit volume that is ${mode}`, async () => {
      const fixture = jobsEnd(running(), 0, copied);
      const set = structuredClone(fixture.kube.peek<V1StatefulSet>(STATEFUL_SET)!);
      set.spec!.volumeClaimTemplates = [{ metadata: { name: "audit" }, spec: { accessModes: [mode] } }];
      set.spec!.template.spec!.containers[0]!.volumeMounts = [{ name: "audit", mountPath: "/logs" }];
      fixture.kube.put(STATEFUL_SET, { ...set });
      const data = {
        "a/": { type: "file", options: { file_path: "/logs/a/audit.log" } },
        "b/": { type: "file", options: { file_path: "/tmp/b" } },
      };
      const bao = intercepted({ ...fixture.context }, ({ path }) =>
        path === "/v1/sys/audit" ? { status: 200, body: { data } } : undefined,
      );
      await fileCopy.act({ ...fixture.context, bao });
      const job = fixture.kube.writesTo(JOBS, "create")[0]?.body as V1Job;
      const audit = job.spec?.template.spec?.containers[0]?.volumeMounts?.find(
        ({ name }) => name === "audit",
      );
      assert.deepEqual(
        [fileOfJob(job, "logs"), audit?.readOnly],
        ["audit/a/audit.log\n", mounted || undefined],
      );
    });
});
