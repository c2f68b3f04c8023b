import assert from "node:assert/strict";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { conceal } from "../../../../components/openbao/keys/concealed.ts";
import { joinMountTables, repairMountTables } from "../../../../components/openbao/mountTables.ts";
import { unseal } from "../../../../components/openbao/openBaoStatus.ts";
import { mountsOfCopy } from "../../../../components/openbao/passiveEngines.ts";
import type { RunningTestServer } from "../../../../components/server/testServer.ts";
import { streamSnapshotToCopy } from "../../../../components/server/rollbackTrialRun.ts";
import { freePort } from "../../../../rehearsal/tools/freePort.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { JobScript } from "../../../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao } from "../../../support/realServer/baoBinary.ts";
import {
  FILE_STORAGE,
  initialised,
  PLAIN,
  RealBao,
  SOURCE_STORAGE,
  type Keys,
} from "../../../support/realServer/realBao.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { runTrial, type TrialOptions } from "../../../support/jobScripts/trialScript.ts";
import { ApiClient } from "../apiClient.ts";
import { PLUGIN } from "./fillSystem.ts";

/**
 * One real OpenBao, whose volume the Jobs' scripts move to Raft and back. It keeps its address, so that the answers that
 * contain the address stay comparable.
 */
export class SurveyedServer extends RealBao {
  keys!: Keys;
  private storage = SOURCE_STORAGE;
  private readonly plugins = join(this.folder, "plugins");

  constructor() {
    super(tempFolder("survey"));
    mkdirSync(this.plugins);
    writeFileSync(join(this.plugins, PLUGIN.command), PLUGIN.text, { mode: 0o755 });
  }

  /** Returns a client with the root token. */
  api(namespace = ""): ApiClient {
    return new ApiClient(this.address, this.keys.token, { headers: { "x-vault-namespace": namespace } });
  }

  async install(): Promise<void> {
    await ensureBao();
    await this.start(this.config());
    this.keys = await initialised(this);
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start(this.config());
    await unseal(this.bao, this.keys.key);
    await this.active();
  }

  /** Runs trial.sh and carry.sh, and starts the server twice, because faulty mount tables show only at the second start. */
  async moveToRaft(): Promise<void> {
    const options = await this.trialOptions(tempFolder("survey"));
    await this.stop();
    replaceFolder(join(options.folder, "data"), this.data);
    let repaired = 0;
    const { code, lines } = await runTrial(options, async (start, copy) => {
      if (start === 1) repaired = await repairMountTables(copy, this.keys.token);
    });
    assert.equal(code, 0, lines.join("\n"));
    const script = new JobScript("carry.sh", {}, repaired > 0 ? { TABLES: "repaired" } : {});
    script.carriesCopyOf(join(options.folder, "data"), baoBinary());
    replaceFolder(this.data, script.data);
    this.storage = PLAIN;
    await this.restart();
    await this.restart();
  }

  /** Runs trialBack.sh and rollbackAside.sh, as a rollback that keeps every write does, and starts the server. */
  async moveBack(): Promise<void> {
    const options = await this.trialOptions(this.folder);
    const token = () => Promise.resolve(conceal(this.keys.token));
    const ctx = new StepFixture("rollback-trial").with({ podTimeoutSeconds: 60, copyTimeoutSeconds: 60 });
    const back = (running: RunningTestServer) => streamSnapshotToCopy({ ...ctx, token }, this.bao, running);
    const { code, lines } = await runTrial(
      { ...options, back, env: { COPY_OF: "snapshot" } },
      (start, copy) => (start === 1 ? joinMountTables(copy, this.keys.token) : Promise.resolve()),
    );
    assert.equal(code, 0, lines.join("\n"));
    await this.stop();
    const files = { aside: "survey", role: "first", source: "raft" };
    const script = new JobScript("rollbackAside.sh", files, { KEEP_WRITES: "yes" });
    replaceFolder(script.data, this.data);
    const { result } = script.succeeds(`exec ${baoBinary()} "$@"`);
    assert.ok(Number(result["kept"]) > 0, "The rollback has kept no write.");
    replaceFolder(this.data, script.data);
    this.storage = FILE_STORAGE;
    await this.restart();
  }

  private async trialOptions(folder: string): Promise<TrialOptions> {
    const { quiet } = await mountsOfCopy(this.bao, this.keys.token);
    return { folder, bao: baoBinary(), port: await freePortPair(), quiet, ...this.keys };
  }

  private config(): string {
    return `${this.storage}
ui = true
raw_storage_endpoint = true
plugin_directory = "plugins"
audit "file" "log" {
  options {
    file_path = "discard"
  }
}
`;
  }
}

/**
 * Moves the folder instead of copying it, because carry.sh's checksum of its Raft store names an absolute
 * path in the source folder.
 */
function replaceFolder(folder: string, source: string): void {
  rmSync(folder, { recursive: true, force: true });
  renameSync(source, folder);
}

/** Returns a free port whose successor is free, too. */
async function freePortPair(): Promise<number> {
  for (let tries = 0; tries < 100; tries++) {
    const port = await freePort();
    if ((await freePort()) === port + 1) return port;
  }
  throw new Error("No two consecutive ports are free on 127.0.0.1.");
}
