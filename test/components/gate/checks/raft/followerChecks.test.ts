import assert from "node:assert/strict";
import { blocks, formatReport } from "../../../../../components/gate/report.ts";
import {
  followerHazards,
  variables,
  withHook,
  withListener,
  withServer,
} from "../planted/followerHazards.ts";
import { template } from "../planted/hazardParts.ts";
import { byHand, freeVolume } from "../planted/storageHazards.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  NS,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import type { Entries } from "../../../../support/fixtures/movedStates.ts";
import { printed } from "../../../../support/printed.ts";

async function reportOn(fixture: GateFixture, values: Record<string, unknown> = {}) {
  return (await fixture.gate(configOf({ stage: "network", backup: { file: "a.tar.gz" }, ...values }))).report;
}

async function complaints(fixture: GateFixture, values?: Record<string, unknown>): Promise<string[]> {
  const { rows } = await reportOn(fixture, values);
  return rows
    .filter(({ outcome }) => ["FAIL", "UNKNOWN", "WARN", "LATER"].includes(outcome))
    .map(({ check, judgement }) => `${check.id}: ${judgement.found}`);
}

function planted(plant: (fixture: GateFixture) => unknown): GateFixture {
  const fixture = standaloneFixture();
  plant(fixture);
  return fixture;
}

/** Returns the state after the cutover, in which openbao-0 is the only member of Raft. */
function afterCutover(): GateFixture {
  const fixture = raftFixture().patch(STATEFUL_SET, { spec: { replicas: 1 } });
  fixture.servers["openbao-0"]!.peers!.length = 1;
  for (const n of [1, 2]) fixture.kube.drop(`${NS}/pods/openbao-${n}`);
  return fixture;
}

const WARNINGS = ["vote-rights", "sealed-traffic"];
const waiver = (check: string) => ({ waivers: [{ check, reason: "known", expires: "2026-12-24" }] });

describe("a hazard that keeps a follower from joining", () => {
  for (const { check, title, plant } of followerHazards.filter((one) => !WARNINGS.includes(one.check)))
    it(`stops the first preview, except in a migration to one node, if the gate finds ${title}`, async () => {
      const stops = async (replicas: number) =>
        (await reportOn(planted(plant), { replicas })).rows.filter(({ outcome }) => outcome === "FAIL");
      assert.deepEqual([(await stops(3)).map((row) => row.check.id), await stops(1)], [[check], []]);
    });

  it("does not stop a migration whose followers have already joined", async () => {
    const fixture = withHook(raftFixture(), "bao operator init");
    assert.equal(blocks(await reportOn(fixture, { stage: "verify" })), false);
  });

  it("does not leave a proxy's password in the cluster state that the gate has read", async () => {
    const { plant } = followerHazards.find(({ check }) => check === "join-proxy")!;
    assert.doesNotMatch(JSON.stringify(await planted(plant).readState()), /canary@/);
  });
});

