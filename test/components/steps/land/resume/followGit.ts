import type { FakeKube } from "../../../../support/fakes/fakeKube.ts";

interface Said {
  readonly metadata?: { readonly annotations?: Record<string, string> };
  readonly spec?: { readonly suspend?: unknown };
}

interface Release {
  readonly spec: { readonly values: Record<string, Record<string, unknown>> };
}

/**
 * Simulates Flux for step resume. source-controller fetches the newest commit when a reconciliation is
 * requested, and kustomize-controller writes the values from Git into the HelmRelease when its Kustomization
 * is resumed.
 * @param git returns the newest commit, and the server values that it sets
 */
export function followGit(
  kube: FakeKube,
  at: { readonly source: string; readonly owner: string; readonly release: string },
  git: () => { readonly commit: string; readonly applies: object },
): void {
  kube.onWrite(({ path, body }) => {
    const said = body as Said;
    if (path === at.source) {
      const lastHandledReconcileAt = said.metadata?.annotations?.["reconcile.fluxcd.io/requestedAt"];
      const artifact = { revision: `main@sha1:${git().commit}` };
      kube.put(at.source, { spec: {}, status: { lastHandledReconcileAt, artifact } });
    }
    if (path !== at.owner || said.spec?.suspend !== null) return;
    const { generation } = kube.peek<{ metadata: { generation: number } }>(at.owner)!.metadata;
    const ready = { type: "Ready", status: "True", observedGeneration: generation + 1 };
    setImmediate(() => {
      const release = kube.peek<Release & Record<string, unknown>>(at.release)!;
      const { values } = release.spec;
      const server = { ...values["server"], ...git().applies };
      kube.put(at.release, { ...release, spec: { ...release.spec, values: { ...values, server } } });
      kube.put(at.owner, { ...kube.peek<object>(at.owner), status: { conditions: [ready] } });
    });
  });
}
