import assert from "node:assert/strict";
import { join } from "node:path";
import { removeOldKey } from "../../../../components/steps/harden/removeOldKey.ts";
import { sealValues } from "../../../../components/steps/harden/sealValues.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { SealFixture } from "../../../support/fixtures/sealFixture.ts";
import { SECRETS, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const name = "openbao-unseal";
const SERVER = { name: "openbao" };
const helper = (key: string) => ({
  name: "helper",
  env: [{ name: "A", valueFrom: { secretKeyRef: { name, key } } }],
});
const projected = (more: object) => ({
  volumes: [{ name: "all", projected: { sources: [{ secret: { name, ...more } }] } }],
});

async function withPodTemplate(spec: object) {
  const fixture = new SealFixture("remove-old-key");
  fixture.kube.put(`${SECRETS}/${name}`, {
    metadata: { name },
    data: { "unseal-key": "a2V5", "root-token": "dG9rZW4=" },
  });
  fixture.kube.patch(STATEFUL_SET, { spec: { template: { spec }, updateStrategy: { type: "OnDelete" } } });
  for (const step of ["restart-sealed", "compare-hardened"]) await fixture.done(step);
  const harden = { ...fixture.context.input.harden, keepKeyIn: join(tempFolder("references"), "key") };
  return { fixture, context: fixture.with({ harden }) };
}

describe("a pod's reference to the old unseal key that stage harden cannot remove from the values", () => {
  for (const [what, spec] of Object.entries({
    "a projected Secret": projected({}),
    "a projected data key": projected({ items: [{ key: "unseal-key" }] }),
    envFrom: { containers: [{ ...SERVER, envFrom: [{ secretRef: { name } }] }] },
    "a sidecar": { containers: [SERVER, helper("unseal-key")] },
    "an init container": { initContainers: [helper("unseal-key")] },
  }))
    it(`makes step remove-old-key refuse and leave the key in its Secret, if the reference is in ${what}`, async () => {
      const { fixture, context } = await withPodTemplate(spec);
      await refuses(runPhases(removeOldKey, context), "F92", /(volume|container) "\w+"/, /run restart/);
      assert.deepEqual(fixture.kube.writesTo(`${SECRETS}/${name}`), []);
      assert.equal((await sealValues.observe(context)).state, "done");
    });

  it("makes step remove-old-key refuse even if only a running pod has it, because a restarted container reads the Secret again", async () => {
    const { fixture, context } = await withPodTemplate({});
    fixture.kube.patch("/api/v1/namespaces/openbao/pods/openbao-1", {
      spec: { containers: [SERVER, helper("unseal-key")] },
    });
    await refuses(runPhases(removeOldKey, context), "F92", /container "helper"/);
  });

  it("makes step seal-values refuse before it changes the Helm values", async () => {
    const { fixture, context } = await withPodTemplate(projected({}));
    fixture.rendered("raft");
    await refuses(runPhases(sealValues, context), "F92", /volume "all"/);
  });

  it("does not block step remove-old-key if it is optional, or names only the root token", async () => {
    for (const more of [{ optional: true }, { items: [{ key: "root-token" }] }]) {
      const { context } = await withPodTemplate({
        ...projected(more),
        initContainers: [helper("root-token")],
      });
      assert.equal((await runPhases(removeOldKey, context)).result, "done");
    }
  });
});
