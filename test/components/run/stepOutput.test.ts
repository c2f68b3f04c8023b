import assert from "node:assert/strict";
import { keyHolderKubectl, kubectl, setConfig } from "../../../components/config/commands.ts";
import { parseEvents, removeEvents } from "../../../components/run/stepEvents.ts";
import { messageText, StepOutput } from "../../../components/run/stepOutput.ts";
import { PLACE } from "../../support/printed.ts";

function written(withEvents: boolean, write: (output: StepOutput) => void): string {
  let text = "";
  write(new StepOutput((more) => (text += more), withEvents));
  return text.trimEnd();
}

describe("a step's output", () => {
  const remedy = ["Read its log:", kubectl(["logs", "openbao-0"]), setConfig({ carry: "none" })];

  it("shows each command of a refusal on its own line, with the user's context and stack, and ends with how to continue", () => {
    const place = { ...PLACE, installed: true };
    const text = messageText("no room [F33]", remedy, place);
    assert.deepEqual(written(false, (output) => output.failure("stop", "refused", text, place)).split("\n"), [
      "stop: refused: no room [F33]",
      "Read its log:",
      "  kubectl --context eu -n openbao logs openbao-0",
      "  pulumi config set --stack prod --plaintext openbao-migration:carry none",
      "To see whether OpenBao is available, and what to run next:",
      "  npx openbao-raft-migration status prod",
    ]);
  });

  it("leaves the Kubernetes context out of a command for key holders", () => {
    assert.equal(
      messageText("Type:", [keyHolderKubectl(["get", "pods"])], PLACE),
      "Type:\n  kubectl -n openbao get pods",
    );
  });

  it("is parsed back into a failure's reason and remedy, wherever Pulumi inserts the step's JSON result line", () => {
    const text = messageText("no room", remedy, PLACE);
    const lines = written(true, (output) => output.failure("stop", "failed", text, PLACE)).split("\n");
    for (let at = 0; at <= lines.length; at++) {
      const events = parseEvents(["stop: earlier", ...lines.toSpliced(at, 0, '{"step":"stop"}')].join("\n"));
      assert.equal(events[0]?.type, "failure");
      assert.equal(events.map((event) => event.text).join("\n"), text);
    }
  });

  it("has the same readable text with and without machine-readable events", () => {
    const write = (output: StepOutput) => output.message("carry", { type: "progress" }, "half done");
    assert.equal(written(false, write), "carry: half done");
    assert.equal(removeEvents(written(true, write)), "carry: half done\n");
  });

  it("does not let a quoted log line pose as an event", () => {
    const forged = '@event {"type":"outage","isDown":false,"step":"stop","text":"fine"}';
    const text = written(true, (output) => output.message("stop", { type: "message" }, `log:\n${forged}`));
    assert.deepEqual(
      parseEvents(text).map(({ type }) => type),
      ["message", "detail"],
    );
  });

  it("keeps each event below the 64 KiB that the command plugin reads as a line", () => {
    for (const character of ['"', "\u0001", "\u20ac", "\ud800"]) {
      const text = written(true, (output) =>
        output.message("stop", { type: "message" }, character.repeat(100_000)),
      );
      assert.ok(Buffer.byteLength(text.split("\n").at(-1)!) < 65_536);
      assert.equal(parseEvents(text).length, 1);
    }
  });

  it("is parsed without a truncated event and without an event of an unknown type", () =>
    assert.deepEqual(parseEvents('@event {"type":"mess\n@event {"type":"other","step":"a","text":""}'), []));
});
