// The real commands and clients run against a fake cluster on loopback. A script stands in for `pulumi stack export`.
import * as pulumi from "@pulumi/pulumi";
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { repairCommand } from "../../components/cli/servers/repairCommand.ts";
import { restartCommand } from "../../components/cli/servers/restartCommand.ts";
import { unsealCommand } from "../../components/cli/servers/unsealCommand.ts";
import { snapshotCommand } from "../../components/cli/snapshotCommand.ts";
import { statusCommand } from "../../components/cli/statusCommand.ts";
import { configKey } from "../../components/config/configSchema.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { runGate } from "../../components/gate/gate.ts";
import { keyFingerprint } from "../../components/openbao/keys/proveKey.ts";
import { storedInput } from "../support/fixtures/stepInputs.ts";
import { STEP_INPUT, STEP_NAMESPACE_UID } from "../../components/run/stepInput.ts";
import { LANDED, OperatedCluster, podPath } from "../components/cli/servers/operatedCluster.ts";
import { restoreConnections, serveCluster } from "../support/fakes/servedCluster.ts";
import { configOf, NS, ROOT_TOKEN, UNSEAL_KEY } from "../support/fixtures/gateFixture.ts";
import { initOutput, keyFileWith } from "../support/fixtures/keyFiles.ts";
import { keepEnvironment } from "../support/keptEnvironment.ts";
import { runInFolder } from "../support/runInFolder.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { withLiveAccess } from "../../components/gate/read/liveAccess.ts";
import { runOnCluster } from "../../components/cli/commandContext.ts";
import { contextOfInner } from "../../components/run/step.ts";
import { EXIT } from "../../components/steps/runStep.ts";
import { restartNodes } from "../../components/steps/verify/restartNodes.ts";

const COMMANDS = {
  unseal: () => unsealCommand.run(["prod"]),
  restart: () => restartCommand.run(["prod", "--yes"]),
  repair: () => repairCommand.run(["prod"]),
  snapshot: () => snapshotCommand.run(["prod", "saved.snap"]),
};

