import assert from "node:assert/strict";
import { mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from "node:fs";
import os, { hostname } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import {
  isDeadLocalProcess,
  LEASE_NAME,
  LeaseHeld,
  runIdentity,
  withLease,
  type OwnedLease,
  type LeaseObject,
} from "../../../components/cluster/lease.ts";
import { managedBy } from "../../support/fakes/fakeFields.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";
import { syncBuiltinESMExports } from "node:module";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/openbao/leases";
const LEASE = `${LEASES}/${LEASE_NAME}`;

function leaseOf(kube: FakeKube): NonNullable<LeaseObject["spec"]> {
  return kube.peek<LeaseObject>(LEASE)?.spec ?? {};
}

/** Stores a Lease that another run holds, and last renewed `ageSeconds` ago. */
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

/** Runs `events[n]` when the Lease is read for the nth time. */
function atLook(kube: FakeKube, events: Record<number, () => void>): void {
  let looks = 0;
  kube.answer("get", LEASE, () => void events[++looks]?.());
}

/** Sets this machine's clock ahead by `seconds`. */
function setClock(seconds: number): void {
  const { now } = Date;
  mock.method(Date, "now", () => now() + seconds * 1000);
}

const hold = <T>(kube: FakeKube, holder: string, work: (fence: OwnedLease) => Promise<T>) =>
  withLease(kube, "openbao", holder, work);

describe("the Lease that prevents two runs at the same time (F8, F9, F10)", () => {
  afterEach(() => mock.restoreAll());

  it("is created with fencing value 1, and stays with the same run for its next step", async () => {
    const kube = new FakeKube();
    const value = await hold(kube, "ann", async (fence) => {
      await fence.assertHeld();
      return fence.value;
    });
    assert.equal(value, 1);
    assert.equal(leaseOf(kube).holderIdentity, "ann");
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 1));
  });

  it("does not make finished work fail if the reply to a renewal is not JSON", async () => {
    const kube = new FakeKube();
    const value = await hold(kube, "ann", () => {
      kube.answer("get", LEASE, () => {
        throw new SyntaxError("Unexpected token <");
      });
      return Promise.resolve("done");
    });
    assert.equal(value, "done");
  });

  it("goes to only one of two runs that start at the same time, and the other does no work (F8)", async () => {
    const kube = new FakeKube();
    const inside: string[] = [];
    const run = (holder: string, seconds: number) =>
      hold(kube, holder, async (fence) => {
        inside.push(holder);
        const end = Date.now() + seconds * 1000;
        // Renews the Lease as the timer would, so that the other run sees an active holder.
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

  it("is taken over with the next fencing value if its holder does not renew it within its duration (F9)", async () => {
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

  needs("Linux").it(
    "counts as abandoned only if its holder is provably an ended process of this machine",
    () => {
      assert.equal(isDeadLocalProcess(runIdentity()), false);
      assert.equal(isDeadLocalProcess("ann@elsewhere/4194305-1"), false);
      assert.equal(isDeadLocalProcess(`ann@${hostname()}/4194305-unknown`), false);
      assert.equal(isDeadLocalProcess(runIdentity().replace(/-\w+$/, "-1")), true);
    },
  );

  needs("Linux").it("is not taken from a running process that /proc hides, as with hidepid (F9)", () => {
    const proc = tempFolder("proc");
    for (const folder of ["sys/kernel/random", "self/ns"]) mkdirSync(join(proc, folder), { recursive: true });
    const boot = "sys/kernel/random/boot_id";
    writeFileSync(join(proc, boot), readFileSync(join("/proc", boot)));
    symlinkSync(readlinkSync("/proc/self/ns/pid"), join(proc, "self/ns/pid"));
    assert.equal(isDeadLocalProcess(runIdentity(), proc), false);
    assert.equal(
      isDeadLocalProcess(runIdentity().replace(/\d+-\w+$/, "4194305-1"), proc),
      true,
      "none has that pid",
    );
  });

  needs("Linux").it(
    "is not taken at once from a run in another container that has the same host name (F9)",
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

  it("counts as free on macOS, which has no /proc, as soon as its holder's process on this machine has ended", () => {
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

  it("names its holder by the uid if the user has no name, as with docker run --user (F9)", () => {
    const { userInfo } = os;
    os.userInfo = () => {
      throw new Error("uv_os_get_passwd returned ENOENT");
    };
    syncBuiltinESMExports();
    try {
      assert.match(runIdentity(), new RegExp(`^${process.getuid?.()}@`));
    } finally {
      os.userInfo = userInfo;
      syncBuiltinESMExports();
    }
  });

  for (const [what, age, look] of [
    ["if this machine's clock jumps ten minutes ahead during the wait", 0, 2],
    ["if the holder's clock is ten minutes behind, and this machine's is ten minutes ahead", 600, 1],
  ] as const)
    it(`is not taken from an active run ${what} (F60)`, async () => {
      const kube = new FakeKube();
      held(kube, "bob@elsewhere/1-2", age, 30);
      atLook(kube, { [look]: () => setClock(600), 4: () => held(kube, "bob@elsewhere/1-2", age, 30) });
      await assert.rejects(
        hold(kube, "ann", () => Promise.resolve()),
        /bob@elsewhere\/1-2 renewed the Lease/,
      );
    });

  it("is still taken over after its duration if this machine's clock is set back during the wait (F60)", async () => {
    const kube = new FakeKube();
    held(kube, "bob@elsewhere/1-2");
    atLook(kube, { 2: () => setClock(-600) });
    await hold(kube, "ann", async (fence) => assert.equal(fence.value, 8));
  });

  it("keeps a current renewal time and its full duration after a step, instead of being backdated", async () => {
    const kube = new FakeKube();
    await hold(kube, "ann", () => Promise.resolve());
    const age = Date.now() - Date.parse(leaseOf(kube).renewTime ?? "");
    assert.ok(age >= 0 && age < 10_000, `${age} ms`);
    assert.equal(leaseOf(kube).leaseDurationSeconds, 20);
  });
});

describe("a run that may have lost its Lease (F10)", () => {
  const losses: Record<string, (kube: FakeKube) => void> = {
    "refuses to continue, and leaves the Lease unchanged, if another holder has taken it": (kube) =>
      held(kube, "bob"),
    "refuses to continue if the Lease has this run's name, but another fencing value": (kube) =>
      held(kube, "ann"),
    "refuses to continue if the Lease was deleted": (kube) => void kube.drop(LEASE),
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

  it("leaves the new holder's Lease unchanged when it ends", async () => {
    const kube = new FakeKube();
    await hold(kube, "ann", () => {
      held(kube, "bob");
      return Promise.resolve();
    });
    assert.equal(leaseOf(kube).holderIdentity, "bob");
    assert.equal(leaseOf(kube).leaseTransitions, 7);
  });

  it("fails, instead of assuming that it still holds the Lease, if the API server does not answer", async () => {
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

  it("reads the Lease again, instead of assuming that it holds it, if another run has created it first", async () => {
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
