import assert from "node:assert/strict";
import { mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from "node:fs";
import os, { hostname } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import { KubeError } from "../../../components/cluster/kubeClient";
import {
  isDeadLocalProcess,
  LEASE_NAME,
  LeaseHeld,
  runIdentity,
  withLease,
  type OwnedLease,
  type LeaseObject,
} from "../../../components/cluster/lease";
import { managedBy } from "../../support/fakes/fakeFields";
import { FakeKube } from "../../support/fakes/fakeKube";
import { tempFolder } from "../../support/tempFolder";
import { needs } from "../../support/needs";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/openbao/leases";
const LEASE = `${LEASES}/${LEASE_NAME}`;

function leaseOf(kube: FakeKube): NonNullable<LeaseObject["spec"]> {
  return kube.peek<LeaseObject>(LEASE)?.spec ?? {};
}

/** A Lease that somebody else holds; `ageSeconds` since its last renewal. */
function held(kube: FakeKube, holder: string, ageSeconds = 0, leaseDurationSeconds = 1): void {
  kube.put(LEASE, {
    metadata: { name: LEASE_NAME },
    spec: {
      holderIdentity: holder,
      leaseTransitions: 7,
      leaseDurationSeconds,
      renewTime: new Date(Date.now() - ageSeconds * 1000).toISOString(),
    },
  });
}

/** Runs what happens meanwhile, each at the look at the Lease of that number. */
function atLook(kube: FakeKube, events: Record<number, () => void>): void {
  let looks = 0;
  kube.answer("get", LEASE, () => void events[++looks]?.());
}

/** Puts this machine's clock so many seconds ahead. */
function setClock(seconds: number): void {
  const { now } = Date;
  mock.method(Date, "now", () => now() + seconds * 1000);
}

const hold = <T>(kube: FakeKube, holder: string, work: (fence: OwnedLease) => Promise<T>) =>
  withLease(kube, "openbao", holder, work);

describe("the Lease (hazards F8, F9, F10)", () => {
  afterEach(() => mock.restoreAll());

  it("is made with fencing value 1, and kept for the run's next step", async () => {
    const kube = new FakeKube();
    const value = await hold(kube, "ann", async (fence) => {
      await fence.assertHeld();
      return fence.value;
    });
    assert.equal(value, 1);
    assert.equal(leaseOf(kube).holderIdentity, "ann");
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 1));
  });

  it("loses no result of the work because an answer to a renewal is no JSON", async () => {
    const kube = new FakeKube();
    const value = await hold(kube, "ann", () => {
      kube.answer("get", LEASE, () => {
        throw new SyntaxError("Unexpected token <");
      });
      return Promise.resolve("done");
    });
    assert.equal(value, "done");
  });

  it("goes to one of two that start at once; the other gets nothing done (hazard F8)", async () => {
    const kube = new FakeKube();
    const inside: string[] = [];
    const run = (holder: string, seconds: number) =>
      hold(kube, holder, async (fence) => {
        inside.push(holder);
        const end = Date.now() + seconds * 1000;
        // Renews as the timer would, so that the other sees a living run.
        while (Date.now() < end) {
          await new Promise((resolve) => setTimeout(resolve, 300));
          const lease = kube.peek<LeaseObject>(LEASE)!;
          await kube.replace(LEASE, { ...lease, spec: { ...lease.spec } } as LeaseObject);
        }
        await fence.assertHeld();
      });
    const [first, second] = await Promise.allSettled([run("ann", 3), run("bob", 3)]);
    assert.equal(first.status, "fulfilled");
    assert.equal(second.status === "rejected" && second.reason instanceof LeaseHeld, true);
    assert.match(String((second as PromiseRejectedResult).reason), /ann renewed the Lease/);
    assert.deepEqual(inside, ["ann"]);
  });

  it("is taken over when its holder is silent for its duration, with the next fencing value (hazard F9)", async () => {
    const kube = new FakeKube();
    held(kube, "bob@elsewhere/1-2");
    const started = Date.now();
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 8));
    assert.ok(Date.now() - started >= 1000, "a silent holder is waited for");
  });

  it("is taken over at once if it has expired by the API server's own clock", async () => {
    const kube = new FakeKube();
    const renewed = managedBy("other", "Update", "2020-01-01T00:00:00Z", [["spec", "renewTime"]]);
    kube.put(LEASE, { metadata: { managedFields: [renewed] }, spec: { holderIdentity: "ann@desk/7" } });
    kube.answer("create", /configmaps$/, () => ({ metadata: { creationTimestamp: "2020-01-01T00:00:31Z" } }));
    const started = performance.now();
    await withLease(kube, "openbao", "bob", () => Promise.resolve());
    assert.ok(performance.now() - started < 15_000);
  });

  needs("Linux").it("is taken over at once from a process of this machine that has ended", async () => {
    const kube = new FakeKube();
    held(kube, runIdentity().replace(/-\w+$/, "-1"), 0, 60);
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 8));
  });

  needs("Linux").it("is not taken from a living process of this machine on its name alone", () => {
    assert.equal(isDeadLocalProcess(runIdentity()), false);
    assert.equal(isDeadLocalProcess("ann@elsewhere/4194305-1"), false);
    assert.equal(isDeadLocalProcess(`ann@${hostname()}/4194305-unknown`), false);
    assert.equal(isDeadLocalProcess(runIdentity().replace(/-\w+$/, "-1")), true);
  });

  needs("Linux").it(
    "is not taken from a living process that /proc hides, as with hidepid (hazard F9)",
    () => {
      const proc = tempFolder("proc");
      for (const folder of ["sys/kernel/random", "self/ns"])
        mkdirSync(join(proc, folder), { recursive: true });
      const boot = "sys/kernel/random/boot_id";
      writeFileSync(join(proc, boot), readFileSync(join("/proc", boot)));
      symlinkSync(readlinkSync("/proc/self/ns/pid"), join(proc, "self/ns/pid"));
      assert.equal(isDeadLocalProcess(runIdentity(), proc), false);
      assert.equal(
        isDeadLocalProcess(runIdentity().replace(/\d+-\w+$/, "4194305-1"), proc),
        true,
        "none has that pid",
      );
    },
  );

  needs("Linux").it(
    "is not taken at once from a run in another container of the same host name (hazard F9)",
    () => {
      const ended = runIdentity().replace(/-\w+$/, "-1");
      assert.equal(
        isDeadLocalProcess(ended.replace(/#\w+/, "#0123456789ab")),
        false,
        "another pid namespace, or another boot",
      );
      assert.equal(
        isDeadLocalProcess(ended.replace(/#\w+/, "")),
        false,
        "a machine that is told by its host name alone",
      );
      assert.equal(isDeadLocalProcess(ended, "/nowhere"), false, "this machine cannot be told apart");
      assert.equal(isDeadLocalProcess(`ann@${hostname()}/4194305-1`, "/nowhere"), false, "nor can either");
    },
  );

  it("is free as soon as its run has ended on macOS, too, where sysctl names the boot and there is no /proc", () => {
    const { PATH } = process.env;
    const bin = tempFolder("mac");
    const booted = (id: string) =>
      writeFileSync(join(bin, "sysctl"), `#!/bin/sh\necho ${id}\n`, { mode: 0o755 });
    process.env["PATH"] = bin;
    try {
      booted("first");
      const living = runIdentity(process.pid, "/nowhere");
      const ended = living.replace(/\d+-unknown$/, "4194305-unknown");
      assert.deepEqual(
        [isDeadLocalProcess(living, "/nowhere"), isDeadLocalProcess(ended, "/nowhere")],
        [false, true],
      );
      booted("second");
      assert.equal(isDeadLocalProcess(ended, "/nowhere"), false, "another Mac of the same name");
    } finally {
      process.env["PATH"] = PATH;
    }
  });

  it("has a holder under a uid without a name too: docker run --user (hazard F9)", () => {
    const { userInfo } = os;
    os.userInfo = () => {
      throw new Error("uv_os_get_passwd returned ENOENT");
    };
    try {
      assert.match(runIdentity(), new RegExp(`^${process.getuid?.()}@`));
    } finally {
      os.userInfo = userInfo;
    }
  });

  for (const [what, age, look] of [
    ["when this clock jumps ten minutes ahead while it waits", 0, 2],
    ["when its holder's clock is ten minutes behind, and this one ten ahead", 600, 1],
  ] as const)
    it(`is not taken from a living run ${what} (hazard F60)`, async () => {
      const kube = new FakeKube();
      held(kube, "bob@elsewhere/1-2", age, 30);
      atLook(kube, { [look]: () => setClock(600), 4: () => held(kube, "bob@elsewhere/1-2", age, 30) });
      await assert.rejects(
        hold(kube, "ann", () => Promise.resolve()),
        /bob@elsewhere\/1-2 renewed the Lease/,
      );
    });

  it("is taken over after its duration, too, when this clock is put back meanwhile (hazard F60)", async () => {
    const kube = new FakeKube();
    held(kube, "bob@elsewhere/1-2");
    atLook(kube, { 2: () => setClock(-600) });
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 8));
  });

  it("is not given back with a date in the past: renewals carry the time and this holder", async () => {
    const kube = new FakeKube();
    await hold(kube, "ann", () => Promise.resolve());
    const age = Date.now() - Date.parse(leaseOf(kube).renewTime ?? "");
    assert.ok(age >= 0 && age < 10_000, `${age} ms`);
    assert.equal(leaseOf(kube).leaseDurationSeconds, 20);
  });
});

