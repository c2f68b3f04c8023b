import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import {
  CLUSTER_READS,
  DRY_RUN_PERMISSIONS,
  NAMESPACE_READS,
  SPARED_READS,
} from "../../docs/generate/gateReads.ts";
import { permissionName, type KubePermission } from "../../components/cluster/permission.ts";
import { ROLE_DOCS, roleDoc } from "../../docs/generate/roleDoc.ts";
import { fluxFacts } from "../../components/release/flux/fluxFacts.ts";
import { rolesFor, rulesOf } from "../../docs/generate/roles.ts";
import { readClusterState } from "../../components/gate/read/clusterState.ts";
import { findServers } from "../../components/gate/read/server/findServers.ts";
import { configOf, RELEASE, standaloneFixture, type GateFixture } from "../support/fixtures/gateFixture.ts";
import { MONITORING } from "../support/fixtures/monitors.ts";
import { BASE, overlayRepository } from "../support/fixtures/overlayRepository.ts";
import { recordingPermissions, type Place } from "../support/gate/usedPermissions.ts";

const CONFIG = {
  namespace: "openbao",
  delivery: "flux",
  fluxNamespace: "flux-system",
  sampleNamespaces: [],
  subject: { kind: "User", name: "someone" },
} as const;

/** Returns a cluster in which the gate reads every kind of object that it knows. */
function fullFixture(): GateFixture {
  const fixture = standaloneFixture();
  fixture.patch(RELEASE, {
    spec: { serviceAccountName: "tenant" },
    status: { helmChart: "openbao/openbao-openbao" },
  });
  fixture.kube
    .put("/apis/velero.io/v1/namespaces/velero/backups/daily", {
      spec: { includedNamespaces: ["openbao", "velero"] },
      status: { phase: "Completed", volumeSnapshotsCompleted: 1 },
    })
    .put("/apis/storage.k8s.io/v1/storageclasses/local", { provisioner: "kubernetes.io/no-provisioner" })
    .patch("/api/v1/persistentvolumes/pv-data-0", { spec: { csi: { driver: "zfs.csi.openebs.io" } } })
    .patch("/api/v1/persistentvolumes/pv-audit-0", { spec: { csi: { driver: "local.csi.openebs.io" } } })
    .serve("/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies");
  return fixture;
}

/** Returns the permissions that the gate uses, as "verb resource", each with its scope. */
async function usedByGate(): Promise<{ permission: string; place: Place }[]> {
  const fixture = fullFixture();
  const used = new Map<string, { permission: string; place: Place }>();
  const note = {
    add: (permission: string, place: Place) => used.set(`${place} ${permission}`, { permission, place }),
  };
  const kube = recordingPermissions(fixture.kube, note);
  const git = { checkout: overlayRepository().checkout, helmRelease: BASE };
  const config = configOf({ stage: "land", alerts: { enabled: true }, git });
  await readClusterState(config, { ...fixture.access, kube });
  // The gate lists the monitors of OpenBao's namespace only if it may not list those of all namespaces.
  for (const plural of ["servicemonitors", "podmonitors"])
    fixture.kube.fail("get", `${MONITORING}/${plural}`, 403, "Forbidden");
  fixture.patch(RELEASE, { status: { helmChart: "OCIRepository/openbao/openbao-openbao" } });
  await readClusterState(config, { ...fixture.access, kube });
  return [...used.values()];
}

/** Returns the permissions, as "verb resource", of the Role in OpenBao's namespace or of the ClusterRole. */
function granted(kind: "Role" | "ClusterRole", delivery: "flux" | "helm" = "flux"): Set<string> {
  const role = rolesFor({ ...CONFIG, delivery }).find(
    (one) => one.kind === kind && [undefined, "openbao"].includes(one.metadata.namespace),
  );
  const names = (role?.["rules"] as ReturnType<typeof rulesOf>).flatMap(({ apiGroups, resources, verbs }) =>
    resources.flatMap((name) =>
      verbs.map((verb) => `${verb} ${name}${apiGroups[0] === "" ? "" : `.${apiGroups[0]}`}`),
    ),
  );
  return new Set(names);
}

