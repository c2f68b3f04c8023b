import assert from "node:assert/strict";
import { keyHolderKubectl, kubectl, setConfig } from "../../../components/config/commands";
import { failureIn, failureText, messageText } from "../../../components/run/stepOutput";
import { PLACE } from "../../support/printed";

describe("what a step prints", () => {
  const remedy = ["Read its log:", kubectl(["logs", "openbao-0"]), setConfig({ carry: "none" })];

  it("has each command on a line of its own, for this user, and says last how to continue", () => {
    assert.deepEqual(
      failureText("stop", "refused", "no room [F33]", remedy, { ...PLACE, installed: true }).split("\n"),
      [
        "stop: refused: no room [F33]",
        "Read its log:",
        "  kubectl --context eu -n openbao logs openbao-0",
        "  pulumi config set --stack prod --plaintext openbao-migration:carry none",
        "To see whether OpenBao is available, and what to run next:",
        "  npx openbao-raft-migration status prod",
      ],
    );
  });

  it("names no context in a command for key holders", () => {
    assert.equal(
      messageText("Type:", [keyHolderKubectl(["get", "pods"])], PLACE),
      "Type:\n  kubectl -n openbao get pods",
    );
  });

  it("is read back as the reason and the remedy, wherever Pulumi puts the JSON line", () => {
    const lines = failureText("stop", "failed", "no room", remedy, PLACE).split("\n");
    for (let at = 0; at <= lines.length; at++) {
      const output = ["stop: earlier", ...lines.toSpliced(at, 0, '{"step":"stop"}')].join("\n");
      assert.equal(failureIn(output), messageText("no room", remedy, PLACE));
    }
  });
});