describe("the gate does not object to a setting that is harmless to followers, such as", () => {
  const harmless: Record<string, (fixture: GateFixture) => unknown> = {
    "the chart's own readiness probe (I5)": (fixture) =>
      withServer(fixture, { readinessProbe: { exec: {} } }),
    "a hook that only asks whether the server is initialised": (fixture) =>
      withHook(fixture, "bao operator init -status"),
    "a hook that initialises the first pod only": (fixture) =>
      withHook(fixture, '[ "$HOSTNAME" != openbao-0 ] || bao operator init'),
    "a hook that unseals from a Secret, and logs to the data volume": (fixture) =>
      withHook(
        fixture,
        "# after bao operator init\nbao operator unseal $(cat /keys/key) > /openbao/data/out",
      ),
    "a proxy with the usual exceptions (F49)": (fixture) =>
      withServer(
        fixture,
        variables({ HTTP_PROXY: "http://proxy:3128", NO_PROXY: "localhost,.svc,.cluster.local" }),
      ),
    "a proxy for HTTPS only, if the listener has no TLS": (fixture) =>
      withServer(fixture, variables({ HTTPS_PROXY: "http://proxy:3128" })),
    "a listener on the pod's own address": (fixture) => withListener(fixture, 'address = "POD_IP:8200"'),
    "a cluster_address on loopback, which the Raft config replaces": (fixture) =>
      withListener(fixture, 'address = "0.0.0.0:8200"\n cluster_address = "127.0.0.1:8201"'),
    "the chart's cluster address": (fixture) =>
      withServer(fixture, variables({ BAO_CLUSTER_ADDR: "https://$(HOSTNAME).openbao-internal:8201" })),
    "CA certificates from a hostPath volume": (fixture) =>
      withServer(
        fixture,
        { volumeMounts: [{ name: "ca", mountPath: "/ca" }], ...variables({ SSL_CERT_FILE: "/ca/all.pem" }) },
        { volumes: [{ name: "ca", hostPath: { path: "/etc/ssl/certs" } }] },
      ),
  };
  for (const [title, plant] of Object.entries(harmless))
    it(title, async () => assert.deepEqual(await complaints(planted(plant)), []));

  it("the chart's own readiness probe together with a waiver for it", async () => {
    const fixture = withServer(standaloneFixture(), { readinessProbe: { exec: {} } });
    assert.equal(
      blocks(await reportOn(fixture, { stage: "replicas", ...waiver("ordered-ready-probe") })),
      false,
    );
  });
});

