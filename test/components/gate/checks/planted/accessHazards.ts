import { LEASE, RELEASE } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const accessHazards: readonly PlantedHazard[] = [
  {
    check: "no-other-run",
    title: "another run that holds the Lease (F9)",
    plant: ({ kube }) =>
      kube.put(LEASE, {
        spec: {
          holderIdentity: "ci@runner/7",
          renewTime: "2026-11-24T08:59:50.000000Z",
          leaseDurationSeconds: 30,
        },
      }),
    found: /ci@runner\/7/,
  },
  {
    check: "journal-readable",
    title: "a journal that the user may not read (F5)",
    plant: ({ kube }) => kube.fail("get", /openbao-raft-migration-journal$/, 403, "Forbidden"),
    found: /Forbidden/,
    beside: [
      "carry-unchanged",
      "copy-fresh",
      "expected-outage",
      "key-proven",
      "raft-leftovers",
      "rollback-finished",
    ],
  },
  {
    check: "rights",
    title: "a missing permission to create Jobs (F59)",
    plant: ({ kube }) =>
      kube.answer("create", /selfsubjectaccessreviews$/, (_path, _query, body) => ({
        status: {
          allowed:
            (body as { spec: { resourceAttributes: { resource: string } } }).spec.resourceAttributes
              .resource !== "jobs",
        },
      })),
    found: /create jobs\.batch in openbao \(stage backup\)/,
  },
  {
    check: "rights",
    title: "a missing permission to read Helm's release record in another namespace (F59)",
    plant: (fixture) => {
      fixture.patch(RELEASE, { status: { storageNamespace: "helm-records" } });
      fixture.kube.answer("create", /selfsubjectaccessreviews$/, (_path, _query, body) => {
        const { namespace } = (body as { spec: { resourceAttributes: { namespace: string } } }).spec
          .resourceAttributes;
        return { status: { allowed: namespace !== "helm-records" } };
      });
    },
    found: /^list secrets in helm-records \(stage network\)$/,
  },
];
