import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sealStatus, unseal } from "../../components/openbao/openBaoStatus.ts";
import { pendingRotation } from "../../components/openbao/keys/rotation.ts";
import type { AnyContext } from "../../components/run/step.ts";
import { hardenShares } from "../../components/steps/harden/hardenShares.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { terminalWith, wrongShare } from "../../rehearsal/keyHolders/keyHolders.ts";
import { PgpHolders } from "../../rehearsal/keyHolders/pgpHolders.ts";
import { ensureTools } from "../../rehearsal/tools/tools.ts";
import { ensureBao, linkToBao } from "../support/realServer/baoBinary.ts";
import { initialised, type Keys, RealBao } from "../support/realServer/realBao.ts";
import { realStep } from "../support/realServer/realStep.ts";
import { messageText } from "../../components/run/stepOutput.ts";
import { PLACE } from "../support/printed.ts";
import { underLease } from "../../components/access/underLease.ts";

const VERIFY = "/v1/sys/rotate/root/verify";

describe("step harden-shares with the real OpenBao", () => {
  let folder: string;
  let people: PgpHolders;
  let server: RealBao;
  let old: Keys;
  before(async () => {
    await ensureBao();
    await ensureTools(() => undefined, ["bao", "gpg"]);
    folder = mkdtempSync(join(tmpdir(), "rot-"));
    const kubeconfig = join(folder, "kubeconfig");
    writeFileSync(kubeconfig, "");
    const log = () => undefined;
    people = new PgpHolders({ count: 3, needed: 2, folder, kubeconfig, log, type: typeHere });
    server = new RealBao(join(folder, "server"));
    await server.start();
    old = await initialised(server);
  });
  after(async () => {
    await server.stop();
    people.stopAgents();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Runs locally the command that a key holder would run with kubectl exec. */
  function typeHere(command: string, home: string, ...secrets: string[]): Promise<string> {
    const words = command.replace(/^.* -- /, "");
    return terminalWith(linkToBao())(`BAO_ADDR=${server.address} ${words}`, home, ...secrets);
  }

  /** Returns the step's context, with `key` in the key Secret. `hear` receives each message of the run. */
  function contextOf(key: string, hear: (text: string) => void, seconds = 60): AnyContext {
    const harden = { shares: { ...people.shares, pgpKeys: [...people.shares.pgpKeys] } };
    const input = { step: "harden-shares", unsealTimeoutSeconds: seconds, harden };
    const log: AnyContext["log"] = (message, remedy = []) => hear(messageText(message, remedy, PLACE));
    return { ...realStep(server, { ...old, key }, input).context, log };
  }

  it("creates no key shares if the key Secret has a wrong key, or if another run holds the Lease", async () => {
    const context = contextOf(Buffer.alloc(32, 7).toString("base64"), () => undefined);
    await assert.rejects(runPhases(hardenShares, context), /is not the unseal key of this OpenBao/);
    const fence = { ...context.lease, assertHeld: () => Promise.reject(new Error("the Lease is lost")) };
    await assert.rejects(Promise.resolve(hardenShares.act(underLease(context, fence))), /Lease/);
    assert.ok(!existsSync(people.shares.file));
    assert.equal(await pendingRotation(server.bao, old.token), undefined);
  });

  it("completes the rotation despite a timeout, a server restart and a wrong share, and the new shares then unseal the server", async () => {
    const said: string[] = [];
    let busy = Promise.resolve();
    // Each time that the run asks the key holders to begin, the next of these functions runs.
    const turns = [
      async () => {
        await server.stop();
        await server.start();
        await unseal(server.bao, old.key);
        await server.active();
      },
      async (command: string) => {
        const [first, second] = people.read();
        const { token } = first!;
        const others = ["sys/mounts", "sys/rotate/root/init", "auth/token/lookup-self"];
        for (const path of others)
          assert.equal((await server.bao.request("GET", `/v1/${path}`, { token })).status, 403);
        // Each run creates the key holders' token with a limited lifetime.
        const seen = await server.bao.request("POST", "/v1/auth/token/lookup", {
          token: old.token,
          body: { token },
        });
        assert.equal((seen.body as { data: Record<string, unknown> }).data["explicit_max_ttl"], 120);
        assert.match(await typeHere(command, folder, "no-token", first!.share), /permission denied/);
        await typeHere(command, folder, token, first!.share);
        const wrong = wrongShare(Buffer.from(second!.share, "hex").toString("base64"));
        await typeHere(command, folder, token, wrong);
      },
      (command: string) => Promise.resolve(people.onOutput(`0 of 2 key shares received:\n  ${command}\n`)),
    ];
    const hear = (line: string): void => {
      said.push(line);
      if (!line.includes("0 of 2 key shares")) return;
      const turn = turns.shift()!;
      busy = busy.then(() => turn(/kubectl .*$/.exec(line)![0]));
    };
    // No key holder answers in the first run. The next run continues with the same key shares.
    const told: string[] = [];
    const alone = contextOf(old.key, (line) => void told.push(line), 2);
    await assert.rejects(runPhases(hardenShares, alone), /waited [\d.]+ s for the key holders/);
    assert.match(told[0]!, /Give each key holder their section/);
    const { token } = people.read()[0]!;
    const context = contextOf(old.key, hear);
    const { result, observed } = await runPhases(hardenShares, context).catch((error: unknown) => {
      throw new Error(said.join("\n"), { cause: error });
    });
    await busy;
    assert.deepEqual([result, observed], ["done", { shares: 3, needed: 2 }], said.join("\n"));
    assert.equal(turns.length, 0);
    const { file } = people.shares;
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.equal(said.filter((line) => line.includes("Give each key holder their section")).length, 1);
    const shares = people.read().map(({ share }) => share);
    for (const secret of [...shares, old.key, old.token])
      assert.ok(!said.join().includes(secret) && !readFileSync(file, "utf8").includes(secret));
    for (const one of people.read()) assert.equal(one.token, token);
    assert.ok(![...told, ...said].join().includes(token));
    assert.equal((await server.bao.request("GET", VERIFY, { token })).status, 403);

    assert.equal((await runPhases(hardenShares, context)).result, "already-done");
    await server.stop();
    await server.start();
    for (const share of shares.slice(1)) await unseal(server.bao, share);
    await server.active();
    assert.equal((await sealStatus(server.bao)).threshold, 2);
  });
});
