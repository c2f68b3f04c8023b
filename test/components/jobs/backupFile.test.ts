import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { connect, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { readJobScripts, scriptFolders } from "../../../components/jobs/jobFiles.ts";
import { backupFileJob } from "../../../components/jobs/stepJobs.ts";
import { archiveProblem } from "../../../components/openbao/backupArchive.ts";
import { announcedSender, receiveArchive } from "../../../components/openbao/backupDownload.ts";
import { until } from "../../../components/run/until.ts";
import { UBI_APPLETS, UBI_PROGRAMS, programPath } from "../../../rehearsal/cluster/ubiPrograms.ts";
import { freePort } from "../../../rehearsal/tools/freePort.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { commandsOf } from "../../support/newUser/documentedCommands.ts";
import { toolsOf } from "../../support/jobScripts/jobScript.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";
import { SOURCE_KINDS } from "../../../components/sources/sourceKinds.ts";

/** The names and sizes include those at the limits of a tar header and of a block. */
const ENTRIES: Readonly<Record<string, string>> = {
  "core/_keyring": '{"Value":"a2V5"}\n',
  "logical/ grüße  %s/_a\\b\rc $(id) * ": "no line break",
  [`logical/${"d".repeat(250)}/${"e".repeat(250)}/_large`]: `${"A".repeat(1_000_000)}\n`,
  "logical/_empty": "",
  ...Object.fromEntries([0, 1, 2].map((n) => [`logical/_${"n".repeat(83 + n)}`, `${"x".repeat(510 + n)}\n`])),
};

needs("Linux").describe("the backup file, with only the programs of the UBI image (hazard F82)", () => {
  const top = tempFolder("ubi");
  const [bin, keep] = [join(top, "bin"), join(top, ".openbao-raft-migration")];
  const file = join(top, "openbao-backup.tar.gz");
  const shell = (cwd: string, script: string): string =>
    execFileSync("bash", ["-c", script], { cwd, encoding: "utf8", stdio: "pipe" });

  /** Runs the manual's command in `folder`. A stand-in for kubectl runs the pod's part on the folder `volume`. */
  function restore(folder: string, volume: string): void {
    const kubectl = `kubectl() { [ "$3" = exec ] || return 0; shift 6; PATH=${bin} "$@"; }\n`;
    shell(folder, kubectl + commandsOf("backups.md", "Restore without tar").replace("/openbao/data", volume));
  }
  const assertRestored = (volume: string): void => assert.equal(shell(keep, `diff -r backup ${volume}`), "");

  before(async () => {
    fs.mkdirSync(bin);
    // A machine that has never built the imitation of the image may have another awk than GNU's.
    for (const name of UBI_PROGRAMS)
      fs.symlinkSync(name === "awk" ? executablesOnPath(name)[0]! : programPath(name), join(bin, name));
    for (const [name, text] of Object.entries(ENTRIES)) {
      fs.mkdirSync(dirname(join(keep, "backup", name)), { recursive: true });
      fs.writeFileSync(join(keep, "backup", name), text);
    }
    shell(
      join(keep, "backup"),
      "echo latin1 > $'core/_\\xe4'; find * -type f -exec sha256sum {} + > ../backup.manifest",
    );
    const port = await freePort();
    const job = backupFileJob({ copyTimeoutSeconds: 1, podTimeoutSeconds: 1 }, port);
    for (const [name, text] of Object.entries(readJobScripts(job)))
      fs.writeFileSync(
        join(top, name),
        text.replace(/\/openbao\/data|\/job(?=\/)|\/dev(?=\/termination)/g, top),
      );
    const env = { ...job.env, PATH: bin, WORK_FOLDER: top };
    const script = spawn(join(bin, "sh"), [join(top, job.script)], { env });
    const ended = once(script, "close");
    const line = String(await once(script.stdout, "data")).trim();
    const sender = announcedSender(line);
    assert.ok(sender, line);
    const socket = await until<Socket>("the script to listen", 20, () => {
      const value = connect(port, "127.0.0.1");
      return once(value, "connect").then(
        () => ({ value }),
        () => ({ seen: "refused" }),
      );
    });
    await receiveArchive(socket, sender, fs.createWriteStream(file), AbortSignal.timeout(20_000));
    assert.deepEqual(await ended, [0, null]);
  });

  it("passes the comparison with a manifest of GNU's sha256sum", async () => {
    const manifest = createHash("sha256")
      .update(fs.readFileSync(join(keep, "backup.manifest")))
      .digest("hex");
    assert.equal(await archiveProblem(file, manifest), undefined);
  });

  it("has the members, modes, owners and times that tar writes, and tar unpacks it", () => {
    const list = "tar --numeric-owner --full-time -tvz | tr -s ' ' | sort";
    assert.equal(shell(top, `< ${file} ${list}`), shell(keep, `tar -cz backup.manifest backup | ${list}`));
    const volume = tempFolder("volume");
    shell(volume, `tar -xzf ${file} --strip-components=1 backup`);
    assertRestored(volume);
  });

  it("is restored by the manual's command, which refuses to overwrite an existing store", () => {
    const volume = tempFolder("volume");
    restore(top, volume);
    assertRestored(volume);
    assert.throws(() => restore(top, volume), { status: 1 });
  });

  it("is restored by the manual's command if tar wrote it, but not if it is truncated", () => {
    const volume = tempFolder("volume");
    shell(keep, "tar -czf openbao-backup.tar.gz backup.manifest backup");
    restore(keep, volume);
    assertRestored(volume);
    shell(keep, "tar -c backup.manifest backup | head -c 3072 | gzip > openbao-backup.tar.gz");
    assert.throws(() => restore(keep, tempFolder("volume")), { status: 1 });
  });

  it("comes from Job scripts that all require only those programs and the ones that bashTools.sh replaces", () => {
    const available = [...UBI_PROGRAMS, ...UBI_APPLETS, "find", "xargs", "cmp", ""];
    const tools = SOURCE_KINDS.flatMap((kind) =>
      scriptFolders(kind)
        .flatMap((folder) => fs.readdirSync(folder))
        .flatMap((name) => (name.endsWith(".sh") ? toolsOf(name, kind) : [])),
    );
    assert.deepEqual(
      tools.filter((tool) => !available.includes(tool)),
      [],
    );
  });
});
