import assert from "node:assert/strict";
import type { V1Container, V1Job, V1PodSpec } from "@kubernetes/client-node";
import { parse } from "yaml";
import { partsOf, type Snippet } from "../../../../components/config/remedy.ts";
import { shownId } from "../../../../components/openbao/inventory/compareInventory.ts";
import { Digester } from "../../../../components/openbao/inventory/digester.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { inventoryKey, saveInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import type { OpenBaoReply } from "../../../../components/openbao/openBaoClient.ts";
import type { AnyContext, Refused } from "../../../../components/run/step.ts";
import { trial } from "../../../../components/steps/backup/trial.ts";
import { served } from "../../../support/fakes/comparing.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";
import { trialJobs } from "../../../support/fakes/trialJobs.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { PODS, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { printed } from "../../../support/printed.ts";
import { refuses } from "../../../support/refuses.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const SUM = "ab".repeat(32);
const DATA = { name: "data", mountPath: "/openbao/data" };
const PLUGINS = { name: "plugins", mountPath: "/plugins" };
const STORAGE =
  'listener "tcp" {\n address = "[::]:8200"\n tls_disable = 1\n}\nstorage "file" { path = "/openbao/data" }\n';

const auditing = (path: string, options: object = {}) => ({
  "GET sys/audit": { "file/": { type: "file", options: { file_path: path, ...options } } },
});
const plugin = (entry: object = {}) => ({
  "GET sys/mounts": { "shelf/": { type: "shelf", uuid: "u", running_sha256: SUM } },
  "GET sys/plugins/catalog/secret/shelf": { command: "shelf", sha256: SUM, ...entry },
});
const database = (url: string, more: object = {}) => ({
  "GET sys/mounts": { "db/": { type: "database", uuid: "u" } },
  "LIST db/config": { keys: ["a"] },
  "GET db/config/a": { plugin_name: "pg", connection_details: { connection_url: url } },
  "GET sys/plugins/catalog/database/pg": { builtin: true },
  ...more,
});

interface Installation {
  readonly api?: ModelContent["more"];
  readonly config?: string;
  readonly server?: Partial<V1Container>;
  readonly pod?: Partial<V1PodSpec>;
  /** Matches the tests that fail in the Job. @default none */
  readonly lacks?: RegExp;
  /** The servers on which the mount shelf/ does not load. @default none */
  readonly deadOn?: readonly string[];
  /** What the mount answers there. @default that its plugin is missing */
  readonly failure?: OpenBaoReply;
}

const testsOf = ({ spec }: V1Job): string[] =>
  (spec?.template.metadata?.annotations?.["openbao-raft-migration/tests"] ?? "").split("\n").slice(0, -1);

async function installed({
  api = {},
  config = "",
  server,
  pod,
  lacks,
  deadOn = [],
  failure = OPENBAO_2_7.mountWithoutPlugin,
}: Installation) {
  const fixture = await new StepFixture("trial").serverConfig(STORAGE + config).provenKey();
  const { kube } = fixture;
  const volumeMounts = [DATA, { name: "audit", mountPath: "/openbao/audit" }, PLUGINS];
  const spec = {
    volumes: [{ name: "plugins", emptyDir: {} }],
    ...pod,
    containers: [{ name: "openbao", image: "bao", volumeMounts, ...server }],
  };
  const volumeClaimTemplates = ["data", "audit"].map((name) => ({ metadata: { name } }));
  kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates, template: { spec } } });
  const content: ModelContent = { ...modelContent(), more: { ...api } };
  const hmacKey = await inventoryKey(kube, "openbao");
  const before = await takeInventory(new ModelOpenBao(content), "token", { hmacKey, namesOnly: true });
  for (const label of ["backup", "cutover"]) await saveInventory(storeOf(kube), label, before);
  const { jobs, ends, copy } = trialJobs(fixture, () => content);
  const whole = ends.log;
  ends.log = (job) =>
    testsOf(job)
      .map((test, line) => (lacks?.test(test) === true ? `@lacks ${line}\n` : ""))
      .join("") + whole(job);
  const unseals: string[] = [];
  const bao = intercepted(
    { bao: (name) => (name === "trial" ? copy() : served(fixture.context, new ModelOpenBao(content))(name)) },
    ({ pod: name, path }) => {
      if (path === "/v1/sys/seal") unseals.push(name);
      if (!path.endsWith("?help=1")) return undefined;
      return deadOn.includes(name) ? failure : { status: 200, body: {} };
    },
  );
  const run = (input: Partial<AnyContext["input"]> = {}) =>
    trial.act({ ...fixture.with({ replicas: 3, ...input }), bao });
  return { fixture, content, jobs, ends, unseals, run, said: () => fixture.said.join("\n") };
}

