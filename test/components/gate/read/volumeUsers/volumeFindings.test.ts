import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { at, listAt } from "../../../../../components/cluster/fields.ts";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { commandLine, type Command } from "../../../../../components/config/commands.ts";
import { readerWith } from "../../../../../components/gate/read/clusterState.ts";
import { readVolumeUsers } from "../../../../../components/gate/read/volumeUsers/readVolumeUsers.ts";
import { volumeFindings } from "../../../../../components/gate/read/volumeUsers/volumeFindings.ts";
import type { Advice } from "../../../../../components/gate/status/advice.ts";
import {
  BATCH,
  configOf,
  NS,
  ownedBy,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { cronJobOf, onDataVolume } from "../../../../support/fixtures/storeFixtures.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

const SOURCES = "/apis/volsync.backube/v1alpha1/namespaces/openbao/replicationsources";
const CLAIMS = `${NS}/persistentvolumeclaims`;
const EXPORT = `${BATCH}/cronjobs/export`;

function clusterWith(objects: Readonly<Record<string, object>>): GateFixture {
  const volumeClaimTemplates = ["data", "audit"].map((name) => ({ metadata: { name } }));
  const fixture = standaloneFixture().patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
  for (const [path, object] of Object.entries(objects)) fixture.patch(path, object);
  return fixture;
}

function viewOf(fixture: GateFixture, replicas = 3): ReturnType<typeof readVolumeUsers> {
  return readVolumeUsers(readerWith(configOf({ replicas }), fixture.access));
}

async function adviceFor(objects: Readonly<Record<string, object>>, replicas = 3): Promise<Advice[]> {
  const findings = volumeFindings(await viewOf(clusterWith(objects), replicas), configOf({ replicas }));
  return findings.map(({ found, fix, commands }) => ({ text: `${found}. ${fix}`, commands }));
}

function mounting(claims: readonly string[], command = "cat /logs/audit.log", more: object = {}): object {
  return {
    containers: [{ command: ["sh", "-c", command], volumeMounts: claims.map((_, n) => ({ name: `v${n}` })) }],
    volumes: claims.map((claimName, n) => ({ name: `v${n}`, persistentVolumeClaim: { claimName } })),
    ...more,
  };
}

const onAudit = (ordinal: number, command?: string): object =>
  mounting([`audit-openbao-${ordinal}`], command);
const running = (script: string): object => cronJobOf({ containers: [{ command: ["sh", "-c", script] }] });
const lineOf = (command: Command): string => commandLine(command, { stack: "prod", namespace: "openbao" });

function argsOf(command: Command | undefined, position: number): readonly string[] {
  return listAt(command, "commands", position, "args") as string[];
}

const patchOf = (command: Command | undefined): unknown => JSON.parse(argsOf(command, 0).at(-1) ?? "");

describe("a workload that mounts the first server's audit claim (I34)", () => {
  it("is reported in the first preview, with commands that do not show its credentials", async () => {
    const fixture = clusterWith({ [EXPORT]: cronJobOf(onAudit(0, "upload --password canary")) });
    assert.deepEqual(await gateRow(fixture, "volume-users"), {
      outcome: "LATER",
      found:
        "CronJob export mounts the audit claim audit-openbao-0, but not audit-openbao-1 or audit-openbao-2",
      blocked: (await gateRow(clusterWith({}), "volume-users")).blocked,
    });
    const screen = await gateFindings(fixture);
    assert.match(screen, /after stage verify[^]*"name":"export-1"[^]*"name":"export-2"/);
    assert.doesNotMatch(screen + JSON.stringify(await viewOf(fixture)), /canary/);
  });

  it("gets printed commands for copies that run beside their server, are not suspended, and have their own ReadWriteOnce claims", async () => {
    const placed = { nodeName: "node-1", affinity: { nodeAffinity: {} } };
    const [advice] = await adviceFor({
      [EXPORT]: cronJobOf(mounting(["audit-openbao-0", "archive", "shared"], "export", placed)),
      [`${CLAIMS}/shared`]: { spec: { accessModes: ["ReadWriteMany"] } },
    });
    assert.match(advice!.text, /Create the claims archive-1, archive-2 first/);
    const matchLabels = { "statefulset.kubernetes.io/pod-name": "openbao-2" };
    const beside = [{ labelSelector: { matchLabels }, topologyKey: "kubernetes.io/hostname" }];
    const spec = {
      volumes: [
        { name: "v0", persistentVolumeClaim: { claimName: "audit-openbao-2" } },
        { name: "v1", persistentVolumeClaim: { claimName: "archive-2" } },
      ],
      nodeName: null,
      affinity: {
        nodeAffinity: null,
        podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: beside },
      },
    };
    assert.deepEqual(patchOf(advice!.commands[1]), {
      metadata: { $patch: "replace", name: "export-2" },
      spec: { suspend: false, jobTemplate: { spec: { template: { spec } } } },
    });
  });

  it("is reported until each server has a copy that runs, under any name", async () => {
    const one = { [EXPORT]: cronJobOf(onAudit(0)), [`${EXPORT}-1`]: cronJobOf(onAudit(1, "edited")) };
    const [left] = await adviceFor({ ...one, [`${EXPORT}-2`]: cronJobOf(onAudit(2), { suspend: true }) });
    assert.match(left!.text, /but not audit-openbao-2\./);
    assert.equal(left!.commands.length, 1);
    assert.deepEqual(await adviceFor({ ...one, [`${BATCH}/cronjobs/third`]: cronJobOf(onAudit(2)) }), []);
  });

  it("is reported even if it also takes a Raft snapshot", async () => {
    const script = "bao operator raft snapshot save /tmp/a; cat /logs/audit.log";
    assert.equal((await adviceFor({ [EXPORT]: cronJobOf(onAudit(0, script)) })).length, 1);
  });

  it("is reported even if another workload has a copy for each server", async () => {
    const copies = [0, 1, 2].map(
      (n) => [`${BATCH}/cronjobs/rotate-${n}`, cronJobOf(onAudit(n, "logrotate"))] as const,
    );
    const advice = await adviceFor({ ...Object.fromEntries(copies), [EXPORT]: cronJobOf(onAudit(0)) });
    assert.deepEqual(
      advice.map(({ text }) => text.split(" mounts")[0]),
      ["CronJob export"],
    );
  });

  for (const [kind, metadata] of Object.entries({
    deployment: { ...ownedBy("ReplicaSet", "ship-abc"), labels: { "pod-template-hash": "abc" } },
    statefulset: ownedBy("StatefulSet", "ship"),
    daemonset: ownedBy("DaemonSet", "ship"),
    pod: {},
  }))
    it(`is found through its pod, and gets a printed command that copies it, if it is a ${kind}`, async () => {
      const [advice] = await adviceFor({ [`${NS}/pods/ship`]: { metadata, spec: onAudit(0) } });
      assert.match(
        lineOf(advice!.commands[0]!),
        new RegExp(`patch ${kind} ship --dry-run=client .* create -f -$`),
      );
    });

  it("gets a link to the manual instead of a printed command if an operator owns it, or if it also mounts the data claim", async () => {
    const advice = await adviceFor({
      [`${NS}/pods/ship`]: { metadata: ownedBy("Collector", "ship"), spec: onAudit(0) },
      [EXPORT]: cronJobOf(mounting(["audit-openbao-0", "data-openbao-0"])),
    });
    const ofAudit = advice.filter(({ text }) => text.endsWith("#the-audit-logs-of-all-servers"));
    assert.deepEqual(
      ofAudit.map(({ commands }) => commands),
      [[], []],
    );
  });

  it("gets a printed command for a copy that signals its own server, or no command if a ConfigMap names the first pod", async () => {
    const script = "mv /logs/audit.log /logs/old; kubectl exec openbao-0 -- killall -HUP bao";
    const [inline] = await adviceFor({ [EXPORT]: cronJobOf(onAudit(0, script)) });
    assert.match(lineOf(inline!.commands[0]!), /\| sed -E .*openbao-1/);
    const pod = {
      containers: [
        { command: ["/s/run.sh"], volumeMounts: [{ name: "s", mountPath: "/s" }, { name: "logs" }] },
      ],
      volumes: [
        { name: "s", configMap: { name: "scripts" } },
        { name: "logs", persistentVolumeClaim: { claimName: "audit-openbao-0" } },
      ],
    };
    const [mounted] = await adviceFor({
      [`${NS}/configmaps/scripts`]: { data: { "run.sh": script } },
      [EXPORT]: cronJobOf(pod),
    });
    assert.deepEqual(mounted!.commands, []);
  });

  it("gets a printed command that shortens the copy's name to the 52 characters that a CronJob may have", async () => {
    const [advice] = await adviceFor({ [`${BATCH}/cronjobs/${"x".repeat(52)}`]: cronJobOf(onAudit(0)) });
    assert.equal(at(patchOf(advice!.commands[0]), "metadata", "name"), `${"x".repeat(50)}-1`);
  });

  it("is not reported with one replica, as a sidecar, or as the pod of a Job", async () => {
    assert.deepEqual(await adviceFor({ [EXPORT]: cronJobOf(onAudit(0)) }, 1), []);
    const initContainers = [{ name: "ship", restartPolicy: "Always", volumeMounts: [{ name: "audit" }] }];
    const objects = {
      [STATEFUL_SET]: { spec: { template: { spec: { initContainers } } } },
      [`${NS}/pods/openbao-0`]: { spec: onAudit(0) },
      [`${NS}/pods/once`]: { metadata: ownedBy("Job", "once"), spec: onAudit(0) },
    };
    assert.deepEqual(await adviceFor(objects), []);
  });
});

