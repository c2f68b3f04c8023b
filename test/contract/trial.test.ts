import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { repairMountTables } from "../../components/openbao/mountTables.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { unseal } from "../../components/openbao/openBaoStatus.ts";
import { mountsOfCopy } from "../../components/openbao/passiveEngines.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";
import { FILE_STORAGE, initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { runTrial } from "../support/jobScripts/trialScript.ts";

const { describe } = needsFileStorage();

const NAMESPACES = ["", "a/", "a/b/", "c@x/"];
/** Some names end in .temp, as the temporary files of the file storage do. */
const NAMES = ["one", "notes.temp", "build.temp/key"];
const SECRETS = NAMESPACES.flatMap((namespace) => NAMES.map(() => namespace));

/** Creates a mount, an auth method and secrets in each namespace. */
async function fill(bao: OpenBao, token: string): Promise<void> {
  const put = async (namespace: string, path: string, body: object) => {
    const { status } = await bao.request("POST", `/v1/${path}`, { token, namespace, body });
    assert.ok(status < 300, `${namespace}${path}: ${status}`);
  };
  for (const namespace of NAMESPACES) {
    const [, parent = "", name = ""] = /^(.*?)([^/]+)\/$/.exec(namespace) ?? [];
    if (namespace !== "") await put(parent, `sys/namespaces/${name}`, {});
    await put(namespace, "sys/mounts/kv", { type: "kv" });
    await put(namespace, "sys/auth/people", { type: "userpass" });
    for (const name of NAMES) await put(namespace, `kv/${name}`, { in: namespace });
  }
}

async function secretsIn(bao: OpenBao, token: string): Promise<unknown[]> {
  const replies = NAMESPACES.flatMap((namespace) =>
    NAMES.map((name) => bao.request("GET", `/v1/kv/${name}`, { token, namespace })),
  );
  return (await Promise.all(replies)).map(({ body }) => (body as { data?: { in?: string } })?.data?.in);
}

describe("the trial with the real OpenBao", () => {
  let folder: string;
  let keys: Keys;
  let quiet: readonly string[];

  before(async () => {
    await ensureBao();
    folder = mkdtempSync(join(tmpdir(), "trial-"));
    const source = new RealBao(folder);
    await source.start(FILE_STORAGE);
    keys = await initialised(source);
    await fill(source.bao, keys.token);
    ({ quiet } = await mountsOfCopy(source.bao, keys.token));
    await source.stop();
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it("produces a Raft store that still has the secrets of every namespace after restarts, as does the real copy after it", async () => {
    const found: unknown[] = [];
    let repaired = 0;
    const options = { folder, bao: baoBinary(), port: 18_200, quiet, ...keys };
    const { code, result, lines } = await runTrial(options, async (start, copy) => {
      if (start === 1) repaired = await repairMountTables(copy, keys.token);
      if (start === 2) found.push(...(await secretsIn(copy, keys.token)));
    });
    assert.equal(code, 0, lines.join("\n"));
    assert.deepEqual(found, SECRETS);
    for (const fact of ["copied", "copyMs", "startCpuMs"]) assert.ok(Number(result[fact]) > 0, fact);
    assert.equal(typeof result["diskMs"], "number");

    const script = new JobScript("carry.sh", {}, repaired > 0 ? { TABLES: "repaired" } : {});
    const carried = script.carriesCopyOf(join(folder, "data"), options.bao);
    assert.equal(carried.result["keyrings"], 1);
    const moved = new RealBao(script.dir);
    for (let start = 1; start <= 3; start++) {
      await moved.start(PLAIN);
      await unseal(moved.bao, keys.key);
      await moved.active();
      assert.deepEqual(await secretsIn(moved.bao, keys.token), SECRETS, `start ${start}`);
      await moved.stop();
    }
  });

  it("fails with the server's own error message if the store's mount table is damaged", async () => {
    const damaged = join(folder, "damaged");
    cpSync(join(folder, "data"), join(damaged, "data"), { recursive: true });
    writeFileSync(join(damaged, "data/core/_mounts"), '{"Value":"AAAAAQJub3QgYSB0YWJsZQ=="}\n');
    const options = { folder: damaged, bao: baoBinary(), port: 18_200, quiet, ...keys };
    const opened: number[] = [];
    const { code, result } = await runTrial(options, (start) => Promise.resolve(void opened.push(start)));
    assert.deepEqual([code, result["start"], opened], [28, 1, []]);
    assert.match(String(result["said"]), /mount table/);
  });
});