describe("files and folders that every server needs, but that only the first server may have (I52)", () => {
  const onData = (settings: string, pod: Record<string, unknown> = {}, fixture = standaloneFixture()) =>
    withServer(
      withListener(fixture, `address = "[::]:8200"\n}\n${settings}\ntelemetry {`),
      { volumeMounts: [{ name: "data", mountPath: "/openbao/data" }] },
      pod,
    );
  const PLUGINS = 'plugin_directory = "/openbao/data/plugins"';

  it("include the folder of an audit device that was enabled through the API, for which the gate advises to create the folder and not to restart", async () => {
    const fixture = onData("");
    const options = { file_path: "/openbao/data/trail/a.log" };
    fixture.servers["openbao-0"]!.data = { "GET /v1/sys/audit": { "file/": { type: "file", options } } };
    const row = (await reportOn(fixture)).rows.find(({ check }) => check.id === "files-on-volume")!;
    assert.equal(row.judgement.found, "file_path /openbao/data/trail/a.log on the data volume");
    assert.match(JSON.stringify(row.remedy), /- mkdir.*- \/openbao\/data\/trail".*Do not restart/);
  });

  it("do not include plugins that each server downloads, and an earlier waiver for them stays valid", async () => {
    const fixture = onData(`${PLUGINS}\nplugin_auto_download = true\nplugin "secret" "a" { image = "a" }`);
    assert.deepEqual(await complaints(fixture), []);
    assert.deepEqual((await reportOn(fixture, waiver("files-on-volume"))).config, []);
  });

  it("are left to the trial migration if an init container may provide the plugins", async () => {
    const initContainers = [{ name: "install", volumeMounts: [{ name: "data" }] }];
    assert.deepEqual(await complaints(onData(PLUGINS, { initContainers })), []);
  });

  const TRIALS: Record<string, [journal: Entries, outcome: string]> = {
    "block stage replicas if the trial migration was for one server": [
      [["trial-cutover", "done", { isForOneServer: true }]],
      "FAIL",
    ],
    "block adding followers if stage replicas has already passed with one server": [
      [["apply-replicas", "done", { peers: ["openbao-0"] }]],
      "FAIL",
    ],
    "do not block stage replicas if the trial migration was for three servers": [
      [["trial-cutover", "done"]],
      "DONE",
    ],
  };
  for (const [title, [journal, outcome]] of Object.entries(TRIALS))
    it(`${title}, and an init container may provide the plugins`, async () => {
      const initContainers = [{ name: "install", volumeMounts: [{ name: "data" }] }];
      const fixture = onData(PLUGINS, { initContainers }, afterCutover());
      fixture.kube.put(JOURNAL, journalOf(["unseal-0", "done"], ["passed-cutover", "done"], ...journal));
      const { rows } = await reportOn(fixture, { stage: "replicas" });
      assert.equal(rows.find(({ check }) => check.id === "files-on-volume")?.outcome, outcome);
    });

  it("get a remedy without a restart after the cutover, which explains how to change the values on Raft", async () => {
    const fixture = onData(PLUGINS, {}, afterCutover());
    const trial = ["trial-cutover", "done", { isForOneServer: true }] as const;
    fixture.kube.put(JOURNAL, journalOf(["unseal-0", "done"], ["passed-cutover", "done"], trial));
    const { rows } = await reportOn(fixture, { stage: "replicas" });
    const remedy = JSON.stringify(rows.find(({ check }) => check.id === "files-on-volume")?.remedy);
    assert.match(remedy, /changing-helm-values/);
    assert.doesNotMatch(remedy, /delete|Let Flux apply/);
  });

  const INIT_SCRIPTS = [
    ["trail", "mkdir -p /openbao/data/trail", "PASS"],
    ["prüfung+1", "mkdir -p /openbao/data/prüfung+1/old", "PASS"],
    ["trail", "install -d -o 100 /openbao/data/trail", "PASS"],
    ["trail", "touch /openbao/data/trail/a.log", "PASS"],
    ["trail", "true", "FAIL"],
    ["trail", "find /openbao/data/trail -mtime +30 -delete", "FAIL"],
    ["logs/audit", "mkdir -p /openbao/data/logs/server", "FAIL"],
    ["log", "mkdir -p /openbao/data/catalog; rm -f /openbao/data/log/a.log", "FAIL"],
  ];
  for (const [folder, script, outcome] of INIT_SCRIPTS)
    it(`make the check files-on-volume ${outcome} after the cutover, if an audit device that was enabled through the API writes to ${folder}/ and an init container runs "${script}"`, async () => {
      const volumeMounts = [{ name: "data", mountPath: "/openbao/data" }];
      const initContainers = [
        { name: "prepare", command: ["sh", "-c", `login hunter2; ${script}`], volumeMounts },
      ];
      const fixture = onData("", { initContainers }, afterCutover());
      const options = { file_path: `/openbao/data/${folder}/a.log` };
      fixture.servers["openbao-0"]!.data = { "GET /v1/sys/audit": { "file/": { type: "file", options } } };
      const trial = ["trial-cutover", "done", { isForOneServer: true }] as const;
      fixture.kube.put(JOURNAL, journalOf(["unseal-0", "done"], ["passed-cutover", "done"], trial));
      const { report, state } = await fixture.gate(configOf({ stage: "replicas" }));
      assert.equal(report.rows.find(({ check }) => check.id === "files-on-volume")?.outcome, outcome);
      assert.doesNotMatch(JSON.stringify(state.fileLayout), /hunter2/);
    });

  it("get the advice, after the cutover, to add an init container that creates the audit log's folder", async () => {
    const fixture = onData("", {}, afterCutover());
    const options = { file_path: "/openbao/data/trail/a.log" };
    fixture.servers["openbao-0"]!.data = { "GET /v1/sys/audit": { "file/": { type: "file", options } } };
    const trial = ["trial-cutover", "done", { isForOneServer: true }] as const;
    fixture.kube.put(JOURNAL, journalOf(["unseal-0", "done"], ["passed-cutover", "done"], trial));
    const { rows } = await reportOn(fixture, { stage: "replicas" });
    const remedy = JSON.stringify(rows.find(({ check }) => check.id === "files-on-volume")?.remedy);
    assert.match(remedy, /extraInitContainers.*mkdir.*\/openbao\/data\/trail.*changing-helm-values/);
    assert.doesNotMatch(remedy, /delete|Let Flux apply|certificates/);
  });

  it("are found if an environment variable names them, as it does for the credentials of a seal", async () => {
    const fixture = withServer(
      standaloneFixture(),
      variables({ GOOGLE_APPLICATION_CREDENTIALS: "/openbao/data/kms.json" }),
    );
    assert.deepEqual(await complaints(fixture), [
      "files-on-volume: GOOGLE_APPLICATION_CREDENTIALS /openbao/data/kms.json on the data volume",
    ]);
  });

  it("are found on a hostPath volume", async () => {
    const fixture = withListener(
      standaloneFixture(),
      'address = "[::]:8200"\n}\nseal "static" {\n current_key = "file:///seal/key"',
    );
    withServer(
      fixture,
      { volumeMounts: [{ name: "s", mountPath: "/seal" }] },
      { volumes: [{ name: "s", hostPath: { path: "/srv/seal" } }] },
    );
    assert.deepEqual(await complaints(fixture), [
      "files-on-volume: current_key /seal/key on the hostPath volume",
    ]);
  });

  it("are found if an init container generates a random seal key on the data volume", async () => {
    const fixture = withListener(
      standaloneFixture(),
      'address = "[::]:8200"\n}\nseal "static" {\n current_key = "file:///openbao/data/key"',
    );
    const init = {
      args: ["[ -s /d/key ] || head -c 32 /dev/urandom > /d/key"],
      volumeMounts: [{ name: "data" }],
    };
    withServer(fixture, {}, { initContainers: [init] });
    assert.deepEqual(await complaints(fixture), [
      "files-on-volume: current_key /openbao/data/key on the data volume",
    ]);
  });
});

describe("the checks that there are nodes for the followers (I42)", () => {
  const pinned = {
    "a fixed nodeName": { nodeName: "node-0" },
    "an affinity to one node's name": {
      affinity: {
        nodeAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: {
            nodeSelectorTerms: [
              { matchFields: [{ key: "metadata.name", operator: "In", values: ["node-0"] }] },
            ],
          },
        },
      },
    },
  };
  for (const [title, spec] of Object.entries(pinned))
    it(`stop the first preview if the pod has ${title}`, async () => {
      const fixture = standaloneFixture().patch(STATEFUL_SET, template(spec));
      assert.deepEqual(await complaints(fixture), ["nodes-for-replicas: 1 of 3 nodes can run a server"]);
      assert.equal(blocks(await reportOn(fixture)), true);
    });

  it("only warn if all servers would share a node, but fail if they also use a hostPort", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, template({ affinity: null, nodeName: "node-0" }));
    assert.deepEqual(await complaints(fixture), [
      "servers-apart: all 3 servers would run on the same node, node-0",
    ]);
    assert.equal(blocks(await reportOn(fixture)), false);
    withServer(fixture, { ports: [{ containerPort: 8200, hostPort: 8200 }] });
    assert.deepEqual(await complaints(fixture), ["nodes-for-replicas: 1 of 3 nodes can run a server"]);
  });

  it("accept a mere preference for different nodes if there are enough nodes", async () => {
    const topologySpreadConstraints = [{ topologyKey: "kubernetes.io/hostname", labelSelector: {} }];
    const fixture = standaloneFixture().patch(
      STATEFUL_SET,
      template({ affinity: null, topologySpreadConstraints }),
    );
    assert.deepEqual(await complaints(fixture), []);
  });

  it("do not count a node without a zone label if a spread over zones is required", async () => {
    const topologySpreadConstraints = [
      { topologyKey: "zone", maxSkew: 1, whenUnsatisfiable: "DoNotSchedule", labelSelector: {} },
    ];
    const apart = [{ topologyKey: "kubernetes.io/hostname", labelSelector: {} }];
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } };
    const fixture = standaloneFixture().patch(
      STATEFUL_SET,
      template({ affinity, topologySpreadConstraints }),
    );
    const zone = (n: number) =>
      fixture.patch(`/api/v1/nodes/node-${n}`, { metadata: { labels: { zone: `${n}` } } });
    [0, 1].forEach(zone);
    assert.match(
      (await complaints(fixture)).join("\n"),
      /^nodes-for-replicas: openbao-2 would get no node: .*node-2 lacks the label zone, which a topology spread constraint requires$/,
    );
    assert.equal(blocks(await reportOn(fixture, { replicas: 1 })), false);
    zone(2);
    assert.deepEqual(await complaints(fixture), []);
  });

  it("accept a waiver although they pass, because the waiver also switches off the followers' test pods", async () =>
    assert.equal(blocks(await reportOn(standaloneFixture(), waiver("nodes-for-replicas"))), false));

  it("offer a single server or a complete waiver as the remedy for too few nodes", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, template({ nodeName: "node-0" }));
    const { rows } = await reportOn(fixture);
    const remedy = printed(rows.find(({ check }) => check.id === "nodes-for-replicas")?.remedy);
    assert.match(remedy, /openbao-migration:replicas 1$/m);
    assert.match(remedy, /cluster-autoscaler-status, which the documented Roles do not allow/);
    assert.match(remedy, /waivers\[0\]\.check=nodes-for-replicas.*waivers\[0\]\.expires=2026-12-24/);
  });

  it("only warn of too few nodes if Karpenter manages a node that can run a server", async () => {
    const fixture = standaloneFixture().patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } });
    const managed = { metadata: { labels: { "karpenter.sh/nodepool": "default" } } };
    assert.equal(blocks(await reportOn(fixture.patch("/api/v1/nodes/node-2", managed))), true);
    assert.equal(blocks(await reportOn(fixture.patch("/api/v1/nodes/node-1", managed))), false);
    assert.match(
      (await complaints(fixture)).join(),
      /nodes-for-replicas: 2 of 3 .*, but Karpenter may add nodes/,
    );
  });

  it("block despite Karpenter if the servers need different zones, and there is only one", async () => {
    const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "zone" }] };
    const fixture = standaloneFixture().patch(STATEFUL_SET, template({ affinity: { podAntiAffinity } }));
    const labels = { "karpenter.sh/nodepool": "default", zone: "a" };
    for (const n of [0, 1, 2]) fixture.patch(`/api/v1/nodes/node-${n}`, { metadata: { labels } });
    for (const unschedulable of [false, true]) {
      fixture.patch("/api/v1/nodes/node-2", { spec: { unschedulable } });
      assert.equal(blocks(await reportOn(fixture)), true);
      assert.doesNotMatch((await complaints(fixture)).join(), /may add nodes/);
    }
  });

  it("can be waived for a node pool that grows on demand", async () => {
    const fixture = standaloneFixture().patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } });
    assert.equal(blocks(await reportOn(fixture, waiver("nodes-for-replicas"))), false);
  });
});

