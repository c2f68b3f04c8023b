import assert from "node:assert/strict";
import { lastScreen } from "../../../../components/cli/stage/lastScreen.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { readOpenTasks, taskLines } from "../../../../components/gate/status/openTasks.ts";
import { printed } from "../../../support/printed.ts";
import { APPLICATION, application } from "../../../support/fixtures/externalFixture.ts";
import {
  BATCH,
  configOf,
  NS,
  raftFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { CHART_LABELS, ENDPOINT, withChartMonitor, withMonitor } from "../../../support/fixtures/monitors.ts";
import {
  UNTIL_LAND,
  UNTIL_UNSEAL,
  withJournal,
  type Entries,
} from "../../../support/fixtures/movedStates.ts";
import { cronJobOf } from "../../../support/fixtures/storeFixtures.ts";

const ARGO = "/apis/argoproj.io/v1alpha1";
const SNAPSHOTS = `${BATCH}/cronjobs/snapshots`;
const SAVE = "bao operator raft snapshot save /tmp/a";
const running = (script: string, image = "openbao/openbao") => ({
  containers: [{ image, command: ["sh", "-c", script] }],
});

/** A migration after which nothing is left to do. */
function finished(...entries: Entries): GateFixture {
  const fixture = withJournal(raftFixture(), [
    ...entries,
    ...UNTIL_LAND,
    ["cleanup-file-data", "done", { left: [] }],
  ]);
  return fixture.patch(SNAPSHOTS, cronJobOf(running(SAVE)));
}

async function screenOf(fixture: GateFixture, values = {}): Promise<string> {
  const tasks = await readOpenTasks(configOf(values), fixture.access);
  return taskLines(tasks, { stack: "prod", namespace: "openbao" }).join("\n").replace(/\n +/g, " ");
}

describe("the tasks that are still to do after stage land", () => {
  it("print nothing if everything is done", async () => assert.equal(await screenOf(finished()), ""));

  it("are not listed before the migration is permanent", async () => {
    assert.equal(await screenOf(withJournal(raftFixture(), UNTIL_UNSEAL)), "");
  });

  it("are printed after the user's permanent duties on the last screen of stage land", async () => {
    const fixture = finished();
    fixture.kube.drop(SNAPSHOTS);
    const config = configOf({ stage: "land" });
    const run = {
      name: "land",
      afterUpdate: true,
      isWaiting: false,
      tasks: await readOpenTasks(config, fixture.access),
    };
    const screen = lastScreen(
      await readStatus(config, fixture.access, "prod"),
      [],
      run,
      (_, text) => text,
    ).join("\n");
    assert.match(
      screen,
      /from now on:[^]+\n\nStill to do:\n- Upgrade OpenBao[^]+\n- Schedule Raft snapshots[^]+#scheduled-snapshots$/,
    );
  });

  describe("include scheduling snapshots", () => {
    const agent = { containers: [{ image: "ghcr.io/openbao/openbao-snapshot-agent:0.3.0" }] };
    const other = `${SAVE.replace("save", "save -address=https://vault.other.svc:8200")}`;
    for (const [title, path, object, isListed] of [
      ["unless the chart's snapshot agent takes them", SNAPSHOTS, cronJobOf(agent), false],
      ["if the snapshot CronJob is suspended", SNAPSHOTS, cronJobOf(running(SAVE), { suspend: true }), true],
      ["if the snapshot CronJob takes those of another server", SNAPSHOTS, cronJobOf(running(other)), true],
      [
        "if a CronJob only prints the snapshot command",
        SNAPSHOTS,
        cronJobOf(running(`echo "Run ${SAVE}"`)),
        true,
      ],
      [
        "if only a one-time Job takes a snapshot",
        `${BATCH}/jobs/once`,
        { spec: { template: { spec: running(SAVE) } } },
        true,
      ],
      [
        "unless a hook of Velero takes them",
        STATEFUL_SET,
        {
          spec: {
            template: {
              metadata: {
                annotations: { "pre.hook.backup.velero.io/command": JSON.stringify(SAVE.split(" ")) },
              },
            },
          },
        },
        false,
      ],
    ] as const)
      it(title, async () => {
        const fixture = finished();
        fixture.kube.drop(SNAPSHOTS);
        assert.equal(/Schedule Raft snapshots/.test(await screenOf(fixture.patch(path, object))), isListed);
      });
  });

  it("include adding a Prometheus monitor for all servers until there is one, and leave its manifest to the report", async () => {
    const fixture = withChartMonitor(finished(), { storage: "raft" });
    const screen = await screenOf(fixture);
    assert.match(screen, /- Add a monitor: .* sealed server\. The report has the fix\.\n/);
    assert.match(screen, /npm run report -- prod$/);
    assert.doesNotMatch(screen, /apiVersion/);
    const waivers = [{ check: "servers-scraped", reason: "another scraper", expires: "2026-12-01" }];
    assert.equal(await screenOf(fixture, { waivers }), "");
    withMonitor(fixture, { spec: { selector: { matchLabels: CHART_LABELS }, endpoints: [ENDPOINT] } });
    assert.equal(await screenOf(fixture), "");
  });

  it("include a CronJob that reads the first data volume, until it is suspended", async () => {
    const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "data-openbao-0" } }];
    const pod = { containers: [{ command: ["tar"], volumeMounts: [{ name: "v" }] }], volumes };
    const fixture = finished().patch(`${BATCH}/cronjobs/tar`, cronJobOf(pod));
    assert.match(await screenOf(fixture), /- CronJob tar accesses .* kubectl -n openbao patch cronjob tar /);
    assert.equal(await screenOf(fixture.patch(`${BATCH}/cronjobs/tar`, { spec: { suspend: true } })), "");
  });

  for (const [owner, path, key, rule, ownerReferences] of [
    [
      "ApplicationSet",
      "applicationsets/apps",
      "ignoreApplicationDifferences",
      { jsonPointers: ["/spec/syncPolicy"] },
      [{ kind: "ApplicationSet", name: "apps" }],
    ],
    [
      "Application",
      "applications/apps",
      "ignoreDifferences",
      { group: "argoproj.io", kind: "Application", jsonPointers: ["/spec/syncPolicy/automated"] },
      [],
    ],
  ] as const)
    it(`include removing the ${key} rule that the program asked for in the owning ${owner}, but not the user's own rule`, async () => {
      const fixture = finished();
      fixture.kube.put(APPLICATION, application({ automated: {} }, { ownerReferences }));
      const status = { resources: [{ kind: "Application", namespace: "argocd", name: "openbao" }] };
      const withRule = (one: object) =>
        fixture.patch(`${ARGO}/namespaces/argocd/${path}`, {
          metadata: { namespace: "argocd" },
          spec: { [key]: [one] },
          status,
        });
      const values = { delivery: "external" };
      assert.match(
        await screenOf(withRule({ ...rule, name: "openbao" }), values),
        new RegExp(`Remove the rule .*${owner} argocd/apps`),
      );
      assert.equal(await screenOf(withRule(rule), values), "");
    });

  it("include the old file storage, with a link on the screen, and the commands that delete it for the report", async () => {
    const fixture = withJournal(finished(), UNTIL_LAND);
    assert.match(
      await screenOf(fixture),
      /data-openbao-0 keeps the old store\. To delete it, see docs\/migrating\.md#remove-the-old-storage$/,
    );
    const [task] = await readOpenTasks(configOf({}), fixture.access);
    assert.match(printed(task?.fix), /cleanup\.fileData data-openbao-0\s+npm run stage -- \S+ land/);
  });

  it("include deleting the copy of the key Secret while it exists, without printing the fingerprint in its name", async () => {
    const name = "openbao-unseal-kept-0123abcd";
    const fixture = finished(["key-proof", "done", { keyCopy: name }]).patch(`${NS}/secrets/${name}`, {
      data: {},
    });
    const screen = await screenOf(fixture);
    assert.match(screen, /Delete the copy of Secret openbao-unseal once/);
    assert.doesNotMatch(screen, /0123abcd/);
    fixture.kube.drop(`${NS}/secrets/${name}`);
    assert.equal(await screenOf(fixture), "");
  });

  it("say that they may be incomplete if the monitors cannot be read", async () => {
    const fixture = finished();
    fixture.kube.fail("*", /servicemonitors$/, 500);
    assert.match(await screenOf(fixture), /may be incomplete.*HTTP 500/);
  });
});
