import assert from "node:assert/strict";
import { keyHolderRequest } from "../../../../components/server/unseal/keyHolders.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { commandLine } from "../../../../components/config/commands.ts";
import { PLACE } from "../../../support/printed.ts";

const UNSEAL = ["operator", "unseal"];
const WITH_CA = {
  containers: [{ name: "openbao", volumeMounts: [{ name: "tls", mountPath: "/tls" }] }],
  volumes: [{ name: "tls", secret: { secretName: "ca" } }],
};

describe("the command that key holders are asked to run", () => {
  const ctx = new StepFixture("harden-shares").with({ tls: { caSecret: "ca", caKey: "ca.crt" } });

  it("prompts for a token, and has the TLS options inside its quoted shell script", () => {
    const words = ["operator", "rotate-keys", "-verify"];
    const request = keyHolderRequest(ctx, "openbao-1", words, { spec: WITH_CA, asksToken: true });
    assert.equal(
      commandLine(request.command, PLACE),
      `kubectl -n openbao exec -it openbao-1 -c openbao -- sh -c "stty -echo; echo 'Token (will be hidden):'; read BAO_TOKEN; export BAO_TOKEN; bao operator rotate-keys -verify -ca-cert=/tls/ca.crt -tls-server-name=openbao-1.openbao-internal"`,
    );
    assert.match(request.instructions(Date.now()), /^This run waits/);
  });

  it("skips TLS verification, and the instructions say so, if the pod does not mount the CA", () => {
    const request = keyHolderRequest(ctx, "openbao-1", UNSEAL, { spec: { containers: [] } });
    assert.match(commandLine(request.command, PLACE), / unseal -tls-skip-verify$/);
    assert.match(request.instructions(Date.now()), /^The command does not verify .* Secret ca\./);
  });

  it("has no TLS option for a test server", () => {
    const copy = { container: "step", address: "http://127.0.0.1:8200" };
    const request = keyHolderRequest(ctx, "trial-x", UNSEAL, { copy });
    assert.match(commandLine(request.command, PLACE), /-c step -- bao operator unseal -address=http:\S+$/);
    assert.match(request.instructions(Date.now()), /^This run waits/);
  });
});