describe("the check for PersistentVolumes that are created by hand (F37)", () => {
  const lack = (claims: string) => [
    `free-volumes: no provisioner creates volumes of storage class "local", and there is no free volume for ${claims}`,
  ];
  /** Adds free volumes for the audit claims on any node, and for the data claims on these nodes. */
  const withVolumes = (...data: [node: string, more?: object][]) =>
    planted((fixture) => {
      byHand(fixture);
      for (const name of ["a", "b"]) freeVolume(fixture, name, { capacity: { storage: "1Gi" } });
      for (const [at, [node, more]] of data.entries()) {
        const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [node] }];
        freeVolume(fixture, `d${at}`, {
          nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
          ...more,
        });
      }
    });

  it("passes if each of the other nodes has a free volume", async () =>
    assert.deepEqual(await complaints(withVolumes(["node-2"], ["node-1"])), []));

  it("passes if the volumes' storage class is only a name, without a StorageClass object", async () => {
    const fixture = withVolumes(["node-1"], ["node-2"]);
    fixture.kube.drop("/apis/storage.k8s.io/v1/storageclasses/local");
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: { storageClassName: "local" } }];
    assert.deepEqual(
      (await complaints(fixture.patch(STATEFUL_SET, { spec: { volumeClaimTemplates } }))).filter((line) =>
        /^(storage-class|free-volumes)/.test(line),
      ),
      [],
    );
  });

  const useless: Record<string, [string, object?]> = {
    "is on the first server's node": ["node-0"],
    "is on the same node as the other follower's volume": ["node-1"],
    "is too small": ["node-2", { capacity: { storage: "500Mi" } }],
    "has another storage class": ["node-2", { storageClassName: "slow" }],
    "is reserved for another claim": ["node-2", { claimRef: { namespace: "openbao", name: "other" } }],
  };
  for (const [title, volume] of Object.entries(useless))
    it(`does not count a volume that ${title}`, async () =>
      assert.deepEqual(await complaints(withVolumes(["node-1"], volume)), lack("data-openbao-2")));

  it("names the missing permission if volumes may not be listed, and does not block a migration that is under way", async () => {
    const [before, after] = [standaloneFixture(), afterCutover()].map((fixture) => {
      byHand(fixture).kube.fail("*", "/api/v1/persistentvolumes", 403);
      for (const name of ["data", "audit"])
        for (const n of [1, 2]) fixture.kube.drop(`${NS}/persistentvolumeclaims/${name}-openbao-${n}`);
      return fixture;
    });
    assert.match(
      formatReport(await reportOn(before!)),
      /not read: \S+persistentvolumes: HTTP 403.*could not run: free-volumes.*Ask your cluster administrator for that permission/s,
    );
    assert.equal(blocks(await reportOn(after!, { stage: "replicas" })), false);
  });
});