describe("the Roles in docs/ (F59)", () => {
  it("are up to date with the permissions that the code declares", () => {
    for (const { file, delivery } of ROLE_DOCS) {
      const text = readFileSync(file, "utf8");
      assert.equal(text, roleDoc(delivery), "run: node docs/generate/roleDoc.ts");
    }
  });

  it("grant every permission that the gate uses, except the optional cluster-wide reads", async () => {
    const used = await usedByGate();
    const spared = new Set(SPARED_READS.map(permissionName));
    const namespace = new Set([...granted("Role"), ...DRY_RUN_PERMISSIONS.map(permissionName)]);
    const place = { namespace, cluster: granted("ClusterRole") };
    const owners = ["get", "list"].map((verb) => `${verb} kustomizations.kustomize.toolkit.fluxcd.io`);
    const missing = used.filter(
      (one) =>
        !place[one.place].has(one.permission) && !(one.place === "cluster" && spared.has(one.permission)),
    );
    assert.deepEqual(
      missing.map(({ permission }) => permission).filter((permission) => !owners.includes(permission)),
      [],
    );
  });

  it("declare no read permission for the gate that it does not use", async () => {
    const used = await usedByGate();
    const at = (place: Place) =>
      new Set(used.filter((one) => one.place === place).map(({ permission }) => permission));
    const unused = (reads: readonly KubePermission[], place: Place) =>
      reads.map(permissionName).filter((permission) => !at(place).has(permission));
    assert.deepEqual(unused([...NAMESPACE_READS, ...fluxFacts.reads], "namespace"), []);
    assert.deepEqual(unused([...CLUSTER_READS, ...SPARED_READS], "cluster"), []);
  });

  it("let the command init find the server in a given namespace", async () => {
    const used: string[] = [];
    const kube = recordingPermissions(standaloneFixture().kube, {
      add: (permission: string) => used.push(permission),
    });
    await findServers(kube, "openbao");
    assert.deepEqual(used, ["list statefulsets.apps"]);
    for (const delivery of ["flux", "helm"] as const) assert.ok(granted("Role", delivery).has(used[0]!));
  });

  it("have no wildcard, no exec, no node proxy, and no access to Secrets outside OpenBao's namespace", () => {
    const roles = rolesFor(CONFIG).filter(
      ({ kind, metadata }) => kind === "ClusterRole" || metadata.namespace !== "openbao",
    );
    assert.doesNotMatch(JSON.stringify(roles), /nodes\/proxy|"secrets"|\*/);
    assert.doesNotMatch(JSON.stringify(rolesFor(CONFIG)), /nodes\/proxy|pods\/exec|\*/);
  });

  it("have the permissions that only a reseed needs in a separate Role, which other methods leave out", () => {
    const names = (method?: "migrate" | "reseed") =>
      rolesFor({ ...CONFIG, ...(method && { method: MIGRATION_METHODS[method] }) })
        .filter(({ kind }) => kind === "Role")
        .map(({ metadata }) => `${metadata.namespace} ${metadata.name}`);
    const common = [
      "openbao openbao-raft-migration",
      "openbao openbao-raft-migration-dry-runs",
      "flux-system openbao-raft-migration",
    ];
    const own = "openbao openbao-raft-migration-reseed";
    assert.deepEqual(names("migrate"), common);
    assert.deepEqual(names("reseed").sort(), [...common, own].sort());
    assert.deepEqual(names(), names("reseed"));
    assert.equal(granted("Role").has("patch secrets"), false);
  });

  it("grant the permissions for a Helm upgrade instead of those for Flux, with delivery helm", () => {
    assert.equal(granted("Role").has("patch helmreleases.helm.toolkit.fluxcd.io"), true);
    const helm = granted("Role", "helm");
    assert.deepEqual(
      [...helm].filter((permission) => permission.includes("fluxcd")),
      [],
    );
    assert.equal(helm.has("patch statefulsets.apps"), true);
    for (const verb of ["get", "patch"]) assert.equal(helm.has(`${verb} ingresses.networking.k8s.io`), true);
    // The chart's own Role grants these, and RBAC lets users grant only the permissions that they have.
    assert.equal(helm.has("update pods") && helm.has("patch pods"), true);
    assert.equal(
      granted("ClusterRole", "helm").has("patch clusterrolebindings.rbac.authorization.k8s.io"),
      true,
    );
  });

  it("include a Role and a RoleBinding for each namespace of a sample secret", () => {
    const roles = rolesFor({ ...CONFIG, sampleNamespaces: ["app"] }).filter(
      ({ metadata }) => metadata.namespace === "app",
    );
    assert.deepEqual(
      roles.map(({ kind }) => kind),
      ["Role", "RoleBinding"],
    );
  });
});