describe("the fence refuses once the Lease is lost (hazard F10)", () => {
  const losses: Record<string, (kube: FakeKube) => void> = {
    "to another holder": (kube) => held(kube, "bob"),
    "to another run with this run's name: the fencing value differs": (kube) => held(kube, "ann"),
    "because it was deleted": (kube) => void kube.drop(LEASE),
  };
  for (const [title, lose] of Object.entries(losses)) {
    it(title, async () => {
      const kube = new FakeKube();
      await assert.rejects(
        hold(kube, "ann", async (fence) => {
          await fence.assertHeld();
          lose(kube);
          const left = JSON.stringify(kube.peek(LEASE) ?? null);
          try {
            await fence.assertHeld();
          } finally {
            assert.equal(JSON.stringify(kube.peek(LEASE) ?? null), left);
          }
        }),
        LeaseHeld,
      );
    });
  }

  it("and the end of the run leaves the other's Lease as it is", async () => {
    const kube = new FakeKube();
    await hold(kube, "ann", () => {
      held(kube, "bob");
      return Promise.resolve();
    });
    assert.equal(leaseOf(kube).holderIdentity, "bob");
    assert.equal(leaseOf(kube).leaseTransitions, 7);
  });

  it("an API server that does not answer is not taken for a held Lease", async () => {
    const kube = new FakeKube();
    await assert.rejects(
      hold(kube, "ann", async (fence) => {
        kube.answer("get", LEASE, () => {
          throw new KubeError("no answer", 0, "NoAnswer");
        });
        await fence.assertHeld();
      }),
      KubeError,
    );
  });

  it("a create that another won is looked at again, not taken for a success", async () => {
    const kube = new FakeKube();
    let first = true;
    kube.answer("create", LEASES, () => {
      if (!first) return undefined;
      first = false;
      held(kube, "bob", 3600);
      throw new KubeError("exists", 409, "AlreadyExists");
    });
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 8));
  });
});