describe("a CronJob that may read the first server's audit log with kubectl", () => {
  const READ = "kubectl exec openbao-0 -- cat /openbao/audit/audit.log";

  it("gets printed commands for copies in which only the pod's name is replaced, and is not reported once they exist", async () => {
    const [advice] = await adviceFor({ [EXPORT]: running(READ) });
    const input = JSON.stringify([READ, "openbao-0", "openbao-0-token", "my-openbao-0"]);
    const output = execFileSync("sed", [...argsOf(advice!.commands[1], 1)], { input, encoding: "utf8" });
    assert.deepEqual(JSON.parse(output), [
      READ.replace("-0", "-2"),
      "openbao-2",
      "openbao-0-token",
      "my-openbao-0",
    ]);
    const copies = [1, 2].map((n) => [`${EXPORT}-${n}`, running(READ.replace("-0", `-${n}`))] as const);
    assert.deepEqual(await adviceFor({ [EXPORT]: running(READ), ...Object.fromEntries(copies) }), []);
  });

  it("is reported without a command to copy it if it prints the server's log after other work, and is not reported if it prints another pod's log", async () => {
    const work = "kubectl exec openbao-0 -- bao write -f database/rotate-root/db";
    assert.deepEqual(await adviceFor({ [EXPORT]: running(`${work}; kubectl logs deploy/app`) }), []);
    const [advice] = await adviceFor({ [EXPORT]: running(`${work} || kubectl logs openbao-0`) });
    assert.deepEqual(advice?.commands, []);
  });

  it("is also found if it reads the container's log, or names the StatefulSet", async () => {
    for (const script of ["kubectl logs openbao-0 --since=1h", READ.replace("openbao-0", "sts/openbao")])
      assert.match((await adviceFor({ [EXPORT]: running(script) }))[0]!.text, /of only one server/);
  });

  it("is reported without a command to copy it if its script is in a ConfigMap, until that script loops over all pods", async () => {
    const withScript = (script: string): Promise<Advice[]> =>
      adviceFor({
        [`${NS}/configmaps/scripts`]: { data: { "run.sh": script } },
        [EXPORT]: cronJobOf({
          containers: [{ command: ["/s/run.sh"], volumeMounts: [{ name: "s", mountPath: "/s" }] }],
          volumes: [{ name: "s", configMap: { name: "scripts" } }],
        }),
      });
    assert.deepEqual(
      (await withScript(READ)).map(({ commands }) => commands),
      [[]],
    );
    assert.deepEqual(await withScript(`for n in 0 1 2; do ${READ.replace("-0", "-$n")}; done`), []);
  });

  it("is not reported if it reads only the log of an unrelated pod", async () =>
    assert.deepEqual(await adviceFor({ [EXPORT]: running("kubectl logs postgres-0") }), []));
});

