import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Journal } from "../../components/cluster/journal.ts";
import { reaches, STAGES, type Stage } from "../../components/config/configSchema.ts";
import { permissionName } from "../../components/cluster/permission.ts";
import {
  DIAGNOSIS_PERMISSIONS,
  QUOTA_PERMISSIONS,
  RESEED_PERMISSIONS,
  PERMISSIONS,
  ROLLBACK_PERMISSIONS_STAGE,
} from "../../components/gate/permissions/permissions.ts";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import type { Step, AnyContext } from "../../components/run/step.ts";
import { fluxFacts } from "../../components/release/flux/fluxFacts.ts";
import { planSteps } from "../../components/run/plan.ts";
import type { PlanStage } from "../../components/run/stepRecord.ts";
import { StepFixture } from "../support/fixtures/stepContext.ts";
import { carryFixtures, RESEED, scriptOf, fixtures } from "../support/fixtures/stepFixtures.ts";
import { LABEL_PERMISSIONS, POLICY_READS } from "../../docs/generate/gateReads.ts";
import { recordingPermissions } from "../support/gate/usedPermissions.ts";

const COMMON = [
  ...PERMISSIONS,
  ...DIAGNOSIS_PERMISSIONS,
  ...LABEL_PERMISSIONS,
  ...POLICY_READS,
  ...QUOTA_PERMISSIONS,
  ...fluxFacts.permissions,
];

/** Returns the permissions that the gate checks for a run up to this stage. */
function named(stage: Parameters<typeof reaches>[0]): Set<string> {
  return new Set(COMMON.filter((permission) => reaches(stage, permission.stage)).map(permissionName));
}

/** The permissions that no step uses with these fakes, each with the code that does use it. */
const ELSEWHERE = [
  ...["create", "get", "update"].map((verb) => `${verb} leases.coordination.k8s.io`), // withLease, around every step
  ...["create", "patch"].map((verb) => `${verb} networkpolicies.networking.k8s.io`), // Pulumi's own resource
  ...["delete", "update"].map((verb) => `${verb} secrets`), // saveInventory
  ...["create", "get"].map((verb) => `${verb} pods/portforward`), // podSocket
  "list controllerrevisions.apps", // readRevisions, for the diagnosis
  "list poddisruptionbudgets.policy", // applyReplicas, once all nodes are voters
].sort();

/** Each server to which a step has connected. */
const spokenTo = new Set<string>();

function isStage(stage: string): stage is Stage {
  return (STAGES as readonly string[]).includes(stage);
}

/**
 * The gate checks the cutover's permissions for a rollback, and all permissions for the cleanup, which comes
 * last.
 */
function askedUpTo(stage: PlanStage): Stage {
  if (isStage(stage)) return stage;
  return stage === "rollback" ? ROLLBACK_PERMISSIONS_STAGE : "harden";
}

describe("the Kubernetes permissions that the gate checks (F59)", () => {
  const all = new Set<string>();
  const byReseed = new Set<string>();
  const ofMigrate = planSteps(3).map(({ id }) => id);

  // The steps of delivery external have their own permissions (externalDelivery.test.ts).
  for (const record of planSteps(3).filter(({ needs }) => needs !== "delivery external")) {
    it(`include all that step ${record.id} uses`, async () => {
      const step = await scriptOf(record.script);
      const used = new Set<string>();
      for (const make of Object.values(fixtures)) {
        const fixture = await make(new StepFixture(record.id));
        for (const permission of await permissionsOf(fixture, step)) used.add(permission);
      }
      for (const permission of used) all.add(permission);
      const granted = named(askedUpTo(record.stage));
      assert.deepEqual([...used].filter((permission) => !granted.has(permission)).sort(), []);
    });
  }

  for (const method of Object.values(MIGRATION_METHODS).filter(({ name }) => name !== "migrate")) {
    const steps = planSteps(3, method).filter(
      (one) => ["backup", "cutover"].includes(one.stage) || !ofMigrate.includes(one.id),
    );
    for (const record of steps) {
      it(`include all that step ${record.id} uses with migration method ${method.name}`, async () => {
        const used = new Set<string>();
        for (const make of [...Object.values(fixtures), ...Object.values(carryFixtures)]) {
          const fixture = await make(new StepFixture(record.id));
          const input = { ...fixture.context.input, method, reseed: RESEED };
          for (const permission of await permissionsOf(fixture, await scriptOf(record.script), input))
            used.add(permission);
        }
        if (method.makesNewKeys) for (const permission of used) byReseed.add(permission);
        const stage = askedUpTo(record.stage);
        const more = (method.makesNewKeys ? RESEED_PERMISSIONS : []).filter((permission) =>
          reaches(stage, permission.stage),
        );
        const granted = new Set([...named(stage), ...more.map(permissionName)]);
        assert.deepEqual([...used].filter((permission) => !granted.has(permission)).sort(), []);
      });
    }
  }

  it("are each used by a step in these tests, or are on this test's list of permissions that other code uses", () => {
    const asked = [...new Set(COMMON.map(permissionName))];
    assert.deepEqual(asked.filter((permission) => !all.has(permission)).sort(), ELSEWHERE);
  });

  it("include extra ones for a reseed, each of which a reseed step uses and the common list lacks", () => {
    const common = new Set(COMMON.map(permissionName));
    assert.deepEqual(
      RESEED_PERMISSIONS.map(permissionName).filter(
        (permission) => !byReseed.has(permission) || common.has(permission),
      ),
      [],
    );
  });
});

describe("the OpenBao servers to which the steps connect (F50)", () => {
  it("are always named pods, and never a Service, which could pick a sealed, empty or standby server", () => {
    assert.ok(spokenTo.has("openbao-0") && spokenTo.has("openbao-2"));
    assert.deepEqual(
      [...spokenTo].filter((name) => !/^openbao-[012]$/.test(name)),
      [],
    );
  });
});

/**
 * Runs the step until it makes no new kind of call, and returns the permissions that it used. Waits are cut
 * short.
 */
async function permissionsOf(
  fixture: StepFixture,
  step: Step,
  input: AnyContext["input"] = fixture.context.input,
): Promise<ReadonlySet<string>> {
  const used = new Set<string>();
  let over = false;
  const kube = Object.create(fixture.kube) as typeof fixture.kube;
  kube.waitFor = (collection, name, done, options) =>
    fixture.kube.waitFor(collection, name, done, { ...options, timeoutSeconds: 0 });
  const bao: AnyContext["bao"] = (pod) => {
    if (over) throw new Error("the run is over");
    spokenTo.add(pod);
    return fixture.context.bao(pod);
  };
  const recorded = recordingPermissions(kube, used, () => over);
  const journal = new Journal(recorded, "openbao", "tester");
  const context = { ...fixture.context, input, bao, journal, kube: recorded };
  const run = runPhases(step, context).catch(() => undefined);
  await Promise.race([run, nothingNew(used)]);
  over = true;
  await run;
  return used;
}

/**
 * Node's resources while a step runs git or reads files. On a busy machine, that takes longer than four
 * polls.
 */
const AT_WORK = ["ProcessWrap", "FSReqPromise", "FSReqCallback"];

/** Returns once four polls in a row saw no new permission, which means that the step is only waiting. */
async function nothingNew(used: ReadonlySet<string>): Promise<void> {
  let size = -1;
  const end = Date.now() + 10_000;
  for (let turns = 0; turns < 4 && Date.now() < end;) {
    await delay(50);
    const works = process.getActiveResourcesInfo().some((one) => AT_WORK.includes(one));
    turns = used.size === size && !works ? turns + 1 : 0;
    size = used.size;
  }
}
