// Without a valid login, Pulumi logs in with PULUMI_ACCESS_TOKEN, or signs up if agentdetect.Detect finds a variable:
// defaultLoginManager.Current in pkg/backend/httpstate/backend.go, from https://github.com/pulumi/pulumi/pull/23225.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { promisify } from "node:util";
import { askPulumi, lastNamespaceUid } from "../../components/cli/askPulumi.ts";
import { logIn } from "../../components/cli/init/createStack.ts";
import type { InitTerminal } from "../../components/cli/init/newPassphrase.ts";
import { runPulumi } from "../../components/cli/stage/loggedPulumi.ts";
import { textAt } from "../../components/cluster/fields.ts";
import { SIGN_UP_VARIABLES } from "../../components/config/pulumiSignUp.ts";
import { pulumiEnv } from "../../rehearsal/tools/tools.ts";
import { listen } from "../support/cleanUp.ts";
import { tempFolder } from "../support/tempFolder.ts";

describe("the real Pulumi without a login, in an editor's terminal", () => {
  const [folderBefore, envBefore] = [process.cwd(), process.env];
  /** The requests to the mock backend and the messages of init, in their order. */
  let events: string[];
  const terminal: InitTerminal = {
    folder: ".",
    isInteractive: false,
    show: (text) => void events.push(text),
    askHidden: () => Promise.resolve(""),
  };

  beforeEach(async () => {
    events = [];
    const backend = createServer(({ url = "" }, response) => {
      events.push(url);
      response.writeHead(url === "/api/user" ? 200 : 404).end('{"githubLogin":"somebody"}');
    });
    backend.on("connect", ({ url = "" }, socket) => (events.push(url), socket.destroy()));
    const mock = `http://127.0.0.1:${await listen(backend)}`;
    const home = tempFolder("home");
    // Nothing is inherited. The mock is the default backend, and also the proxy for any other host, which it refuses.
    process.env = {
      ...pulumiEnv(),
      PULUMI_API: mock,
      HTTP_PROXY: mock,
      HTTPS_PROXY: mock,
      HOME: home,
      PULUMI_HOME: home,
      PULUMI_TEST_AGENT_PULUMI_DIR: tempFolder("account"),
      ...Object.fromEntries(SIGN_UP_VARIABLES.map((name) => [name, "1"])),
    };
    process.chdir(tempFolder("project"));
    writeFileSync("Pulumi.yaml", "name: openbao-migration\nruntime: nodejs\n");
  });
  afterEach(() => {
    process.env = envBefore;
    process.chdir(folderBefore);
  });

  it("tries to sign up for an account if it is called directly, and not through this program", async () => {
    await assert.rejects(
      promisify(execFile)("pulumi", ["whoami", "--non-interactive"], { env: process.env }),
    );
    assert.ok(events.includes("/api/agents/signup"), events.join());
  });

  it("sends no request to Pulumi Cloud when this program reads or previews a stack", async () => {
    assert.equal(await lastNamespaceUid("prod"), undefined);
    assert.notEqual(await runPulumi(["preview", "--stack", "prod", "--non-interactive"], {}, "ignore"), 0);
    assert.deepEqual(events, []);
  });

  for (const token of ["", "pul-mock"])
    it(`sends no request to Pulumi Cloud for init with --backend, ${token ? "with" : "without"} an access token`, async () => {
      process.env["PULUMI_ACCESS_TOKEN"] = token;
      const backend = `file://${tempFolder("state")}`;
      assert.equal(await logIn(backend, terminal), true);
      assert.equal(textAt(await askPulumi("whoami", "--json"), "url"), backend);
      assert.deepEqual(events, []);
    });

  it("logs in with PULUMI_ACCESS_TOKEN only after init has told the user about it", async () => {
    process.env["PULUMI_ACCESS_TOKEN"] = "pul-mock";
    assert.equal(await logIn(undefined, terminal), true);
    assert.match(events[0] ?? "", /^PULUMI_ACCESS_TOKEN is set/);
    assert.ok(events.includes("/api/user"), events.join());
  });
});
