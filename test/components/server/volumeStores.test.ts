import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { FIND_STORES, parseStores } from "../../../components/server/volumeStores.ts";
import { OPENBAO_2_7 } from "../../support/fixtures/openBao27.ts";
import { SHELL } from "../../support/jobScripts/jobScript.ts";
import { tempFolder } from "../../support/tempFolder.ts";

type Files = Record<string, string | Buffer>;

const MOUNT = randomUUID();
const within = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([name, content]) => [join(folder, name), content]));
/** Stands in for a database file, which has the entries' names between binary data. */
const database = (...names: string[]) =>
  Buffer.concat(names.flatMap((name) => [randomBytes(500), Buffer.from(`\0${name}\0`)]));

const FILE_STORAGE: Files = { "core/_keyring": "{}", [`logical/${MOUNT}/_db`]: "{}" };
const EMPTY_PEBBLE: Files = Object.fromEntries(OPENBAO_2_7.pebbleDbFiles.map((name) => [name, ""]));
const pebble = (mount: string): Files => ({
  ...EMPTY_PEBBLE,
  "000002.log": database("core/keyring", `logical/${mount}/db`),
});

/** @param hours when files and folders were last changed. All others were changed at hour 0. */
function storesIn(files: Files, hours: Record<string, number> = {}) {
  const root = tempFolder("volume");
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), content);
  }
  const before = readdirSync(root, { recursive: true });
  for (const name of before as string[]) {
    const time = 1e9 + 3600 * (hours[name] ?? 0);
    utimesSync(join(root, name), time, time);
  }
  const { stdout } = spawnSync(SHELL[0]!, [...SHELL.slice(1), "-c", FIND_STORES, "sh", root], {
    encoding: "utf8",
  });
  assert.deepEqual(readdirSync(root, { recursive: true }), before);
  return { root, stores: parseStores(stdout, root) };
}

function search(files: Files) {
  const { root, stores } = storesIn(files);
  const folder = (path: string) => relative(root, path) || ".";
  return stores.map(({ type, path, isLocked, isUnopened, copyOf, unrelatedTo }) =>
    [
      `${type} in ${folder(path)}`,
      ...(isLocked ? ["locked"] : []),
      ...(isUnopened ? ["unopened"] : []),
      ...copyOf.map((one) => `copy of ${folder(one)}`),
      ...unrelatedTo.map((one) => `unrelated to ${folder(one)}`),
    ].join(", "),
  );
}

describe("the search for stores on a volume", () => {
  for (const folder of [".", "file", "raft", "a/b/c", "old store", "-x", "$(touch y)", "line\nbreak"])
    it(`finds a file storage in the folder ${JSON.stringify(folder)}`, () =>
      assert.deepEqual(search(within(folder, FILE_STORAGE)), [`file in ${folder}`]));

  it("ignores databases that are not initialised, the guard file, and hidden folders", () =>
    assert.deepEqual(
      search({
        ...within("pebbledb", EMPTY_PEBBLE),
        ...within(".openbao-raft-migration/backup", FILE_STORAGE),
        "raft/vault.db": database("config"),
        "vault.db": "This file keeps a server from starting on Raft.",
      }),
      [],
    ));

  it("tells a copy of a file storage from a store that was initialised beside it", () =>
    assert.deepEqual(
      search({
        ...within("file", FILE_STORAGE),
        ...within("pebbledb", pebble(MOUNT)),
        "vault.db": database("core/keyring", `logical/${randomUUID()}/db`),
      }),
      ["raft in ., unrelated to file", "file in file", "pebbledb in pebbledb, unopened, copy of file"],
    ));

  it("finds a copy at the volume's root that a server has opened, and whose table files shorten the names", () =>
    assert.deepEqual(
      search({
        ...FILE_STORAGE,
        CURRENT: "",
        "MANIFEST-000001": "",
        "OPTIONS-000007": "",
        "000004.sst": database("keyring", `${MOUNT.slice(2)}/db`),
      }),
      ["file in .", "pebbledb in ., copy of ."],
    ));

  it("reports the lock of an unfinished copy, but not this program's fence file", () => {
    const locked = { ...FILE_STORAGE, "core/_migration": "{}" };
    assert.deepEqual(search(locked), ["file in ., locked"]);
    assert.deepEqual(search({ ...locked, ".openbao-raft-migration/lock": "{}" }), ["file in ."]);
  });

  it("fails, and does not report an empty volume, if the output is cut off or a folder cannot be read", () => {
    assert.throws(() => parseStores("", "/data"), /could not search \/data/);
    assert.throws(() => parseStores("file\0.\0\0", "/data"), /could not search/);
    assert.throws(() => parseStores("closed\0./file\0\0end\0\0\0", "/data"), /may not read \/data\/file/);
  });
});

describe("the comparison of a copy's time with that of its file storage", () => {
  const ENTRY = `logical/${MOUNT}/_db`;
  const COPIED = database("core/keyring", `logical/${MOUNT}/db`);
  function verdict(copy: Files, hours: Record<string, number>) {
    const { newerFiles, unchangedFiles } = storesIn({ ...FILE_STORAGE, ...copy }, hours).stores.at(-1)!;
    return [...newerFiles.map(() => "newer"), ...unchangedFiles.map(() => "unchanged")].join() || "not known";
  }

  const COPIES = {
    PebbleDB: [within("db", pebble(MOUNT)), { "db/MANIFEST-000001": 2, "db/CURRENT": 9, "db/000002.log": 9 }],
    Raft: [
      { "db/vault.db": COPIED, "db/raft/raft.db": "" },
      { "db/raft": 2, "db/vault.db": 9, "db/raft/raft.db": 9 },
    ],
  } as const;
  for (const [name, [copy, hours]] of Object.entries(COPIES)) {
    it(`finds an entry that was written or deleted after a copy to ${name}, which was used later still`, () => {
      assert.equal(verdict(copy, { ...hours, [ENTRY]: 3 }), "newer");
      assert.equal(verdict(copy, { ...hours, [dirname(ENTRY)]: 3 }), "newer");
    });

    it(`does not take a backup of the files, made after the copy to ${name}, for a write`, () => {
      const backup = Object.fromEntries(Object.keys(FILE_STORAGE).map((file) => [file, 3]));
      assert.equal(verdict(copy, { ...hours, ...backup }), "not known");
    });

    it(`does not take the lock of the copy to ${name} for a write`, () =>
      assert.equal(verdict(copy, { ...hours, [ENTRY]: 1, core: 3 }), "unchanged"));
  }

  it("does not call the files unchanged once PebbleDB has deleted its first manifest", () => {
    const copy = within("db", { CURRENT: "", "MANIFEST-000009": "", "000004.sst": COPIED });
    const hours = { "db/000004.sst": 4, "db/CURRENT": 9, "db/MANIFEST-000009": 9 };
    assert.equal(verdict(copy, { ...hours, [ENTRY]: 3 }), "not known");
    assert.equal(verdict(copy, { ...hours, [ENTRY]: 5 }), "newer");
  });
});
