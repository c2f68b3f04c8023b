import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { damagedFilesRemedy } from "../../../components/jobs/fileDamage.ts";
import {
  BACKUP,
  CARRY,
  entry,
  FakeVolume,
  KEEP,
  STORING_BAO,
  TOOLSETS,
  type Job,
} from "../../support/jobScripts/fakeVolume.ts";
import { CANCELED } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const KEY_PROOF: Job = { script: "keyProof.sh", files: { offset: "0" } };
const LEASES = "sys/expire/id/database/creds/canary";

const MALFORMED = {
  [`${LEASES}/_zero-filled`]: "\0".repeat(17),
  [`${LEASES}/_hole`]: '{"Value":"b25l\0\0\0\0b25l"}\n',
  [`${LEASES}/_zeros-first`]: '\0\0\0\0{"Value":"b25l"}\n',
  [`${LEASES}/_cut-short`]: '{"Value":"b25l"',
  [`${LEASES}/_garbage`]: 'ÿ\n{"Value":"b25l"}\n',
  [`${LEASES}/_blank`]: "\n",
  [`${LEASES}/_bad-letter`]: '{"Value":"b2!l"}\n',
  [`${LEASES}/_bad-length`]: '{"Value":"b25lb"}\n',
  [`${LEASES}/_bad-padding`]: '{"Value":"bw==b25l"}\n',
};
const INTACT = {
  "logical/m1/_null": '{"Value":null}\n',
  ...Object.fromEntries(
    [0, 1, 2, 3, 200_000].map((size) => [`logical/m1/_a b${size}`, `${entry("ÿ".repeat(size))}\n`]),
  ),
};

/** Writes and deletes entries and their folders as a server does, until it is killed. */
const BUSY_SERVER = `
const fs = require("node:fs");
for (let n = 0; ; n++) {
  const folder = "logical/m1/busy" + (n % 7);
  fs.rmSync(folder, { recursive: true, force: true });
  fs.mkdirSync(folder);
  for (const file of [folder + "/_item", "logical/m1/_one"]) {
    fs.writeFileSync(file + ".temp", JSON.stringify({ Value: btoa(n) }) + "\\n");
    fs.renameSync(file + ".temp", file);
  }
  if (n === 0) fs.writeSync(1, "ready");
}`;

needs("Linux").describe("reading every entry before the stop (F20)", () => {
  let volume: FakeVolume;
  beforeEach(() => {
    volume = new FakeVolume();
    volume.write(INTACT);
  });

  for (const [toolset, toolsFor] of Object.entries(TOOLSETS)) {
    const run = (job: Job) => volume.job(job, STORING_BAO, toolsFor(job));

    it(`counts each malformed file, names none, and keeps the earlier backup copy, if the scripts run with ${toolset}`, () => {
      const before = volume.fileEntries();
      volume.complete(BACKUP);
      volume.write(MALFORMED);
      const [backup, proof] = [run(BACKUP), run(KEY_PROOF)];
      assert.deepEqual([backup.result["malformed"], proof.result["malformed"], proof.code], [9, 9, 25]);
      assert.doesNotMatch(backup.output + proof.output, /canary/);
      assert.deepEqual(volume.fileEntries(`${KEEP}/backup`), before);
    });

    it(`does not mistake a busy server's writes and deletions for damage, if the scripts run with ${toolset}`, async () => {
      const server = spawn(process.execPath, ["-e", BUSY_SERVER], { cwd: volume.data });
      try {
        await once(server.stdout, "data");
        for (const job of [BACKUP, KEY_PROOF, BACKUP, KEY_PROOF]) {
          const { code, result, output } = run(job);
          const { zeroByte = 0, malformed = 0, temp = 0 } = result;
          assert.deepEqual([code, zeroByte, malformed, temp], [0, 0, 0, 0], JSON.stringify(result));
          assert.doesNotMatch(output, /busy/);
          assert.match(volume.read(`${KEEP}/backup/logical/m1/_one`), /Value/);
        }
      } finally {
        server.kill();
        await once(server, "close");
      }
    }).timeout(120_000);
  }

  for (const [kind, code, make] of [
    [
      "a symbolic link that replaces one of OpenBao's folders",
      27,
      () => symlinkSync("/nowhere", join(volume.data, "audit")),
    ],
    [
      "a symbolic link that replaces the folder of the leases",
      27,
      () => symlinkSync("/nowhere", join(volume.data, "sys/expire")),
    ],
    [
      "a symbolic link to a folder with entries",
      27,
      () => symlinkSync("m1", join(volume.data, "logical/m2")),
    ],
    ["a symbolic link to an entry", 27, () => symlinkSync("_one", join(volume.data, "logical/m1/_link"))],
    ["a name with two dots and a line break", 27, () => volume.put("logical/m1/a..\nb", "text")],
    ["a name with a line break", 26, () => volume.put("logical/m1/_a\nb", entry("a"))],
  ] as const)
    it(`fails on ${kind}, even if it appeared after the backup copy`, () => {
      make();
      assert.equal(volume.job(KEY_PROOF).code, code);
    });

  for (const prefix of ["env", "busybox"])
    needs(prefix).it(
      `passes once the printed commands have moved the damaged files away, if they run with ${prefix === "env" ? "this machine's" : "busybox's"} tools`,
      () => {
        volume.write({
          ...MALFORMED,
          "logical/m1/_empty": "",
          "lost+found/#12/_recovered": "",
          "logs/_index.html": "text",
        });
        const [list = [], move = []] = damagedFilesRemedy("bao").flatMap((part) =>
          typeof part === "object" && "args" in part ? [part.args.slice(3)] : [],
        );
        const follow = (args: readonly string[], file = ""): string =>
          spawnSync(
            prefix,
            args.map((arg) => (arg === "FILE" ? file : arg.replace("/openbao/data", volume.data))),
            { encoding: "utf8" },
          ).stdout;
        const files = follow(list).trim().split("\n");
        assert.equal(files.length, 10);
        for (const file of files) follow(move, file);
        assert.equal(follow(list), "");
        volume.complete(KEY_PROOF);
      },
    );
});

needs("Linux").describe("a file that the copy to Raft is the first to read (F20)", () => {
  for (const bao of [CANCELED, "echo 'error reading entry: invalid character' >&2"])
    it(`is reported as a damaged entry if it is malformed and bao operator migrate fails with "${bao === CANCELED ? "context canceled" : "error reading entry"}"`, () => {
      const volume = new FakeVolume();
      volume.write(MALFORMED);
      const { code, result } = volume.job(
        { ...CARRY, files: { "forth.hcl": 'max_entry_size = "1048576"' } },
        bao,
      );
      assert.deepEqual([code, result], [21, { problem: "damaged-entries", malformed: 9 }]);
    });

  it("passes the verification if it lacks only its final line break, but not if its value has changed", () => {
    const addsLineBreak = (value: string): string =>
      `${STORING_BAO}\ncase "$*" in *back.hcl*) echo '${entry(value)}' > $WORK/back/logical/m1/_one ;; esac`;
    const codes = ["one", "other"].map((value) => new FakeVolume().job(CARRY, addsLineBreak(value)).code);
    assert.deepEqual(codes, [0, 32]);
  });
});