describe("the preview after a follower's join was undone (I33)", () => {
  for (const [title, peers] of [
    ["was removed from Raft", []],
    [
      "is still a non-voting member",
      [{ node_id: "openbao-1", address: "openbao-1:8201", leader: false, voter: false }],
    ],
  ] as const)
    it(`lets the next run continue if that follower ${title}`, async () => {
      const fixture = afterCutover();
      fixture.servers["openbao-0"]!.peers!.push(...peers);
      fixture.kube.put(
        JOURNAL,
        journalOf(["follower-1", "done"], ["follower-1", "act"], ["follower-2", "act"]),
      );
      const { rows } = await reportOn(fixture, { stage: "verify" });
      assert.deepEqual(
        rows.filter(({ outcome }) => ["FAIL", "UNKNOWN"].includes(outcome)).map(({ check }) => check.id),
        [],
      );
    });
});

describe("a StatefulSet that somebody has scaled down", () => {
  const done = (step: string) => [[step, "act"] as const, [step, "done"] as const];
  const moved = ["stop", "carry", "flip", "roll", "follower-1", "follower-2"];

  for (const [when, steps, stage] of [
    ["after stage replicas", moved, "verify"],
    ["by a rollback that was then cancelled", [...moved, "rollback-begin", "rollback-stop"], "replicas"],
  ] as const)
    it(`makes the gate say that the followers' claims belong to members of this Raft cluster, if it was scaled down ${when} (hazards I32 and I33)`, async () => {
      const fixture = raftFixture();
      fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } });
      for (const n of [0, 1, 2]) fixture.kube.drop(`${NS}/pods/openbao-${n}`);
      fixture.kube.put(JOURNAL, journalOf(...steps.flatMap(done)));
      const { report } = await fixture.gate(configOf({ stage }));
      assert.match(
        formatReport(report),
        /raft-leftovers.*: data-openbao-1, data-openbao-2: these\s+claims\s+belong\s+to\s+nodes\s+of\s+this\s+Raft/,
      );
    });
});