/** Returns the Helm values of a refusal's remedy, below `server`. */
function valuesOf({ remedy }: Refused): Record<string, V1Container[]> {
  const { snippet } = partsOf(remedy).find(
    (part) => typeof part !== "string" && "snippet" in part,
  ) as Snippet;
  return (parse(snippet.join("\n")) as { server: Record<string, V1Container[]> }).server;
}

const imitatesNewServer = (job?: V1Job): boolean => JSON.stringify(job).includes('"name":"server-data"');

describe("the trial migration, when it checks that a new pod can open the audit logs (I52),", () => {
  it("refuses, before any unseal, a folder that only the first server's data volume has, and offers an init container", async () => {
    const { run, unseals } = await installed({ api: auditing("/openbao/data/trail/a.log"), lacks: /^log / });
    const refused = await refuses(
      run(),
      "I52",
      /audit device file\/ cannot open \/openbao\/data\/trail\/a\.log/,
    );
    const [{ command, volumeMounts }] = valuesOf(refused)["extraInitContainers"] as [V1Container];
    assert.deepEqual([command, volumeMounts, unseals], [["mkdir", "-p", "/openbao/data/trail"], [DATA], []]);
  });

  it("refuses a folder that only the running container has, also for one server, and never advises a restart", async () => {
    const { run } = await installed({ api: auditing("/trail/a.log"), lacks: /^log / });
    const refused = await refuses(
      run({ replicas: 1 }),
      "I52",
      /next pod would lack.*Do not restart the server/s,
    );
    assert.match(JSON.stringify(valuesOf(refused)), /"emptyDir":\{\}.*"mountPath":"\/trail"/);
    assert.doesNotMatch(printed(refused), /delete pod/);
  });

  it("leaves a path that Helm would read as a template out of the Helm values that it suggests", async () => {
    const { run } = await installed({ api: auditing("/{{ .x }}/a.log"), lacks: /^log / });
    assert.doesNotMatch(JSON.stringify(valuesOf(await refuses(run(), "I52"))), /\{\{/);
  });

  for (const path of ["STDOUT", "discard", "/dev/stdout", "/openbao/data/a.log", "/openbao/audit/new/a.log"])
    it(`tests nothing and prints no warning for the file_path ${path}`, async () => {
      const { run, jobs, said } = await installed({ api: auditing(path), lacks: /./ });
      assert.deepEqual([(await run()).needs, testsOf(jobs[0]!)], [undefined, []]);
      assert.doesNotMatch(said(), /I52/);
    });

  it("refuses if the log file itself is missing and the audit device has mode 0000", async () => {
    const { run } = await installed({
      api: auditing("/openbao/audit/a.log", { mode: "0000" }),
      lacks: /^file /,
    });
    await refuses(run(), "I52", /touch/);
  });

  for (const input of [{ replicas: 1 }, { ownFilesWaived: true }])
    it(`does not imitate a new server with empty volumes if ${"replicas" in input ? "there is only one replica" : "the check files-on-volume is waived"}`, async () => {
      const { run, jobs } = await installed({ api: auditing("/openbao/data/trail/a.log"), lacks: /./ });
      await run(input);
      assert.equal(imitatesNewServer(jobs[0]), false);
    });

  it("reports a folder on the data volume as not proven if the check files-on-volume is waived, but not with a single replica", async () => {
    const { run, said } = await installed({ api: auditing("/openbao/data/trail/a.log") });
    const alone = await run({ replicas: 1 });
    assert.deepEqual([alone.needsNotProven, alone.isForOneServer], [undefined, true]);
    assert.equal((await run({ ownFilesWaived: true })).needsNotProven, 1);
    assert.match(said(), /not proven that a new server .*trail\/a\.log, but .*files-on-volume/);
  });

  it("does not imitate a new server with empty volumes if the seal's key is on the data volume", async () => {
    const { run, jobs } = await installed({
      config: 'seal "static" { current_key = "file:///openbao/data/key" }',
    });
    await run();
    assert.equal(imitatesNewServer(jobs[0]), false);
  });

  const NOT_PROVEN: Record<string, [Installation, RegExp]> = {
    "a claim that the test pod does not mount": [
      { pod: { volumes: [{ name: "plugins", persistentVolumeClaim: { claimName: "logs" } }] }, lacks: /./ },
      /does not mount the volume plugins/,
    ],
    "a folder of the node": [
      { pod: { volumes: [{ name: "plugins", hostPath: { path: "/srv" } }] } },
      /only on the first server's node/,
    ],
    "a folder that the postStart hook creates": [
      {
        server: { lifecycle: { postStart: { exec: { command: ["mkdir", "/plugins/trail"] } } } },
        lacks: /./,
      },
      /the postStart hook/,
    ],
    "a folder that the command of the server's container creates": [
      { server: { args: ["mkdir -p /plugins/trail && exec bao server"] }, lacks: /./ },
      /the command of the server's container/,
    ],
  };
  for (const [what, [installation, why]] of Object.entries(NOT_PROVEN))
    it(`warns that it could not test an audit log in ${what}`, async () => {
      const { run, said } = await installed({ api: auditing("/plugins/trail/a.log"), ...installation });
      assert.equal((await run()).needsNotProven, 1);
      assert.match(said(), /not proven .* needs \/plugins\/trail\/a\.log/);
      assert.match(said(), why);
    });

  const OTHER_HOOKS = {
    "only enables the device":
      "until wget -qO- $BAO_ADDR; do sleep 1; done; bao audit enable file file_path=/tmp/audit/a.log",
    "enables the device with curl": `curl -d '{"options":{"file_path":"/tmp/audit/a.log"}}' $BAO_ADDR/v1/sys/audit/file`,
    "copies a file with a similar path": "cp /tmp/audit-policy/p.hcl /home/audit/",
    "runs a script": "/openbao/userconfig/setup.sh",
  };
  for (const [what, script] of Object.entries(OTHER_HOOKS))
    it(`refuses a missing folder and mentions the postStart hook, if that hook ${what}`, async () => {
      const server = { lifecycle: { postStart: { exec: { command: ["sh", "-c", script] } } } };
      const { run } = await installed({ api: auditing("/tmp/audit/a.log"), server, lacks: /./ });
      await refuses(run(), "I52", /cannot open \/tmp\/audit\/a\.log.*does not run the postStart hook/s);
    });

  const withSidecar = (script: string) =>
    installed({
      api: auditing("/openbao/data/trail/a.log"),
      lacks: /^log /,
      pod: {
        initContainers: [
          { name: "ship", restartPolicy: "Always", command: ["sh", "-c", script], volumeMounts: [DATA] },
        ],
      },
    });

  for (const script of [
    "tail -F /openbao/data/trail/a.log",
    "fluent-bit -i tail -p path=/openbao/data/trail/*.log",
    "bao audit enable file file_path=/openbao/data/trail/a.log",
  ])
    it(`refuses a missing folder if a sidecar only uses it with "${script}"`, async () => {
      await refuses((await withSidecar(script)).run(), "I52", /cannot open \/openbao\/data\/trail\/a\.log/);
    });

  it("only warns of a missing folder that a sidecar creates", async () => {
    const { run } = await withSidecar("mkdir -p /openbao/data/trail; tail -F /openbao/data/trail/a.log");
    assert.equal((await run()).needsNotProven, 1);
  });

  for (const client of ["curl -d", "wget --post-data"])
    it(`refuses a missing log with mode 0000 if the postStart hook only enables its device with ${client}`, async () => {
      const command = [
        "sh",
        "-c",
        `${client} '{"options":{"file_path":"/tmp/a.log"}}' $BAO_ADDR/v1/sys/audit/a`,
      ];
      const { run } = await installed({
        api: auditing("/tmp/a.log", { mode: "0000" }),
        lacks: /^file /,
        server: { lifecycle: { postStart: { exec: { command } } } },
      });
      await refuses(run(), "I52", /cannot open \/tmp\/a\.log/);
    });

  it("refuses a missing log with mode 0000 although the server's command copies another file into its folder", async () => {
    const { run } = await installed({
      api: auditing("/tmp/a.log", { mode: "0000" }),
      lacks: /^file /,
      server: { args: ["cp /openbao/config/values.hcl /tmp/storageconfig.hcl; bao server"] },
    });
    await refuses(run(), "I52", /cannot open \/tmp\/a\.log/);
  });
});

describe("the trial migration, when it checks that a new pod can load the plugins (I52),", () => {
  const COPIED = { api: plugin(), config: 'plugin_directory = "/plugins"', deadOn: ["trial"] };
  const FETCH = {
    name: "fetch",
    command: ["wget", "-P", "/out"],
    volumeMounts: [{ ...PLUGINS, mountPath: "/out" }],
  };

  it("refuses a mount that fails to load only on the test server, and names its plugin and plugin_directory", async () => {
    const { run } = await installed(COPIED);
    const words = /mount shelf\/ \(plugin shelf\) does not load from plugin_directory \/plugins/;
    const [init] = valuesOf(await refuses(run(), "I52", words, / cp .*openbao-0:\/plugins\/shelf/))[
      "extraInitContainers"
    ]!;
    assert.deepEqual(init?.command?.slice(-3), ["/plugins/shelf", SUM, "URL"]);
  });

  it("only warns if the mount gives the test server no clear answer", async () => {
    const failure = { status: 500, body: { errors: ["internal error"] } };
    const { run, said } = await installed({ ...COPIED, failure });
    await run();
    assert.match(said(), /not proven .* gave no clear answer/);
  });

  it("refuses a mount of a built-in engine whose name a missing plugin has taken since", async () => {
    const api = { ...plugin(), "GET sys/mounts": { "shelf/": { type: "shelf", uuid: "u" } } };
    await refuses((await installed({ ...COPIED, api })).run(), "I52", /mount shelf\/.*\/plugins\/shelf/s);
  });

  it("refuses a missing plugin although the server's command copies another file into its folder", async () => {
    const server = { args: ["cp /openbao/config/values.hcl /plugins/storageconfig.hcl; bao server"] };
    await refuses((await installed({ ...COPIED, server })).run(), "I52", /mount shelf\//);
  });

  it("refuses a missing plugin although the server's command creates its folder", async () => {
    const server = { args: ["mkdir -p /plugins; bao server"] };
    await refuses((await installed({ ...COPIED, server })).run(), "I52", /mount shelf\//);
  });

  it("only warns of a missing plugin that the postStart hook downloads", async () => {
    const command = ["wget", "-O", "/plugins/shelf", "http://files/shelf"];
    const { run } = await installed({
      ...COPIED,
      server: { lifecycle: { postStart: { exec: { command } } } },
    });
    assert.equal((await run()).needsNotProven, 1);
  });

  it("says to register a plugin again if the catalog no longer has it, also for one server", async () => {
    const { run } = await installed({
      ...COPIED,
      api: { "GET sys/mounts": plugin()["GET sys/mounts"] },
      config: 'plugin_directory = "/openbao/data/plugins"',
    });
    const register = new RegExp(`plugin register -sha256=${SUM} -command=FILE secret shelf`);
    const refused = await refuses(run({ replicas: 1 }), "I52", /not in the plugin catalog/, register);
    assert.doesNotMatch(printed(refused), /wget/);
  });

  it("passes once the user has accepted the id that the refusal offers, which is that of the inventory", async () => {
    const { run, fixture } = await installed(COPIED);
    const digester = new Digester(await inventoryKey(fixture.kube, "openbao"));
    const id = shownId({ id: digester.entryId({ kind: "mount", name: "sys/mounts/shelf/" }) });
    assert.ok(printed(await refuses(run(), "I52", /inventory\.accepted/)).includes(id));
    await run({ accepted: [id] });
  });

  for (const deadOn of [[], ["trial", "openbao-0"]])
    it(`passes without a warning if the plugin's mount ${deadOn.length === 0 ? "loads" : "fails to load"} on both the test server and the live server`, async () => {
      const { run, said } = await installed({ ...COPIED, deadOn });
      await run();
      assert.doesNotMatch(said(), /I52/);
    });

  it("runs the data volume's init container on an empty volume, and refuses if it creates the folder but not the plugin", async () => {
    const { run, jobs } = await installed({
      ...COPIED,
      config: 'plugin_directory = "/openbao/data/plugins"',
      pod: { initContainers: [{ name: "folder", command: ["mkdir", "plugins"], volumeMounts: [DATA] }] },
    });
    await refuses(run(), "I52", /Each new server starts with empty volumes/);
    assert.equal(jobs[0]?.spec?.template.spec?.initContainers?.[0]?.volumeMounts?.[0]?.name, "server-data");
  });

  async function withFailingInit() {
    const found = await installed({ ...COPIED, pod: { initContainers: [FETCH] } });
    const initContainerStatuses = [{ name: "fetch", state: { terminated: { exitCode: 1 } } }];
    found.ends.status = () =>
      found.jobs.length > 1 ? {} : { phase: "Failed", initContainerStatuses, containerStatuses: [] };
    return found;
  }

  it("warns if an init container fails only in the trial", async () => {
    const { fixture, run, said } = await withFailingInit();
    fixture.kube.patch(`${PODS}/openbao-0`, { spec: { initContainers: [FETCH] } });
    await run();
    assert.match(said(), /not proven .* the container fetch, which may provide it, did not run/);
  });

  it("refuses if the init container that fails has never run in a server's pod", async () => {
    await refuses((await withFailingInit()).run(), "I52", /fetch failed .* has never run it/);
  });

  it("downloads a declared plugin once, and only warns if that fails", async () => {
    const { run, said, fixture } = await installed({
      ...COPIED,
      api: plugin({ oci: true }),
      config: `plugin_directory = "/openbao/data/p"\nplugin_auto_download = true\nplugin "secret" "shelf" { image = "i" }`,
    });
    await run();
    assert.match(said(), /not proven .* could not download/);
    const files = fixture.kube.writes.map(({ body }) => (body as { data?: Record<string, string> })?.data);
    const secret = files.find((data) => data?.["plugins.hcl"] !== undefined)!;
    assert.doesNotMatch(atob(secret["start-1.hcl"]!), /plugin_auto_download/);
  });

  it("only warns about a missing plugin if jobImage is set, because that image lacks the files of the server's image", async () => {
    assert.equal((await (await installed(COPIED)).run({ jobImage: "tools" })).needsNotProven, 1);
  });

  it("refuses a plugin whose file a volume lacks, even if jobImage is set", async () => {
    const { run } = await installed({ ...COPIED, lacks: /^program / });
    await refuses(run({ jobImage: "tools" }), "I52", /mount shelf\//);
  });
});

describe("the trial migration, if a new server lacks the plugin_directory (I52),", () => {
  const HAND_MADE = { config: 'plugin_directory = "/openbao/data/plugins"', lacks: /^folder / };
  const NO_FOLDER = "Error creating KMS plugin catalog: expand plugin directory: lstat: no such file";

  async function runUntilExit(installation: Installation, said = NO_FOLDER, input = {}) {
    const { run, ends, fixture } = await installed({ ...HAND_MADE, ...installation });
    fixture.kube.patch(`${PODS}/openbao-0`, { spec: { ...installation.pod } });
    const whole = ends.log;
    ends.log = (job) => `${whole(job).split("@start")[0]}@result 28 ${JSON.stringify({ start: 1, said })}`;
    return run(input);
  }

  it("refuses, and suggests an init container that creates the folder, if the test server exits for that reason", async () => {
    const refused = await refuses(
      runUntilExit({}),
      "I52",
      /without its plugin_directory \/openbao\/data\/plugins/,
    );
    const [init] = valuesOf(refused)["extraInitContainers"]!;
    assert.deepEqual(init?.command, ["mkdir", "-p", "/openbao/data/plugins"]);
  });

  it("refuses, and suggests an init container that provides the plugin, if one is mounted", async () => {
    const refused = await refuses(runUntilExit({ api: plugin() }), "I52", /mount shelf\//);
    assert.equal(valuesOf(refused)["extraInitContainers"]?.[0]?.command?.at(-2), SUM);
  });

  it("offers a separate init container for the folder, if the one that fills it is left out of the trial", async () => {
    const command = ["oras", "pull", "-o", "/openbao/data/plugins", "shelf"];
    const initContainers = [{ name: "pull", command, volumeMounts: [DATA] }];
    const input = { trial: { containers: [] } };
    const refused = await refuses(
      runUntilExit({ pod: { initContainers } }, NO_FOLDER, input),
      "I52",
      /container pull/,
    );
    assert.equal(valuesOf(refused)["extraInitContainers"]?.[0]?.command?.[0], "mkdir");
  });

  it("does not blame the folder if the test server exits for another reason", async () => {
    await refuses(runUntilExit({}, "Error initializing core"), "I11");
  });

  it("passes without a warning if no plugin is mounted and the test server starts without the folder", async () => {
    assert.equal((await (await installed(HAND_MADE)).run()).needsNotProven, undefined);
  });
});

describe("the trial migration, with an init container that is left out of it or fails in it (I52),", () => {
  const LOG = { api: auditing("/openbao/data/trail/a.log"), lacks: /^log / };
  const NONE = { trial: { containers: [] } };

  async function withInit(command: string[], installation: Installation = LOG) {
    const initContainers = [{ name: "prepare", command, volumeMounts: [DATA] }];
    const found = await installed({ ...installation, pod: { initContainers } });
    found.fixture.kube.patch(`${PODS}/openbao-0`, { spec: { initContainers } });
    return found;
  }

  it("refuses a missing folder if the command of that container cannot create it", async () => {
    const { run } = await withInit(["chown", "-R", "100", "/openbao/data"]);
    await refuses(run(NONE), "I52", /cannot open \/openbao\/data\/trail.*mkdir.*trial\.containers/s);
  });

  async function runWithPluginInit(script: string) {
    const initContainers = [{ name: "prepare", command: ["sh", "-c", script], volumeMounts: [PLUGINS] }];
    const config = 'plugin_directory = "/plugins"';
    const { run, fixture } = await installed({
      api: plugin(),
      config,
      deadOn: ["trial"],
      pod: { initContainers },
    });
    fixture.kube.patch(`${PODS}/openbao-0`, { spec: { initContainers } });
    return run(NONE);
  }

  for (const script of [
    "mkdir -p /plugins && /scripts/fetch.sh && chmod +x /plugins/shelf",
    'wget -O "$DIR/shelf" "$URL" && chmod +x /plugins/shelf',
  ])
    it(`only warns of a missing plugin if that container runs "${script}"`, async () => {
      assert.equal((await runWithPluginInit(script)).needsNotProven, 1);
    });

  it("refuses a missing plugin if that container only prepares its folder", () =>
    refuses(runWithPluginInit("set -e; mkdir -p /plugins && chown 100 /plugins\n"), "I52", /mount shelf\//));

  for (const program of ["chown", "/bin/rm", "find"])
    it(`refuses a missing folder if that container only passes it to ${program}`, async () => {
      const { run } = await withInit([program, "/openbao/data/trail"]);
      await refuses(run(NONE), "I52", /cannot open \/openbao\/data\/trail/);
    });

  for (const program of ["mkdir", "prepare-logs"])
    it(`only warns of a missing folder if that container passes it to ${program}`, async () => {
      const { run } = await withInit([program, "/openbao/data/trail"]);
      assert.equal((await run(NONE)).needsNotProven, 1);
    });

  for (const [result, lacks] of Object.entries({ lacks: /^log /, has: /^$/ }))
    it(`refuses if that container has failed on an empty volume, and the pod ${result} the folder`, async () => {
      const command = ["sh", "-ec", "chown 100 /openbao/data/core; mkdir /openbao/data/trail"];
      const { run, ends, jobs, said } = await withInit(command, { ...LOG, lacks });
      const initContainerStatuses = [{ name: "prepare", state: { terminated: { exitCode: 1 } } }];
      ends.status = () =>
        jobs.length > 1 ? {} : { phase: "Failed", initContainerStatuses, containerStatuses: [] };
      await refuses(run(), "I52", /a new server would not start.* prepare /);
      assert.doesNotMatch(said(), /may not write/);
    });
});

describe("the trial migration, when it checks that a new pod has the files of database connections (I52),", () => {
  const URLS = [
    "postgresql://{{username}}:hunter2@db/x?sslmode=verify-full&sslrootcert=%2Fopenbao%2Fdata%2Fca.pem",
    "host=db%20password=/hunter2%20sslrootcert='/openbao/data/ca.pem'",
  ];
  for (const url of URLS)
    it(`refuses a CA file that only the first data volume has, and does not reveal the password in a connection string in ${url.includes("://") ? "URL" : "key=value"} form`, async () => {
      const { run, jobs } = await installed({ api: database(url), lacks: /\/openbao\/data\// });
      const refused = await refuses(
        run(),
        "I52",
        /mount db\/ \(sslrootcert\) cannot open \/openbao\/data\/ca\.pem/,
      );
      assert.doesNotMatch(printed(refused) + JSON.stringify(jobs), /hunter2/);
    });

  it("refuses nothing if the first server lacks the file, too", async () => {
    const { run } = await installed({ api: database(URLS[0]!), lacks: /ca\.pem/ });
    assert.equal((await run()).needsNotProven, undefined);
  });

  it("warns of a missing file that the running container may have", async () => {
    const { run, said } = await installed({ api: database("x://db?sslkey=/tmp/key"), lacks: /./ });
    await run();
    assert.match(said(), /needs \/tmp\/key, but .* is not known/);
  });

  const EXTERNAL = database("x://db", { "GET sys/plugins/catalog/database/pg": { command: "pg" } });

  it("refuses a database plugin that was copied into the running pod, and says how to save it", async () => {
    const { run } = await installed({
      api: EXTERNAL,
      config: 'plugin_directory = "/plugins"',
      lacks: /^program /,
    });
    await refuses(run(), "I52", /mount db\/ \(plugin pg\).*Do not restart.* cp .*openbao-0:\/plugins\/pg/s);
  });

  it("does not refuse a database plugin that the first server's data volume lacks, too", async () => {
    const config = 'plugin_directory = "/openbao/data/plugins"';
    assert.equal(
      (await (await installed({ api: EXTERNAL, config, lacks: /pg$/ })).run()).needsNotProven,
      undefined,
    );
  });
});

describe("a trial that key holders have unsealed (I52)", () => {
  const CUTOVER = { unseal: "people", step: "trial-cutover" } as const;

  async function afterTrial(api: ModelContent["more"], recorded: object = {}) {
    const found = await installed({ api, lacks: /late/ });
    const { fixture, run } = found;
    const proof = { ...(await resultOf(fixture.context, "key-proof"))?.observed, version: "2.4.0" };
    await fixture.done("key-proof", proof);
    await fixture.done("trial", { ...(await run({ unseal: "people" })), mounts: "m", ...recorded });
    await fixture.done("key-proof-cutover", { ...proof, mounts: "m", opener: "people" });
    return found;
  }

  it("is reused at the cutover if the server still needs the same files", async () => {
    assert.equal((await (await afterTrial(auditing("/tmp/a.log"))).run(CUTOVER)).reused, true);
  });

  it("does not cover an audit device that was enabled afterwards, so the cutover refuses that device's missing folder", async () => {
    const { content, run } = await afterTrial(auditing("/tmp/a.log"));
    Object.assign(content.more!, auditing("/late/a.log"));
    await refuses(run(CUTOVER), "I52", /\/late\/a\.log.*Roll back first/s);
  });

  it("is repeated if it was run by an earlier release, which tested no files", async () => {
    const { run } = await afterTrial(auditing("/tmp/a.log"), { needs: undefined });
    assert.equal((await run(CUTOVER)).reused, undefined);
  });
});
