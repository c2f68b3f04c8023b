import assert from "node:assert/strict";
import type { V1PodSpec } from "@kubernetes/client-node";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeLayout, nodeLayouts } from "../../../rehearsal/cluster/layout";
import { cordonAndEvict } from "../../../rehearsal/cluster/cordon";
import { uncordonFaultNodes, healPackets, healVolumes } from "../../../rehearsal/cluster/healMachine";
import { startDns, stopDns } from "./dns";
import { killNode, type ProcessPlace } from "./killNode";
import { fillDiskOf, freeDiskOf } from "./fullDisk";
import { CUTS, cutNode, cutScript } from "../../../rehearsal/cluster/packetFilter";
import { breakAuditPath, fillFileSystem, fillVolume } from "./volumes";
import { clientPod } from "../../../rehearsal/objects/clientObjects";
import { FakeKube } from "../../support/fakes/fakeKube";
import { tempFolder } from "../../support/tempFolder";

const NS = "/api/v1/namespaces/openbao";

describe("a cut between nodes (F44, F45, F47, F48)", () => {
  it("drops its port on the links to other nodes, and replaces the cut before it", () => {
    for (const what of CUTS)
      assert.match(cutScript(what), /^add table inet obr-fault\ndelete table inet obr-fault\ntable/);
    assert.match(
      cutScript("8201"),
      /forward .*iifname "eth0" tcp dport 8201 drop; oifname "eth0" tcp dport 8201 drop/,
    );
    assert.doesNotMatch(cutScript("8201-in"), /oifname/);
    assert.match(cutScript("node"), /hook input .*hook output .*hook forward/s);
  });

  it("is made in the node's own network, and taken away from every node by the next campaign", async () => {
    const scripts: string[] = [];
    const nft = (netns: string, script: string) => Promise.resolve(void scripts.push(`${netns}: ${script}`));
    await cutNode(nodeLayout(2), "8201", nft);
    await healPackets(nodeLayouts(), nft);
    assert.match(scripts[0]!, /^obr-node-2: .*dport 8201/s);
    const cleared = scripts.slice(1).map((text) => text.replace(/^obr-node-\d: /, ""));
    assert.deepEqual(new Set(cleared), new Set(["add table inet obr-fault\ndelete table inet obr-fault\n"]));
    assert.equal(cleared.length, 3);
  });
});

describe("a drained node (F40, F58)", () => {
  const nodes = () =>
    new FakeKube()
      .put("/api/v1/nodes/node-2", { spec: {} })
      .put(`${NS}/pods/openbao-0`, { spec: { nodeName: "node-2" } });

  it("is cordoned, its pods are asked to go, and a budget that holds one is no failure", async () => {
    const kube = nodes().fail("create", /openbao-1\/eviction$/, 429);
    kube.put(`${NS}/pods/openbao-1`, { spec: { nodeName: "node-2" } });
    kube.put(`${NS}/pods/openbao-2`, { spec: { nodeName: "node-3" } });
    await cordonAndEvict(kube, "node-2", "openbao");
    const asked = kube.writes.filter(({ verb }) => verb === "create").map(({ path }) => path);
    assert.deepEqual(asked.sort(), [`${NS}/pods/openbao-0/eviction`, `${NS}/pods/openbao-1/eviction`]);
  });

  it("is opened again by the next campaign, and one that a person cordoned stays so", async () => {
    const kube = nodes().put("/api/v1/nodes/node-3", { spec: { unschedulable: true } });
    await cordonAndEvict(kube, "node-2", "openbao");
    await uncordonFaultNodes(kube);
    const spec = (name: string) => kube.peek<{ spec: object }>(`/api/v1/nodes/${name}`)?.spec;
    assert.deepEqual([spec("node-2"), spec("node-3")], [{}, { unschedulable: true }]);
  });
});

describe("a node that loses its power (F41)", () => {
  it("ends with its containers and its own programs, and nothing of the others does", async () => {
    const places: Record<number, ProcessPlace> = {
      1: { cgroup: "4:pids:/obr/node-2/kubepods/poda/c1\n", network: 7 },
      2: { cgroup: "4:pids:/obr/system\n", network: 2 },
      3: { cgroup: "4:pids:/obr/node-3/kubepods/podb/c2\n", network: 8 },
      4: { cgroup: "4:pids:/obr/system\n", network: 3 },
    };
    await killNode(nodeLayout(2), {
      pids: () => Object.keys(places).map(Number),
      placeOf: (pid) => places[pid]!,
      networkOf: ({ index }) => index,
      kill: (pid) => void delete places[pid],
    });
    assert.deepEqual(Object.keys(places), ["3", "4"]);
  });

  it("takes the client load with it only where no other node is: it tells what was acknowledged", () => {
    const settings = {
      address: "x:8200",
      prefix: "secret/load/a",
      intervalMs: 50,
      timeoutMs: 500,
    };
    const { affinity } = clientPod(settings).spec as V1PodSpec;
    const [{ podAffinityTerm } = {}] =
      affinity?.podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
    assert.deepEqual(podAffinityTerm?.labelSelector?.matchLabels, { component: "server" });
    assert.deepEqual(podAffinityTerm.namespaces, ["openbao"]);
  });
});

