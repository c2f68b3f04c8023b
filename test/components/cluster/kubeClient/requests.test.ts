import assert from "node:assert/strict";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";

describe("the timeout message of a wait for Flux", () => {
  it("names the HelmRelease's conditions without Helm's message, which may quote a secret value", async () => {
    const { kube } = new StepFixture("flip");
    const releases = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/openbao/helmreleases";
    const conditions = [
      { type: "Ready", status: "False", reason: "UpgradeFailed", message: "token: canary" },
    ];
    const apiVersion = "helm.toolkit.fluxcd.io/v2";
    kube.put(`${releases}/openbao`, { apiVersion, metadata: { name: "openbao" }, status: { conditions } });
    await assert.rejects(
      kube.waitFor(releases, "openbao", () => false, { what: "Flux", timeoutSeconds: 0.01 }),
      /last seen: Ready=False UpgradeFailed$/,
    );
  });
});

describe("the timeout message of a wait for a pod", () => {
  const hookFailure = {
    reason: "PostStartHookError",
    message: 'Exec lifecycle hook ([sh -c bao operator unseal canary]) failed, message: "canary"',
  };

  function waitForPodWith(status: object) {
    const { kube } = new StepFixture("flip");
    const pods = "/api/v1/namespaces/openbao/pods";
    kube.put(`${pods}/p`, { metadata: { name: "p" }, status });
    return kube.waitFor(pods, "p", () => false, { what: "pod p", timeoutSeconds: 0.01 });
  }

  it("names a failed postStart hook without its command and output, which may contain the unseal key", async () => {
    await assert.rejects(
      waitForPodWith({ containerStatuses: [{ state: { waiting: hookFailure } }] }),
      /last seen: PostStartHookError \(the events of pod p say more\)$/,
    );
  });

  it("quotes the status without the messages of container states, which may contain a container's output", async () => {
    const terminated = { exitCode: 1, message: "canary" };
    const status = {
      initContainerStatuses: [{ state: { waiting: hookFailure } }],
      containerStatuses: [{ state: { terminated }, lastState: { terminated } }],
    };
    await assert.rejects(waitForPodWith(status), ({ message }: Error) => {
      assert.match(message, /"reason":"PostStartHookError".*"exitCode":1/);
      assert.doesNotMatch(message, /canary/);
      return true;
    });
  });
});
