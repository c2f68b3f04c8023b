import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { STAGE_EXIT } from "../../../components/cli/stage/stageRun.ts";
import { backendEnv, backendProblem, stackNames } from "../../../rehearsal/options/backend.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("rehearse --backend", () => {
  it("accepts a file URL with an absolute path, and the URL of a bucket", () => {
    for (const url of [
      "file:///srv/state",
      "s3://state/pulumi?region=eu-1&awssdk=v2",
      "gs://state",
      "azblob://state",
    ]) {
      assert.equal(backendProblem(url), undefined, url);
      assert.equal(parseOptions(["--backend", url]).backend, url);
    }
  });

  it("refuses a URL that is malformed or that Pulumi would interpret differently, and says what it expects (F62)", () => {
    for (const url of [
      "",
      "/srv/state",
      "file://state",
      "file:/srv/state",
      "file:state",
      "file:///",
      "s3://",
      "s3:state",
      "ftp://host/x",
      "https://api.example.com",
      "file:///a b",
      "file:///a\nb",
      "s3://ä",
      `file:///${"x".repeat(2000)}`,
    ]) {
      assert.throws(() => parseOptions([`--backend=${url}`]), /--backend: expected file:\/\/\/FOLDER/, url);
    }
  });

  it("refuses a URL that contains credentials, and does not print them", () => {
    const thrown = () => parseOptions(["--backend", "s3://user:canary@state"]);
    assert.throws(
      thrown,
      (error: Error) => /has credentials/.test(error.message) && !/canary/.test(error.message),
    );
  });
});

describe("the rehearsal's Pulumi stack", () => {
  let dir: string;
  keepEnvironment("PATH", "PULUMI_CONFIG_PASSPHRASE");
  beforeEach(() => {
    dir = tempFolder("backend");
    process.env["PATH"] = [dir, process.env["PATH"]].join(delimiter);
    process.env["PULUMI_CONFIG_PASSPHRASE"] = "";
  });

  /** Installs a fake pulumi, which records its calls and answers `stack ls` with `names`. */
  function stackOver(names: readonly string[], backend?: string): PulumiStack {
    const list = JSON.stringify(names.map((name) => ({ name, current: false })));
    const script = `#!/bin/sh
if [ "$1" = version ]; then echo v3.259.0; exit 0; fi
echo "$* $PULUMI_BACKEND_URL \${PULUMI_CONFIG_PASSPHRASE_FILE:-none}" >> ${dir}/calls
echo 'warning: a newer version is there'
echo '${list}'
`;
    writeFileSync(join(dir, "pulumi"), script, { mode: 0o755 });
    writeFileSync(join(dir, "pulumi-language-nodejs"), "#!/bin/sh\n", { mode: 0o755 });
    const runDir = join(dir, "run");
    mkdirSync(runDir, { recursive: true });
    return new PulumiStack({
      runDir,
      kubeconfig: "",
      config: {},
      log: () => undefined,
      ...(backend !== undefined && { backend }),
    });
  }
  const calls = () => readFileSync(join(dir, "calls"), "utf8").trim().split("\n");

  it("runs without the user's Git configuration", () => {
    process.env["GIT_TEMPLATE_DIR"] = dir;
    const { env } = stackOver([]);
    delete process.env["GIT_TEMPLATE_DIR"];
    assert.deepEqual([env["GIT_TEMPLATE_DIR"], env["GIT_CONFIG_GLOBAL"]], [undefined, "/dev/null"]);
  });

  it("is created in the user's backend with the user's own passphrase, if --backend is given", async () => {
    const stack = stackOver(["prod"], "file:///srv/state");
    await stack.refuseExisting();
    await stack.select("network");
    assert.deepEqual(calls(), [
      "stack ls --json --non-interactive file:///srv/state none",
      "stack init dev --secrets-provider passphrase file:///srv/state none",
    ]);
    assert.equal(existsSync(join(dir, "run/passphrase")), false);
  });

  it("is not created if the user's backend already has a stack of that name, and the error says how to rename it (F5, F64)", async () => {
    for (const name of ["dev", "organization/openbao-migration/dev"]) {
      await assert.rejects(
        stackOver(["prod", name], "file:///srv/state").refuseExisting(),
        /stack "dev" is in file:\/\/\/srv\/state already.*pulumi stack rename dev-old --stack dev/,
      );
    }
    assert.deepEqual([...new Set(calls().map((call) => call.split(" --")[0]))], ["stack ls"]);
  });

  it("is created in the run's folder, with a passphrase of its own, if no backend is given", async () => {
    await stackOver([]).select("network");
    const run = join(dir, "run");
    assert.deepEqual(calls(), [
      `stack init dev --secrets-provider passphrase file://${run}/state ${run}/passphrase`,
    ]);
  });

  it("records the error lines in the output of a Pulumi command that succeeded", async () => {
    const stack = stackOver(["an error: x"]);
    await stack.select("network");
    assert.match(stack.errors.join(), /an error: x/);
  });

  it("runs a stage with npm run stage, and separates the output and exit code of the preview from those of the update", async () => {
    const stack = stackOver([]);
    await stack.select("backup");
    const says = (text: string) =>
      writeFileSync(join(dir, "npm"), `#!/bin/sh\necho "$*"\n${text}\n`, { mode: 0o755 });
    says("echo gate; sleep 0.2; echo 'Updating (dev):'; echo acted; exit 3");
    const [preview, up] = await stack.stage();
    assert.deepEqual([preview.code, preview.output], [0, "run stage -- dev backup --yes\ngate\n"]);
    assert.deepEqual([up?.code, up?.output], [3, "Updating (dev):\nacted\n"]);
    assert.ok(preview.seconds >= 0.2 && up!.seconds < preview.seconds);
    says(`echo gate; exit ${STAGE_EXIT.refused}`);
    const [refused, ...none] = await stack.stage();
    assert.deepEqual([refused.code, none], [STAGE_EXIT.refused, []]);
  });

  it("requires the user's passphrase or passphrase file in the environment, if --backend is given", () => {
    assert.throws(() => backendEnv(dir, "file:///srv/state", {}), /neither PULUMI_CONFIG_PASSPHRASE nor/);
    const file = { PULUMI_CONFIG_PASSPHRASE_FILE: "passphrase" };
    assert.deepEqual(backendEnv(dir, "file:///srv/state", file), {
      PULUMI_BACKEND_URL: "file:///srv/state",
      PULUMI_CONFIG_PASSPHRASE_FILE: join(process.cwd(), "passphrase"),
    });
  });

  it("reads stack names from the JSON list that pulumi stack ls prints, and fails if the output has no list", () => {
    assert.deepEqual(stackNames('[{"name":"a/b/dev"}]'), ["dev"]);
    assert.deepEqual(stackNames('[{"name":"dev"}]\nThe log file for this run is at /tmp/x'), ["dev"]);
    assert.throws(() => stackNames("error: unable to open bucket"), /no list/);
  });
});