describe("the cluster's DNS (F49)", () => {
  it("is stopped, and started again by the next campaign; where it runs nothing is changed", async () => {
    const path = "/apis/apps/v1/namespaces/kube-system/deployments/coredns";
    const kube = new FakeKube().put(path, { spec: { replicas: 1 }, status: { readyReplicas: 1 } });
    const wanted = () => kube.peek<{ spec: { replicas: number } }>(path)?.spec.replicas;
    await startDns(kube);
    assert.deepEqual(kube.writes, []);
    await stopDns(kube);
    assert.equal(wanted(), 0);
    await startDns(kube);
    assert.equal(wanted(), 1);
  });
});

describe("a broken volume", () => {
  let volumes: string;
  let volume: string;
  const of = (type: number, bytes: number) =>
    (() => ({ type, bsize: 1, blocks: bytes })) as unknown as typeof statfsSync;
  const log = () => readFileSync(join(volume, "audit.log"), "utf8");
  beforeEach(() => {
    volumes = tempFolder("volumes");
    volume = join(volumes, "pvc-1");
    mkdirSync(join(volume, ".openbao-raft-migration"), { recursive: true });
  });

  it("has an audit log that nobody can open, and has it back after a campaign that was killed (F36)", () => {
    writeFileSync(join(volume, "audit.log"), "before\n");
    breakAuditPath(volume);
    assert.throws(log, /EISDIR/);
    healVolumes(volumes);
    healVolumes(volumes);
    assert.equal(log(), "before\n");
    assert.deepEqual(readdirSync(volume).sort(), [".openbao-raft-migration", "audit.log"]);
  });

  it("has none afterwards where there was none, and keeps one that a server made meanwhile", () => {
    breakAuditPath(volume);
    healVolumes(volumes);
    assert.deepEqual(readdirSync(volume), [".openbao-raft-migration"]);
    writeFileSync(join(volume, "audit.log"), "before\n");
    breakAuditPath(volume);
    rmSync(join(volume, "audit.log"), { recursive: true });
    writeFileSync(join(volume, "audit.log"), "meanwhile\n");
    healVolumes(volumes);
    assert.equal(log(), "meanwhile\n");
  });

  it("is filled only where it is a small file system of its own: the machine's disk never is (F33)", () => {
    // Without the program's folder nothing can be written, whatever the guard says.
    rmSync(join(volume, ".openbao-raft-migration"), { recursive: true });
    for (const disk of [of(0xef53, 1e6), of(0x01021994, 2 ** 31)])
      for (const fill of [fillVolume, fillFileSystem])
        assert.throws(() => fill(volume, disk), /no small file system of its own/);
  });

  it("gets no more than its size, should it be no such file system after all (F33)", () => {
    assert.equal(fillVolume(volume, of(0x01021994, 2 ** 20 + 5000)), 2 ** 20 + 4096);
  });

  it("has its room back after a campaign that was killed, also one of the audit log (F35)", () => {
    fillFileSystem(volume, of(0x01021994, 5000));
    writeFileSync(join(volume, ".openbao-raft-migration", ".fault-filler"), "x");
    healVolumes(volumes);
    assert.deepEqual(readdirSync(volume, { recursive: true }), [".openbao-raft-migration"]);
  });
});

describe("the runner's full disk (F65)", () => {
  it("has what was there, and what was still written stays once there is room again", async () => {
    const folder = tempFolder("state");
    const ran: string[] = [];
    const program = (argv: readonly string[]) => Promise.resolve(void ran.push(argv.join(" ")));
    writeFileSync(join(folder, "dev.json"), "before");
    await fillDiskOf(folder, program, (disk) => {
      writeFileSync(join(disk, ".fault-filler"), "x");
      return 1;
    });
    assert.equal(readFileSync(join(`${folder}-disk`, "dev.json"), "utf8"), "before");
    writeFileSync(join(`${folder}-disk`, "dev.json"), "half");
    await freeDiskOf(folder, program);
    assert.equal(readFileSync(join(folder, "dev.json"), "utf8"), "half");
    assert.deepEqual([readdirSync(folder), existsSync(`${folder}-disk`)], [["dev.json"], false]);
    assert.deepEqual(ran, [
      `mount -t tmpfs -o size=64m,mode=700 tmpfs ${folder}-disk`,
      `mount --bind ${folder}-disk ${folder}`,
      `umount ${folder}`,
      `umount ${folder}-disk`,
    ]);
  });
});
