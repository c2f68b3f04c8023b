import assert from "node:assert/strict";
import { valueOr } from "../../../../../components/gate/read/observed.ts";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { listAt } from "../../../../../components/cluster/fields.ts";
import {
  NONE,
  RESTORE,
  RAFT_CONFIG,
  rendered,
  soleRaftFixture,
} from "../../../../support/fixtures/carryFixtures.ts";
import { managedBy } from "../../../../support/fakes/fakeFields.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";
import { server, template } from "../planted/hazardParts.ts";
import { revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import {
  BATCH,
  helmFixture,
  journalled,
  NS,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import {
  cronJobOf,
  DATA_MOUNT,
  NO_JOIN,
  onDataVolume,
  onOwnVolume,
  standaloneOnRaft,
  storeAt,
} from "../../../../support/fixtures/storeFixtures.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";

const idsOf = (findings: string) => findings.match(/(?<=^- )[\w-]+/gm) ?? [];
const OWN_CLAIM = { name: "store", persistentVolumeClaim: { claimName: "bao-store" } };

describe("a store that is not at the top of the chart's data volume (F37)", () => {
  const cases: [title: string, make: (fixture: GateFixture) => GateFixture, ...words: RegExp[]][] = [
    [
      "on the user's own claim",
      (fixture) => onOwnVolume(fixture, OWN_CLAIM),
      /is on claim bao-store, which server\.volumes names/,
      /Copy the store to the claim data-openbao-0, and leave claim bao-store as it is/,
      /Point every tool that backs it up at the claim data-openbao-0/,
      /kubectl -n \w+ delete statefulset openbao --cascade=orphan/,
    ],
    [
      "on a hostPath volume that has the name of the chart's volume",
      (fixture) => onOwnVolume(fixture, { name: "data", hostPath: { path: "/srv/bao" } }),
      /rename "data" to "old-store"/,
      /name: "old-store", mountPath: \/old/,
    ],
    [
      "on the user's own claim that has the name of the chart's claim",
      (fixture) =>
        onOwnVolume(fixture, { name: "store", persistentVolumeClaim: { claimName: "data-openbao-0" } }).patch(
          "/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0",
          standaloneFixture().kube.peek("/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0")!,
        ),
      /1\. Remove "store" from server\.volumes/,
      /^(?![^]*move-store)/,
    ],
    ["on an emptyDir", (fixture) => onOwnVolume(fixture, { name: "store", emptyDir: {} }), /DO NOT RESTART/],
    [
      "in the container's own file system",
      (fixture) => storeAt(fixture, "/openbao/my file's"),
      /DO NOT RESTART/,
      /cp -c openbao "openbao-0:\/openbao\/my file's" store-copy/,
      /^(?![^]*--cascade)/,
    ],
    [
      "in a folder whose path only begins like the mount path",
      (fixture) => storeAt(fixture, "/openbao/data2"),
      /own file system/,
    ],
    [
      "in a folder that a subPath mounts",
      (fixture) =>
        storeAt(fixture, "/store", [DATA_MOUNT, { name: "data", mountPath: "/store", subPath: "bao" }]),
      /in the folder "bao" of claim data-openbao-0/,
      /Remove the entry for \/store from/,
    ],
    [
      "in a folder with the pod's name",
      (fixture) => storeAt(fixture, "/openbao/data/HOSTNAME"),
      /value: "\/new\/openbao-0"/,
    ],
  ];
  for (const [title, make, ...words] of cases)
    it(`gives exactly one finding with instructions in the first preview, if it is ${title}`, async () => {
      const found = await gateFindings(make(standaloneFixture()));
      assert.deepEqual(idsOf(found), ["store-place"]);
      for (const one of [/^\nFix these first:/, ...words]) assert.match(found, one);
    });

  it("is not reported if the chart's volume is merely mounted at another path, or the path ends in a slash", async () => {
    const fixture = storeAt(standaloneFixture(), "/vault/data/", [
      { name: "data", mountPath: "/vault/data" },
    ]);
    assert.equal(await gateFindings(fixture), "");
  });

  it("is accepted on Raft if there is only one node, or an init container creates its folder", async () => {
    const fixture = rendered(soleRaftFixture(), RAFT_CONFIG.replace("/openbao/data", "/openbao/data/raft"));
    assert.equal((await gateRow(fixture, "store-place", NONE)).outcome, "FAIL");
    assert.equal((await gateRow(fixture, "store-place", { ...NONE, replicas: 1 })).outcome, "PASS");
    const initContainers = [{ command: ["mkdir", "-p", "/d/raft"], volumeMounts: [{ name: "data" }] }];
    fixture.patch(STATEFUL_SET, template({ initContainers, containers: [{ volumeMounts: [DATA_MOUNT] }] }));
    assert.equal((await gateRow(fixture, "store-place", NONE)).outcome, "PASS");
  });

  describe("is moved there by the init container that the finding prints, which", () => {
    let folder: string;
    beforeEach(() => (folder = tempFolder("volumes")));

    /** Returns a function that runs the init container's script on local folders. */
    async function moverOf(fixture: GateFixture, files: string[]): Promise<() => void> {
      const lines = (await gateFindings(fixture)).split("\n");
      const yaml = lines.slice(lines.findIndex((line) => line.trim() === "server:"));
      const values = parse(
        yaml
          .slice(
            0,
            yaml.findIndex((line) => !line.startsWith("      ")),
          )
          .join("\n"),
      ) as {
        server: { extraInitContainers: [{ args: [string]; env: [{ value: string }] }] };
      };
      const [{ args, env }] = values.server.extraInitContainers;
      for (const file of ["new/.keep", ...files]) {
        mkdirSync(dirname(join(folder, file)), { recursive: true });
        writeFileSync(join(folder, file), file);
      }
      const options = { env: { ...process.env, FROM: join(folder, env[0].value) }, stdio: "pipe" } as const;
      return () => void execFileSync("sh", ["-ec", args[0].replace("cd /new", `cd ${folder}/new`)], options);
    }
    const top = (volume: string) => readdirSync(join(folder, volume)).filter((name) => !name.startsWith("."));

    it("moves it out of a subfolder, even one named like a folder of the store, and changes nothing on a second start", async () => {
      const files = ["new/sys/core/_keyring", "new/sys/sys/_policy"];
      const start = await moverOf(storeAt(standaloneFixture(), "/openbao/data/sys"), files);
      start();
      start();
      assert.deepEqual([top("new"), top("new/sys")], [["core", "sys"], ["_policy"]]);
    });

    it("has the server's resources, without which a quota would reject the restarted pod", async () => {
      const fixture = storeAt(standaloneFixture(), "/openbao/data/sys");
      const [own] = listAt(fixture.kube.peek(STATEFUL_SET), "spec", "template", "spec", "containers");
      const containers = [{ ...(own as object), resources: { limits: { cpu: "1" } } }];
      fixture.patch(STATEFUL_SET, template({ containers }));
      assert.match(await gateFindings(fixture), /resources: \{"limits":\{"cpu":"1"\}\}/);
    });

    it("copies it from another volume, and leaves that volume unchanged", async () => {
      const files = ["old/core/_keyring", "old/lost+found/x", "new/.part/half"];
      (await moverOf(onOwnVolume(standaloneFixture(), OWN_CLAIM), files))();
      assert.deepEqual([top("new"), top("old")], [["core"], ["core", "lost+found"]]);
    });

    it("refuses to overwrite another store on the data volume", async () => {
      const start = await moverOf(onOwnVolume(standaloneFixture(), OWN_CLAIM), [
        "old/core/_new",
        "new/core/_stale",
      ]);
      assert.throws(start, ({ stdout }: { stdout: Buffer }) => stdout.includes("holds another store"));
      assert.equal(existsSync(join(folder, "new/core/_new")), false);
    });
  });
});

describe("a server on Raft in mode standalone (I29)", () => {
  it("gives exactly one finding for the migration method restore, which shows the config that mode ha needs", async () => {
    const found = await gateFindings(standaloneOnRaft(NO_JOIN), RESTORE);
    assert.deepEqual(idsOf(found), ["standalone-on-raft"]);
    assert.match(found, /leader_api_addr = "http:\/\/openbao-2\.openbao-internal[^]*service_registration/);
    assert.doesNotMatch(found, /flipped|carry none/);
  });

  it("is also told to set the migration method none if the config has the default method", async () => {
    const found = await gateFindings(standaloneOnRaft());
    assert.deepEqual(idsOf(found), ["standalone-on-raft"]);
    assert.match(found, /pulumi config set-all .* openbao-migration:carry=none/);
    assert.doesNotMatch(found, /retry_join/);
  });

  it("is recognised by the missing active Service if another tool applies the chart", async () => {
    const fixture = standaloneOnRaft();
    fixture.kube.drop(RELEASE);
    const outcome = async () =>
      (await gateRow(fixture, "standalone-on-raft", { ...RESTORE, delivery: "external" })).outcome;
    assert.equal(await outcome(), "FAIL");
    fixture.kube.put(`${NS}/services/openbao-active`, {});
    assert.equal(await outcome(), "PASS");
  });
});

describe("a finding about the server config", () => {
  it("quotes the name of an unknown setting, but not its value", async () => {
    const config =
      'listener "tcp" { tls_disable = 1 }\nstorage "file" {\n path = "/openbao/data"\n pth = "canary"\n}';
    const { found } = await gateRow(
      standaloneFixture().patch(RELEASE, server({ standalone: { config } })),
      "server-config",
    );
    assert.match(found, /has "pth", but only/);
    assert.doesNotMatch(found, /canary/);
  });
});

describe("other workloads that access the files of the data volume (F30)", () => {
  const usersIn = async (fixture: GateFixture) =>
    (await gateRow(fixture, "volume-users")).found.match(/(?<=^|, ).*?(?= accesses)/g);

  it("are listed if they are pods, sidecars or CronJobs, including CronJobs that use kubectl exec", async () => {
    const fixture = standaloneFixture();
    const reaching = { containers: [{ args: ["kubectl exec openbao-0 -- tar -c /openbao/data"] }] };
    fixture.kube
      .put(`${BATCH}/cronjobs/a-tar`, cronJobOf(onDataVolume(false)))
      .put(`${BATCH}/cronjobs/b-exec`, cronJobOf(reaching))
      .put(`${NS}/pods/restic`, { spec: onDataVolume(true) });
    const initContainers = [
      { name: "chown", volumeMounts: [DATA_MOUNT] },
      { name: "rclone", restartPolicy: "Always", volumeMounts: [DATA_MOUNT] },
    ];
    fixture.patch(STATEFUL_SET, template({ initContainers }));
    assert.deepEqual(await usersIn(fixture), [
      "pod restic",
      "CronJob a-tar",
      "CronJob b-exec",
      "container rclone of the server's pod",
    ]);
  });

  it("are listed if this program has paused them, but not if the user has suspended them or they only take snapshots", async () => {
    const fixture = standaloneFixture();
    const metadata = { annotations: { "openbao-raft-migration/paused": "me" } };
    fixture.kube
      .put(`${BATCH}/cronjobs/paused`, { metadata, ...cronJobOf(onDataVolume(true), { suspend: true }) })
      .put(`${BATCH}/cronjobs/retired`, cronJobOf(onDataVolume(true), { suspend: true }))
      .put(
        `${BATCH}/cronjobs/snap`,
        cronJobOf(onDataVolume(false, "bao operator raft snapshot save /store/s")),
      );
    const users = valueOr((await fixture.readState()).volumeUsers, undefined)?.users;
    assert.deepEqual(
      users?.map(({ source }) => "name" in source && source.name),
      ["paused"],
    );
  });

  it("give exactly one finding in the first preview if they can write at any time", async () => {
    const fixture = standaloneFixture();
    fixture.kube.put(`${NS}/pods/browser`, { spec: onDataVolume(false) });
    assert.deepEqual(idsOf(await gateFindings(fixture)), ["volume-writers"]);
  });
});

describe("delivery helm, if another tool may own the Helm release (I1)", () => {
  const fit = (fixture: GateFixture, more = {}) =>
    gateRow(fixture, "delivery-fits", { delivery: "helm", ...more });
  const written = (manager: string, ...path: string[]) => ({
    metadata: { managedFields: [managedBy(manager, "Update", "2026-11-24T08:00:00Z", [path])] },
  });
  const onSet = (patch: object) => (fixture: GateFixture) => fixture.patch(STATEFUL_SET, patch);
  const recordedBy = (manager: string) => (fixture: GateFixture) =>
    fixture.patch(revisionPath(3), written(manager, "data", "release"));
  const byK3s = (fixture: GateFixture) => {
    const annotations = {
      "meta.helm.sh/release-name": "openbao",
      "meta.helm.sh/release-namespace": "openbao",
    };
    fixture.kube.put("/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts/openbao", {
      metadata: { namespace: "kube-system" },
      spec: { targetNamespace: "openbao" },
    });
    return fixture.patch(STATEFUL_SET, { metadata: { annotations } });
  };
  const tools: [tool: string, mark: (fixture: GateFixture) => GateFixture][] = [
    ["HelmChart kube-system/openbao of k3s or RKE2", byK3s],
    ["Terraform", onSet(written("terraform-provider-helm_v2.17.0_x5", "spec"))],
    ["Pulumi", recordedBy("pulumi-resource-kubernetes")],
    ["Fleet", onSet({ metadata: { annotations: { "objectset.rio.cattle.io/id": "default-openbao" } } })],
    [
      "Argo CD in another cluster",
      onSet({ metadata: { annotations: { "argocd.argoproj.io/tracking-id": "a" } } }),
    ],
    ["the operator of Bao one", onSet({ metadata: { ownerReferences: [{ kind: "Bao", name: "one" }] } })],
    ['the program "addon-controller"', recordedBy("addon-controller")],
  ];
  for (const [tool, mark] of tools)
    it(`is refused with the finding "${tool} applies the chart", and delivery external is accepted`, async () => {
      const fixture = mark(helmFixture());
      const { outcome, found } = await fit(fixture);
      assert.deepEqual([outcome, found], ["FAIL", `${tool} applies the chart`]);
      assert.equal((await fit(fixture, { delivery: "external" })).outcome, "PASS");
    });

  it("passes if the helm command or a restored backup wrote Helm's release record", async () => {
    for (const manager of ["Helm", "helm", "velero-server"])
      assert.equal((await fit(recordedBy(manager)(helmFixture()))).outcome, "PASS", manager);
  });

  it("is not refused for a migration that has already begun, or for a rollback", async () => {
    const fixture = byK3s(helmFixture());
    assert.equal((await fit(fixture, { rollback: "discard-writes" })).outcome, "PASS");
    journalled(fixture, "pause", {});
    assert.equal((await fit(fixture)).outcome, "PASS");
  });
});
