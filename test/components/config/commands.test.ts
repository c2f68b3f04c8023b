import assert from "node:assert/strict";
import { remedyFor } from "../../../components/config/commands";

const PLACE = {
  stack: "prod",
  kubeContext: "eu",
  namespace: "vault",
  release: "bao-openbao",
  installedAs: { name: "bao", namespace: "flux" },
  installed: true,
};

describe("a remedy for the place where the user is", () => {
  for (const [written, printed] of Object.entries({
    "kubectl get jobs -n NAMESPACE": "kubectl --context eu get jobs -n vault",
    "kubectl logs POD": "kubectl --context eu logs -n vault bao-openbao-0",
    "helm history RELEASE -n NAMESPACE": "helm --kube-context eu history bao -n flux",
    "point them at RELEASE-active": "point them at bao-openbao-active",
    "npm run rehearse -- --kill (docs/rehearsal.md)":
      "npx openbao-raft-migration rehearse --kill (node_modules/openbao-raft-migration/docs/rehearsal.md)",
    "pulumi config set openbao-migration:namespace NAMESPACE":
      "pulumi config set --stack prod --plaintext openbao-migration:namespace NAMESPACE",
    "kubectl patch application NAME -n NAMESPACE": "kubectl --context eu patch application NAME -n NAMESPACE",
    "https://openbao.org/docs/": "https://openbao.org/docs/",
  }))
    it(`prints "${written}" as "${printed}", also a second time`, () => {
      assert.deepEqual([remedyFor(written, PLACE), remedyFor(printed, PLACE)], [printed, printed]);
    });
});
