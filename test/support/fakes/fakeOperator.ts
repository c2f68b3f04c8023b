import { isDeepStrictEqual } from "node:util";
import { isMap } from "../../../components/cluster/fields.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import { managedBy } from "./fakeFields.ts";
import type { FakeKube } from "./fakeKube.ts";
import { exactPatch } from "../../../components/release/values/originalValues.ts";

export const RESOURCE_SET = "/apis/fluxcd.controlplane.io/v1/namespaces/flux-system/resourcesets/platform";
export const SET_RECONCILE = "fluxcd.controlplane.io/reconcile";
/** The labels of an object that this ResourceSet applies. */
export const SET_LABELS = {
  "resourceset.fluxcd.controlplane.io/name": "platform",
  "resourceset.fluxcd.controlplane.io/namespace": "flux-system",
};

type Spec = Record<string, unknown>;
export type Live = KubeObject & { spec: Spec; status?: object };

/**
 * A stand-in for the Flux Operator, written from its source code. A change of the ResourceSet starts a
 * reconciliation, which answers the newest request even if the ResourceSet is disabled. Otherwise it applies
 * `spec.resources[0].spec` to the object at `target`. As with server-side apply, the fields that the template
 * omits are kept, unless it set them the last time. An object that would not change is skipped, and keeps its field managers.
 */
export function runOperator(kube: FakeKube, target: string): void {
  let last: Spec = {};
  kube.onWrite(({ path }) => {
    if (path !== RESOURCE_SET) return;
    const set = kube.peek<Live>(path)!;
    const annotations = set.metadata?.annotations ?? {};
    const isEnabled = annotations[SET_RECONCILE] !== "disabled";
    if (isEnabled) {
      const template = (set.spec["resources"] as Live[])[0]!.spec;
      apply(kube, target, template, last);
      last = template;
    }
    const status = {
      ...set.status,
      lastHandledReconcileAt: annotations["reconcile.fluxcd.io/requestedAt"],
      ...(isEnabled && { conditions: [{ type: "Ready", status: "True" }] }),
    };
    kube.put(path, { ...set, status });
  });
}

function apply(kube: FakeKube, path: string, template: Spec, last: Spec): void {
  const live = kube.peek<Live>(path)!;
  const spec = merged(merged(live.spec, exactPatch(last, template) ?? {}), template);
  if (isDeepStrictEqual(spec, live.spec)) return;
  const others = live.metadata?.managedFields?.filter(({ manager }) => manager !== "flux-operator") ?? [];
  const managedFields = [...others, operatorFields(template)];
  kube.put(path, { ...live, metadata: { ...live.metadata, managedFields }, spec });
}

/** The entry of `managedFields` that applying this `spec` leaves. */
export function operatorFields(spec: Spec) {
  const leaves = (node: unknown, path: string[]): string[][] =>
    isMap(node) ? Object.entries(node).flatMap(([key, value]) => leaves(value, [...path, key])) : [path];
  return managedBy("flux-operator", "Apply", new Date().toISOString(), leaves(spec, ["spec"]));
}
