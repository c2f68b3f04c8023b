import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { ensureUnsealed } from "../../../components/server/unseal/unseal";
import { waitForSealStatus } from "../../../components/server/serverState";
import {
  KeyHolders,
  type KeyHolderOptions,
  hasLinuxScript,
  terminalWith,
  wrongShare,
} from "../../../rehearsal/keyHolders/keyHolders";
import { keyShares, SharedServer } from "../../support/fixtures/sharedSeal";
import { StepFixture } from "../../support/fixtures/stepContext";
import { tempFolder } from "../../support/tempFolder";
import { messageText } from "../../../components/run/stepOutput";
import { PLACE } from "../../support/printed";
import type { Remedy } from "../../../components/config/remedy";

const SHARES = [1, 2, 3, 4, 5].map((one) => Buffer.alloc(33, one).toString("base64"));

/** What a run says for a pod, as Pulumi shows it. */
function asked(pod: string, more = ""): string {
  const command = `kubectl -n openbao exec -it ${pod} -c openbao -- bao operator unseal${more}`;
  return ` +  command:local:Command unseal-0 creating (3s) ${pod} is sealed and is waiting for the key holders: 0 of 3 key shares received. This run waits for another 10 min. Everybody who has a key share types this command, on any machine, with this cluster (127.0.0.1:6443) as the current context: ${command}\n`;
}

interface Typed {
  readonly command: string;
  readonly who: string;
  readonly share: string;
}

describe("people who hold the key shares of a rehearsed source", () => {
  let folder: string;
  let typed: Typed[];
  let said: string[];
  let answer: (typed: readonly Typed[]) => string;

  beforeEach(() => {
    folder = tempFolder("people");
    typed = [];
    said = [];
    answer = (all) => (all.length % 3 === 0 ? "Sealed  false\r\n" : "Sealed  true\r\n");
    writeFileSync(join(folder, "kubeconfig"), "of the administrator");
  });

  function holders(more: Partial<KeyHolderOptions> = {}): KeyHolders {
    return new KeyHolders({
      shares: SHARES,
      token: "a token",
      seal: { threshold: 3 },
      folder,
      kubeconfig: join(folder, "kubeconfig"),
      log: (line) => void said.push(line),
      type: (command, home, share) => {
        typed.push({ command, who: basename(home), share });
        return Promise.resolve(answer(typed));
      },
      ...more,
    });
  }

  /** All that was typed and said once nobody types any more. */
  async function settled(count: number): Promise<void> {
    const end = Date.now() + 10_000;
    while (said.length < count && Date.now() < end) await new Promise((next) => setTimeout(next, 10));
    assert.equal(said.length, count);
  }

  it("type the command that the run printed, each from a home of their own, and others begin the next time", async () => {
    const some = holders();
    const text = asked("openbao-1", " -tls-skip-verify");
    some.onOutput(text.slice(0, 150));
    some.onOutput(text.slice(150));
    await settled(1);
    some.onOutput(asked("openbao-2"));
    await settled(2);
    assert.deepEqual(
      typed.map(({ who }) => who),
      ["person-1", "person-5", "person-4", "person-2", "person-1", "person-5"],
    );
    assert.equal(
      typed[0]!.command,
      "kubectl -n openbao exec -it openbao-1 -c openbao -- bao operator unseal -tls-skip-verify",
    );
    assert.equal(readFileSync(join(folder, "person-3", ".kube", "config"), "utf8"), "of the administrator");
    assert.equal(statSync(some.tokenFile).mode & 0o777, 0o600);
  });

  it("read a request that is wrapped, note its round, and keep the TLS options", async () => {
    const some = holders();
    const command =
      "kubectl -n openbao exec -it openbao-1 -c openbao -- bao operator unseal -ca-cert=/tls/ca.crt -tls-server-name=openbao-1.openbao-internal";
    some.onOutput(
      `  Unseal round 4\n  of 6: it joins. It is waiting: 0 of 3 key\n  shares received.\n    ${command}\n`,
    );
    await settled(1);
    assert.deepEqual([some.rounds, typed[0]!.command], [["round 4 of 6"], command]);
  });

  it("give a wrong key share first for openbao-0, once, and begin again when it was noticed", async () => {
    answer = (all) =>
      ["Sealed true", "Sealed true", "Error unsealing", "Sealed true", "Sealed true"][all.length - 1] ??
      "Sealed false";
    holders().onOutput(asked("openbao-0"));
    await settled(1);
    assert.deepEqual(
      typed.map(({ share }) => SHARES.indexOf(share)),
      [-1, 4, 3, 2, 1, 0],
    );
    assert.notEqual(wrongShare(SHARES[0]!), SHARES[0]);
    assert.match(said[0]!, /6 key shares for openbao-0, the first of them wrong/);
    for (const share of SHARES) assert.equal(said[0]!.includes(share), false);
  });

  it("leave it one key share short while one of them is away, and go on with the next run", async () => {
    const some = holders();
    answer = (all) => (all.length === 3 ? "Sealed false" : "Sealed true");
    const line = (count: number) => asked("openbao-0").replace("0 of 3", `${count} of 3`);
    await some.withoutOne(async () => {
      some.onOutput(line(0));
      await settled(1);
      some.onOutput(line(2));
    });
    assert.equal(typed.length, 2);
    some.onOutput(line(2));
    await settled(2);
    assert.deepEqual(new Set(typed.map(({ share }) => SHARES.indexOf(share))), new Set([0, 4, 1]));
  });

  it("open a server by the very words of the run, which counts and waits (F24)", async () => {
    const server = new SharedServer();
    const type: KeyHolderOptions["type"] = (_command, _home, share) => {
      const { status, body } = server.give(share);
      const { sealed } = body as { sealed?: boolean };
      return Promise.resolve(status === 200 ? `Sealed ${sealed}` : "Error unsealing");
    };
    const some = holders({ shares: keyShares(), seal: { threshold: 2 }, type });
    const { context } = new StepFixture("unseal-0");
    const ctx = {
      ...context,
      input: { ...context.input, unseal: "people" as const, unsealTimeoutSeconds: 30 },
      bao: () => server,
      log: (line: string, remedy: Remedy = []) => some.onOutput(`${messageText(line, remedy, PLACE)}\n`),
    };
    await ensureUnsealed(ctx, "openbao-0", await waitForSealStatus(ctx, "openbao-0"));
    assert.deepEqual([server.sealed, server.given.length], [false, 4]);
  });

  it("do not begin again while they type, when the run counts what is in, or when it repeats all at its end", async () => {
    const some = holders();
    some.onOutput(asked("openbao-1") + asked("openbao-1"));
    await settled(1);
    some.onOutput(asked("openbao-1").replace("0 of 3", "2 of 3"));
    some.onOutput(`Diagnostics:\n${asked("openbao-1")}`);
    assert.equal(typed.length, 3);
  });

  it("have a terminal that gives the key share to the command alone, by its prompt", async function () {
    if (!hasLinuxScript()) return this.skip();
    const script = join(folder, "ask.sh");
    writeFileSync(
      script,
      'printf "Unseal Key (will be hidden): "; stty -echo; read -r key; tty -s && echo "took ${#key}"; tr "\\0" " " < /proc/$PPID/cmdline; echo; env\n',
    );
    const shown = await terminalWith("/usr/bin/kubectl")(`sh ${script}`, folder, SHARES[0]!);
    assert.match(shown, /took 44/);
    assert.match(shown, new RegExp(`^HOME=${folder}\\s*$`, "m"));
    assert.equal(shown.includes(SHARES[0]!), false);
  });
});