describe("a backup of only the first server's audit claim", () => {
  const [first, second, third] = [
    `${CLAIMS}/audit-openbao-0`,
    `${CLAIMS}/audit-openbao-1`,
    `${CLAIMS}/audit-openbao-2`,
  ];

  it("by VolSync gets printed commands for copies with destinations of their own, and is reported until they exist", async () => {
    const source = (n: number): object => ({
      spec: { sourcePVC: `audit-openbao-${n}`, rclone: { rcloneDestPath: "bucket/logs/" } },
    });
    const [advice] = await adviceFor({ [`${SOURCES}/logs`]: source(0) });
    assert.deepEqual(at(patchOf(advice!.commands[0]), "spec"), {
      sourcePVC: "audit-openbao-1",
      rclone: { rcloneDestPath: "bucket/logs-1" },
    });
    assert.deepEqual(
      await adviceFor(Object.fromEntries([0, 1, 2].map((n) => [`${SOURCES}/s${n}`, source(n)]))),
      [],
    );
  });

  it("through an annotation gets a command with the whole value, or with none of it", async () => {
    const commandFor = async (value: string) => {
      const claim = { metadata: { annotations: { "kanister.kasten.io/blueprint": value } } };
      return lineOf((await adviceFor({ [first]: claim }))[0]!.commands[0]!);
    };
    assert.match(await commandFor("x".repeat(300)), /annotate pvc .*blueprint=x{300}$/);
    for (const value of ["x".repeat(3000), "two\nlines"])
      assert.match(await commandFor(value), /edit pvc audit-openbao-0 audit-openbao-1 audit-openbao-2$/);
  });

  it("through an annotation is reported until the other claims or their template have it", async () => {
    const annotations = { "k8up.io/backup": "true" };
    const claim = { metadata: { annotations } };
    const [advice] = await adviceFor({ [first]: claim });
    assert.deepEqual(advice!.commands.map(lineOf), [
      "kubectl -n openbao annotate pvc audit-openbao-1 audit-openbao-2 k8up.io/backup=true",
    ]);
    assert.deepEqual(await adviceFor({ [first]: claim, [second]: claim, [third]: claim }), []);
    const volumeClaimTemplates = [{ metadata: { name: "audit", annotations } }];
    assert.deepEqual(
      await adviceFor({ [first]: claim, [STATEFUL_SET]: { spec: { volumeClaimTemplates } } }),
      [],
    );
  });

  it("through the label selector of a Velero Schedule is reported until the other claims have the label", async () => {
    const claim = { metadata: { labels: { backup: "daily", other: "x" } } };
    const template = { labelSelector: { matchLabels: { backup: "daily" } } };
    const objects = { "/apis/velero.io/v1/schedules/daily": { spec: { template } }, [first]: claim };
    assert.deepEqual((await adviceFor(objects))[0]!.commands.map(lineOf), [
      "kubectl -n openbao label pvc audit-openbao-1 audit-openbao-2 backup=daily",
    ]);
    assert.deepEqual(await adviceFor({ ...objects, [second]: claim, [third]: claim }), []);
  });
});

