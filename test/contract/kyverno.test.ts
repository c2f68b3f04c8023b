import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { replicaFloorEdit } from "../../components/checkout/replicaFloorEdit.ts";
import { at, listAt, nameOf } from "../../components/cluster/fields.ts";
import { KubeError } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { partsOf, type Remedy } from "../../components/config/remedy.ts";
import { resolveRemedy } from "../../components/gate/checks/check.ts";
import { fieldChecks } from "../../components/gate/deliveries/flux/fieldChecks.ts";
import { readClusterState } from "../../components/gate/read/clusterState.ts";
import { PAUSED_SPEC } from "../../components/release/flux/fluxPause.ts";
import { platformObjects, PLATFORM_TREE, REPLICA_FLOOR_FILE } from "../../rehearsal/source/platformFiles.ts";
import { configOf, RELEASE, standaloneFixture } from "../support/fixtures/gateFixture.ts";
import { describeWith } from "./condaTool.ts";
import { applyPolicies, objectsIn, policiesOf } from "./kyverno/kyvernoCli.ts";
import { ownWorkloads, serverPods, serverSet } from "./kyverno/ourPods.ts";

/**
 * Runs the real Kyverno CLI on files, to test our pods, our edit of the minimum-replicas policy, and our
 * remedy for a blocked pause.
 */

const EXAMPLE = join(PROJECT_ROOT, "examples/platform/manifests");

const title = (object: KubeObject): string => `${object.kind} ${nameOf(object)}`;