describe("to keep keys and tokens from reaching the wrong cluster or pod,", () => {
  restoreConnections();
  keepEnvironment("PATH");
  let cluster: OperatedCluster;
  let received: Record<string, string>;
  let keyFile: string;

  beforeEach(async () => {
    cluster = new OperatedCluster().setSealed(2, true);
    cluster.fixture.patch(NS, { metadata: { uid: "here" } });
    keyFile = keyFileWith(initOutput([UNSEAL_KEY], ROOT_TOKEN));
    received = await cluster.command().withLease((ctx) => serveCluster(cluster.fixture.kube, ctx.bao));
  });

  const told = () => Object.keys(received).filter((pod) => /x-vault-token|"key"/.test(received[pod]!));
  const changes = () =>
    cluster.fixture.kube.writes.filter(({ path, query }) => !query?.["dryRun"] && !path.endsWith("reviews"));
  const tested = (key: string) =>
    void cluster.journal(
      ["key-proof", "done", { store: "s", fingerprint: keyFingerprint(key, "s") }],
      ...LANDED,
    );

  /**
   * @param lastUid the uid of the namespace in the stack's last update. Without it, the `pulumi` command
   * fails
   */
  async function run(command: () => Promise<number>, values: object = {}, lastUid?: string) {
    const folder = tempFolder("project");
    const config = Object.entries({ stage: "land", keyFile, ...values }).map(([key, value]) => [
      configKey(key),
      value,
    ]);
    writeFileSync(
      join(folder, "Pulumi.prod.yaml"),
      JSON.stringify({ config: Object.fromEntries(config) as object }),
    );
    const resources = [{ type: "pulumi:pulumi:Stack", outputs: { target: { namespaceUid: lastUid } } }];
    const answer =
      lastUid === undefined ? "exit 1" : `echo '${JSON.stringify({ deployment: { resources } })}'`;
    writeFileSync(join(folder, "pulumi"), `#!/bin/sh\n${answer}\n`, { mode: 0o755 });
    process.env["PATH"] = `${folder}:${process.env["PATH"]}`;
    return runInFolder(folder, command);
  }

  for (const [name, command] of Object.entries(COMMANDS))
    for (const [record, values, lastUid] of [
      ["the namespace uid in the config", { namespaceUid: "elsewhere" }, "here"],
      ["the namespace uid in a stack state of release 1.1.0", {}, "elsewhere"],
      ["the key's fingerprint", {}, undefined],
    ] as const)
      it(`the command ${name} refuses another cluster with the same names, which it recognises by ${record}`, async () => {
        tested("a7".repeat(32));
        const { code, screen } = await run(command, values, lastUid);
        assert.deepEqual([code, told(), changes()], [EXIT.refused, [], []], screen);
        assert.match(screen, /No key or token was sent.* pulumi config set .*namespaceUid here/);
      });

  for (const [record, unseal] of Object.entries({
    "the uid in the config, even if the stack's state has another, as after a restore": () =>
      run(COMMANDS.unseal, { namespaceUid: "here" }, "elsewhere"),
    "the uid in the stack's state": () => run(COMMANDS.unseal, {}, "here"),
    "the key's fingerprint": () => (tested(UNSEAL_KEY), run(COMMANDS.unseal)),
    "the key being stored in that namespace": () =>
      run(COMMANDS.unseal, { keyFile: undefined, tokenFile: keyFile }),
  }))
    it(`the command unseal sends the key if it recognises the stack's cluster by ${record}`, async () => {
      const { code, screen } = await unseal();
      assert.deepEqual([code, told()], [EXIT.done, ["openbao-2"]], screen);
    });

  it("the command unseal does not advise overwriting a key that the server rejects", async () => {
    cluster.rejecting = [2];
    const { screen } = await run(COMMANDS.unseal, { namespaceUid: "here" });
    assert.match(screen, /Do not overwrite that key.* in a new file/);
  });

  it("the command restart does not send the token from tokenFile to a cluster that it cannot identify", async () => {
    const { code } = await run(COMMANDS.restart, { keyFile: undefined, tokenFile: keyFileWith(ROOT_TOKEN) });
    assert.deepEqual([code, told()], [EXIT.refused, []]);
  });

  it("the command status does not tell key holders to unseal if the namespace uid shows another cluster", async () => {
    cluster.setSealed(0, true);
    const status = (namespaceUid: string) =>
      run(() => statusCommand.run(["prod"]), { namespaceUid, keyFile: undefined, unseal: "people" });
    assert.match((await status("here")).screen, /operator unseal/);
    const { code, screen } = await status("elsewhere");
    assert.equal(code, 1);
    assert.match(screen, /^(?!.*operator unseal).*was made for the one with the uid elsewhere/);
  });

  const forbidNamespace = () => cluster.fixture.kube.fail("get", new RegExp(`^${NS}$`), 403);

  for (const [record, namespaceUid, lastUid, exitCode, advice] of [
    ["the stack's state names this namespace", undefined, "here", 12, /operator unseal/],
    [
      "the stack's state names another namespace",
      undefined,
      "elsewhere",
      1,
      /^(?!.*operator unseal).*uid elsewhere/,
    ],
    [
      "neither the config nor the state names a namespace uid",
      undefined,
      undefined,
      12,
      /^(?!.*operator unseal).*namespaceUid: "here"/,
    ],
    ["the user may not read the namespace", "here", undefined, 12, /^(?!.*operator unseal).*create role /],
  ] as const)
    it(`the command status tells key holders to unseal only in an identified cluster (case: ${record})`, async () => {
      cluster.setSealed(0, true);
      if (namespaceUid !== undefined) forbidNamespace();
      const values = { namespaceUid, keyFile: undefined, unseal: "people" };
      const { code, screen } = await run(() => statusCommand.run(["prod"]), values, lastUid);
      assert.match(screen, advice);
      assert.equal(code, exitCode);
    });

  it("the command unseal shows the config line that identifies the cluster if Pulumi's backend is unreachable", async () => {
    assert.match((await run(COMMANDS.unseal)).screen, /config file: openbao-migration:namespaceUid: "here"/);
  });

  it("the command unseal refuses if the user may not read the namespace, and shows how to get that permission or unseal by hand", async () => {
    forbidNamespace();
    const { code, screen } = await run(COMMANDS.unseal, { namespaceUid: "here" });
    assert.deepEqual([code, told()], [EXIT.refused, []]);
    assert.match(screen, /create role .*--resource=namespaces.*config view.*operator unseal/);
  });

  for (const [condition, namespaceUid, lastUid, outcome, pods] of [
    ["the config names another namespace uid", "elsewhere", undefined, "FAIL", []],
    ["the stack's state names another namespace uid", undefined, "elsewhere", "FAIL", []],
    ["the stack's state names this namespace's uid", undefined, "here", "PASS", ["openbao-0"]],
    ["neither the config nor the state names a namespace uid", undefined, undefined, "PASS", ["openbao-0"]],
  ] as const)
    it(`the gate ${outcome === "PASS" ? "accepts the cluster and sends the token only to openbao-0" : "refuses the cluster and sends no token"} if ${condition}`, async () => {
      const target = { context: "x", namespace: "openbao", namespaceUid: lastUid };
      await pulumi.runtime.setMocks(
        {
          newResource: () => ({ id: "", state: {} }),
          call: () => ({ outputs: lastUid ? { target } : {} }),
        },
        "project",
        "prod",
        true,
        "organization",
      );
      const { report } = await runGate({
        ok: true,
        config: configOf({ keyFile, namespaceUid, rehearsal: { throwAway: true } }),
      });
      assert.deepEqual(
        [report.rows.find(({ check }) => check.id === "stack-target")?.outcome, told(), changes()],
        [outcome, pods, []],
      );
    });

  it("the gate's OpenBao client refuses a write request, and sends no token with it", async () => {
    const write = withLiveAccess(configOf({ namespaceUid: "here" }), async ({ provenServer }) =>
      (await provenServer("openbao-0")).request("PUT", "/v1/sys/step-down", { token: ROOT_TOKEN }),
    );
    await assert.rejects(write, /needs the Lease/);
    assert.deepEqual(told(), []);
  });

  const restartInStageVerify = () => {
    const config = configOf({ keyFile, namespaceUid: "here", podTimeoutSeconds: 30 });
    return runOnCluster(
      { stack: "prod", config, step: "restart-command", title: "", failure: "" },
      (command) =>
        command
          .withLease((ctx) => restartNodes.act(contextOfInner(ctx, restartNodes, restartNodes.id)))
          .then(() => 0),
    );
  };

  for (const [name, command, pods] of [
    ["unseal", COMMANDS.unseal, ["openbao-2"]],
    ["repair", COMMANDS.repair, ["openbao-2"]],
    ["snapshot", COMMANDS.snapshot, ["openbao-0"]],
    ["stage verify", restartInStageVerify, ["openbao-2"]],
  ] as const)
    it(`${name === "stage verify" ? "step restart-nodes of stage verify" : `the command ${name}`} sends no key or token to a stray pod that only has the servers' labels`, async () => {
      const { kube, servers } = cluster.journal(
        ["pause", "done"],
        ["unseal-0", "done"],
        ["passed-replicas", "done"],
        ["restart-nodes", "act", { pods: { "openbao-1": "start-2/0" } }],
      ).fixture;
      // One stray pod claims to be sealed, and the other to be the leader.
      for (const [stray, n] of Object.entries({ "a-sealed-copy": 2, "a-leading-copy": 0 })) {
        kube.put(`${NS}/pods/${stray}`, kube.peek(podPath(n))!);
        kube.patch(`${NS}/pods/${stray}`, { metadata: { name: stray, ownerReferences: null } });
        servers[stray] = structuredClone(cluster.server(n));
      }
      const { screen } = await run(command, { carry: "none", podTimeoutSeconds: 30 }, "here");
      assert.deepEqual(told(), pods, screen);
      if (name === "stage verify") assert.match(screen, /label pod a-/);
      assert.deepEqual(
        changes().filter(({ path }) => path.endsWith("-copy")),
        [],
      );
    });

  it("step restart-nodes refuses if the namespace uid is not the one that the gate saw, as after a change of the kubeconfig", async () => {
    const input = JSON.stringify(storedInput("restart-nodes", configOf({ keyFile })));
    const env = { ...process.env, [STEP_INPUT]: input, [STEP_NAMESPACE_UID]: "elsewhere" };
    const step = promisify(execFile)("node", ["components/steps/launch.mjs", "restartNodes"], {
      cwd: PROJECT_ROOT,
      env,
    });
    await assert.rejects(step, { code: EXIT.refused, stderr: /No key or token was sent/ });
    assert.deepEqual(changes(), []);
  });

  it("the command restart refuses while a stray pod has the servers' labels, and restarts only the servers once it has lost them", async () => {
    const { kube } = cluster.setSealed(2, false).apply("2.4.0").fixture;
    tested(UNSEAL_KEY);
    for (const n of [0, 1, 2])
      cluster.server(n).data = {
        ...cluster.server(n).data,
        "GET /v1/sys/config/state/sanitized": { disable_cache: true },
      };
    kube.put(`${NS}/pods/debug-copy`, kube.peek(podPath(1))!);
    kube.patch(`${NS}/pods/debug-copy`, { metadata: { name: "debug-copy", ownerReferences: null } });
    const refused = await run(COMMANDS.restart);
    assert.deepEqual([refused.code, cluster.events], [EXIT.refused, []], refused.screen);
    assert.match(refused.screen, /label pod debug-copy component-/);
    kube.patch(`${NS}/pods/debug-copy`, { metadata: { labels: { component: null } } });
    const { code, screen } = await run(COMMANDS.restart, { podTimeoutSeconds: 30 });
    assert.deepEqual([code, told().sort()], [EXIT.done, ["openbao-0", "openbao-1", "openbao-2"]], screen);
    assert.deepEqual(kube.writesTo(`${NS}/pods/debug-copy`), []);
  });
});