describe("the advice about users of the first server's data claim", () => {
  it("has a command that stops each of them, also with one replica", async () => {
    const advice = await adviceFor(
      {
        [EXPORT]: cronJobOf(onDataVolume(true)),
        [`${SOURCES}/bao`]: { spec: { sourcePVC: "data-openbao-0" } },
        [`${CLAIMS}/data-openbao-0`]: { metadata: { annotations: { "k8up.io/backup": "true" } } },
      },
      1,
    );
    assert.deepEqual(
      advice.flatMap(({ commands }) => commands.map(lineOf)),
      [
        `kubectl -n openbao patch cronjob export -p '{"spec":{"suspend":true}}'`,
        "kubectl -n openbao annotate pvc data-openbao-0 --overwrite k8up.io/backup=false",
        `kubectl -n openbao patch replicationsource bao --type=merge -p '{"spec":{"paused":true}}'`,
      ],
    );
  });

  it("has no command that removes Velero's whole list of volumes, which may name the audit volume", async () => {
    const metadata = { annotations: { "backup.velero.io/backup-volumes": "data,audit" } };
    const [advice, ...more] = await adviceFor({ [STATEFUL_SET]: { spec: { template: { metadata } } } });
    assert.match(advice!.text, /remove only data from that list/);
    assert.deepEqual([advice!.commands, more], [[], []]);
  });

  it("says why a read has failed unless it was forbidden, and keeps the other findings", async () => {
    for (const [status, reasons] of [
      [403, []],
      [500, ["refused"]],
    ] as const) {
      const fixture = clusterWith({ [EXPORT]: cronJobOf(onDataVolume(true)) });
      fixture.kube.answer("get", SOURCES, () => {
        throw new KubeError("refused", status, "Planted");
      });
      const { users, unread } = await viewOf(fixture);
      assert.deepEqual([users.length, unread], [1, reasons]);
    }
  });
});