describeWith("kyverno", "with the real Kyverno CLI,", () => {
  describe("the program's pods and Jobs (F59)", () => {
    /**
     * Also asserts that the policy has evaluated each object, and that it rejects a pod with the host's
     * network.
     */
    function assertAdmitted(policies: readonly object[], objects: readonly KubeObject[]): void {
      const pod = objects.find(({ kind }) => kind === "Pod")!;
      const bad = {
        ...pod,
        metadata: { name: "bad" },
        spec: { ...(at(pod, "spec") as object), hostNetwork: true },
      };
      const { results, objections } = applyPolicies(policies, [...objects, bad]);
      assert.deepEqual(
        objections.filter(({ object }) => object !== "Pod bad"),
        [],
      );
      assert.equal(objections.length, 1);
      const judged = results.filter(
        ({ policy, result }) => policy === "restricted-pods" && result === "pass",
      );
      assert.deepEqual(judged.map(({ object }) => object).sort(), objects.map(title).sort());
    }

    it("meet the Pod Security Standard restricted without any mutation", () => {
      assertAdmitted(policiesOf("restricted.yaml"), ownWorkloads(serverSet()));
    });

    it("are admitted if a policy fills in defaults, as are the server's pod with the copying init container and its test pod", () => {
      const set = serverSet();
      const pods = [...ownWorkloads(set).filter(({ kind }) => kind === "Pod"), ...serverPods(set)];
      assertAdmitted([...policiesOf("podDefaults.yaml"), ...policiesOf("restricted.yaml")], pods);
    });
  });

  it("the minimum-replicas policy, as stage land edits it, applies to the server and to no other exempt workload (F69)", () => {
    const source = readFileSync(join(PLATFORM_TREE, REPLICA_FLOOR_FILE), "utf8");
    const floor = objectsIn(source)[0]!;
    const server = { resources: { namespaces: ["openbao"] } };
    const excludes = {
      "among-others": undefined,
      "only-entry": { any: [server] },
      "by-name": { any: [{ resources: { names: ["openbao", "velero"] } }] },
      "all-of": { all: [{ resources: { kinds: ["StatefulSet"] } }, server] },
      "without-list": server,
    };
    const texts = Object.entries(excludes).map(([name, exclude]) => {
      if (exclude === undefined) return source.replace("name: validate-replica-floor", `name: ${name}`);
      const rules = [{ ...(listAt(floor, "spec", "rules")[0] as object), exclude }];
      return stringify({ ...floor, metadata: { name }, spec: { rules } }, { aliasDuplicateObjects: false });
    });
    const workload = (namespace: string, name: string, replicas: number) => {
      const set = serverSet();
      return { ...set, metadata: { namespace, name }, spec: { ...set.spec, replicas } };
    };
    const violations = (policies: readonly string[], replicas: number): string[] =>
      applyPolicies(policies.flatMap(objectsIn), [
        workload("openbao", "openbao", replicas),
        workload("velero", "velero", 1),
      ])
        .objections.map(({ policy, object, result }) => `${policy}: ${object} ${result}`)
        .sort();
    const edited = texts.map((text) =>
      replicaFloorEdit(text, { file: "floor.yaml", namespace: "openbao", release: "openbao" }),
    );
    const before = violations(texts, 1);
    const ofServer = Object.keys(excludes).map((name) => `${name}: StatefulSet openbao fail`);
    assert.deepEqual(violations(edited, 1), [...before, ...ofServer].sort());
    assert.deepEqual(violations(edited, 3), before);
  });

  describe("the remedy for a policy that blocks pausing the HelmRelease (F54)", () => {
    const check = fieldChecks.find(({ id }) => id === "pause-admitted")!;
    const release = platformObjects().find(({ kind }) => kind === "HelmRelease")!;
    const policies = policiesOf(join(EXAMPLE, "kyverno-policies.yaml"));
    const paused = { ...release, spec: { ...(at(release, "spec") as object), ...PAUSED_SPEC } };
    const other = { ...paused, metadata: { namespace: "openbao", name: "other" } };

    /** Runs the check on a cluster in memory, whose dry run of the pause is answered by Kyverno. */
    async function judged(policies: readonly KubeObject[], exceptions: readonly KubeObject[] = []) {
      const { kube, access } = standaloneFixture();
      const { objections, stored } = applyPolicies(policies, [paused], exceptions);
      const denial = objections.find(({ policy }) => policy !== "report-suspended");
      kube.answer("mergePatch", RELEASE, () => {
        if (denial !== undefined) throw new KubeError(`${denial.policy}: ${denial.message}`, 400, "");
        return stored(paused);
      });
      const config = configOf();
      const state = await readClusterState(config, access);
      return { ...check.judge(state, config), remedy: resolveRemedy(check, config, state.takenAt, state) };
    }

    /** Adds the entry that the remedy prints for Kyverno to one rule. */
    function followed(remedy: Remedy, original: readonly KubeObject[], ruleName: string): KubeObject[] {
      const policies = structuredClone([...original]);
      const [snippet] = partsOf(remedy).flatMap((part) =>
        typeof part !== "string" && "snippet" in part ? [part.snippet.join("\n")] : [],
      );
      const rules = policies.flatMap((one) => listAt(one, "spec", "rules")) as Record<string, unknown>[];
      const rule = rules.find(({ name }) => name === ruleName)!;
      rule["exclude"] = { any: [...listAt(rule, "exclude", "any"), ...(parse(snippet!) as object[])] };
      return policies;
    }

    it("exempts only this HelmRelease, both from a policy that resets its retries and from a second policy that requires retries", async () => {
      const first = await judged(policies);
      assert.match(first.found, /remediation of the HelmRelease stays \{"retries":5/);
      const halfway = followed(first.remedy, policies, "retry-upgrades");
      const second = await judged(halfway);
      assert.match(second.found, /reliable-releases: .*must retry/);
      const exempting = followed(second.remedy, halfway, "has-retries");
      assert.equal((await judged(exempting)).verdict, "pass");
      assert.ok(
        applyPolicies(exempting, [other]).objections.some(({ policy }) => policy === "reliable-releases"),
      );
    });

    it("is not needed with the example's PolicyException, which exempts no other HelmRelease", async () => {
      const exceptions = policiesOf(join(EXAMPLE, "kyverno-exception.yaml"));
      assert.equal((await judged(policies, exceptions)).verdict, "pass");
      const { objections } = applyPolicies(policies, [other], exceptions);
      assert.ok(objections.some(({ policy }) => policy === "reliable-releases"));
    });
  });
});
