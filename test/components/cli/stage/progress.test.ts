import assert from "node:assert/strict";
import { helpLines, Progress } from "../../../../components/cli/stage/progress.ts";
import { STEP_INPUT } from "../../../../components/run/stepInput.ts";
import { OUTAGE_BEGINS, OUTAGE_ENDS } from "../../../../components/run/outageNotice.ts";
import type { MessageKind } from "../../../../components/run/stepEvents.ts";
import { messageText, StepOutput } from "../../../../components/run/stepOutput.ts";
import { PLACE } from "../../../support/printed.ts";
import { kubectl } from "../../../../components/config/commands.ts";

const type = "command:local:Command";
const urn = `urn:pulumi:prod::p::openbao-migration:steps:MigrationStep$${type}::cutover-stop`;
const metadata = (step: string, op = "create") => ({
  metadata: { type, op, urn, new: { inputs: { environment: { [STEP_INPUT]: JSON.stringify({ step }) } } } },
});
const begins = (step: string, op?: string) => ({ resourcePreEvent: metadata(step, op) });
const ends = (step: string, op?: string) => ({ resOutputsEvent: metadata(step, op) });
const logs = (message: string, severity = "info") => ({ diagnosticEvent: { urn, severity, message } });
const request = (received: number, wasReset = false) =>
  writes("unseal-0", `${received} shares. Type:\n  kubectl -n vault exec -it bao-0 -- bao operator unseal`, {
    type: "key-shares",
    target: "bao-0",
    received,
    needed: 3,
    wasReset,
  });

function written(write: (output: StepOutput) => void): string {
  let text = "";
  write(new StepOutput((more) => (text += more), true));
  return text;
}

function writes(step: string, text: string, kind: MessageKind = { type: "message" }) {
  return logs(written((output) => output.message(step, kind, text)));
}

function followed(...events: object[]) {
  const [lines, working] = [[] as string[], [] as (string | undefined)[]];
  const progress = new Progress(
    { line: (text) => lines.push(text), showRunningStep: (text) => working.push(text) },
    (_, text) => text,
    () => 0,
    (step) => step === "file-copy",
  );
  for (const event of events) progress.handleEventLine(JSON.stringify(event));
  progress.tick();
  const squeezed = (text = "") => text.trim().replace(/\s+/g, " ");
  return { lines: lines.map(squeezed), working: squeezed(working.at(-1)), errors: [...progress.errors] };
}

describe("the progress display of a stage", () => {
  it("wraps long sentences, but never a command or other text to copy", () => {
    const [sentence, command] = ["word ".repeat(40).trim(), `kubectl patch pv ${"one ".repeat(40).trim()}`];
    const { lines } = followed(writes("ending", `${sentence}\n${sentence}\n  ${command}`));
    assert.equal(lines.pop(), command);
    assert.ok(lines.length >= 4);
    assert.equal(lines.join(" "), `${sentence} ${sentence}`);
  });

  it("shows the beginning and the end of an outage once, without advice on how to continue", () => {
    const down = (step: string) =>
      writes(step, `${OUTAGE_BEGINS}\nThen:\n  npm run status -- prod`, { type: "outage", isDown: true });
    const { lines } = followed(
      down("stop"),
      down("restore"),
      writes("unseal-0", OUTAGE_ENDS, { type: "outage", isDown: false }),
    );
    assert.deepEqual(lines, [OUTAGE_BEGINS, OUTAGE_ENDS]);
  });

  it("shows a step's refusal once, with its remedy, and without advice on how to continue", () => {
    const message = messageText("no room [F33]", ["Look:", kubectl(["get", "pvc"])], PLACE);
    const text = written((output) => output.failure("stop", "refused", message, PLACE));
    const { lines, errors } = followed(
      logs(text),
      logs(`exit status 10: running "stop":\n${text}\n{"step":"stop"}`, "error"),
    );
    assert.deepEqual(
      [lines, errors],
      [[], ["no room [F33]\nLook:\n  kubectl --context eu -n openbao get pvc"]],
    );
  });

  it("does not list the planned deletions that a failed step has prevented", () => {
    const text = written((output) => output.failure("rollback-values", "refused", "revision 9", PLACE));
    const { errors } = followed(
      logs(`exit status 10: running "rollbackValues":\n${text}`, "error"),
      logs(`expected resource operations for ${urn} but none were seen`, "error"),
    );
    assert.deepEqual(errors, ["revision 9"]);
  });

  it("shows a step that waits for the user's values as waiting, not as failed", () => {
    const text = written((output) => output.failure("ask-replicas", "waiting", "not applied yet", PLACE));
    assert.match(text, /^ask-replicas: waiting: not applied yet/);
    const { lines, errors } = followed(
      begins("ask-replicas"),
      logs(text),
      logs(`exit status 11: running "ask-replicas":\n${text}`, "error"),
      { resOpFailedEvent: metadata("ask-replicas") },
    );
    assert.deepEqual(
      [lines, errors],
      [[".. Waiting for your replica count 0.0 s waiting"], ["not applied yet"]],
    );
  });

  it("has one line for each step that does work, including those that run within the process of step stop", () => {
    const { lines } = followed(
      begins("pause", "same"),
      ends("pause", "same"),
      begins("stop"),
      writes("carry", "begins", { type: "begin" }),
      logs('{"step":"stop"}'),
      ends("stop"),
      begins("carry"),
      ends("carry"),
      begins("passed-cutover"),
      ends("passed-cutover"),
    );
    assert.deepEqual(lines, [
      "ok Preparing and stopping the server 0.0 s",
      "ok Copying the data to Raft 0.0 s",
    ]);
  });

  it('shows "nothing to do" for a step that has found its work already done', () =>
    assert.deepEqual(
      followed(
        begins("stop", "update"),
        writes("stop", "nothing to do", { type: "nothing-to-do" }),
        ends("stop", "update"),
      ).lines,
      ["ok Preparing and stopping the server 0.0 s nothing to do"],
    ));

  it("shows a step of an earlier stage only if it has work to do", () => {
    const nothing = writes("file-copy", "nothing to do", { type: "nothing-to-do" });
    assert.deepEqual(followed(begins("file-copy"), nothing, ends("file-copy")).lines, []);
    assert.equal(followed(begins("file-copy"), ends("file-copy")).lines.length, 1);
  });

  it("shows a step's progress message within the line of the running step", () => {
    const { lines, working } = followed(
      begins("carry"),
      writes("carry", "4100 of 6184 keys copied, about 1 s left", { type: "progress" }),
    );
    assert.deepEqual(
      [lines, working],
      [[], ".. Copying the data to Raft 0.0 s 4100 of 6184 keys copied, about 1 s left"],
    );
  });

  it("shows the key holders' unseal command on a line of its own, and repeats it only if all must enter their shares again", () => {
    const commands = (...events: object[]) =>
      followed(begins("unseal-0"), ...events).lines.filter(
        (line) => line === "kubectl -n vault exec -it bao-0 -- bao operator unseal",
      ).length;
    assert.equal(commands(request(0), request(1), request(2)), 1);
    assert.equal(commands(request(2)), 1);
    assert.equal(commands(request(0), request(1, true)), 2);
  });

  it("shows a step's ordinary message, with control characters replaced", () => {
    assert.deepEqual(followed(begins("land-git"), writes("land-git", "keep\u0007 these:\nserver:")).lines, [
      "keep? these:",
      "server:",
    ]);
  });

  it("does not show a message of type note, which is only for Pulumi's log", () =>
    assert.deepEqual(followed(begins("trial"), writes("trial", "one\ntwo", { type: "note" })).lines, []));

  it("lists a skipped step only if it fails", () => {
    const skips = [begins("failover-drill"), writes("failover-drill", "one node", { type: "skipped" })];
    assert.deepEqual(followed(...skips, ends("failover-drill")).lines, []);
    assert.deepEqual(followed(...skips, { resOpFailedEvent: metadata("failover-drill") }).lines, [
      "!! Testing a failover 0.0 s FAILED",
    ]);
  });

  it("chooses how to show a message by its type, and not by its wording", () => {
    const { lines, working } = followed(
      begins("stop"),
      writes("stop", "waiting for Flux"),
      writes("stop", "anything", { type: "progress" }),
    );
    assert.deepEqual(
      [lines, working],
      [["waiting for Flux"], ".. Preparing and stopping the server 0.0 s anything"],
    );
  });

  it("shows the readable output of a step that was killed before it could report a reason", () => {
    const text = written((output) => output.message("stop", { type: "message" }, "log"));
    assert.deepEqual(followed(logs(`signal: killed:\n${text}Out of memory`, "error")).errors, [
      "signal: killed:\nstop: log\nOut of memory",
    ]);
  });

  it("extracts a step's own reason from Pulumi's error, and leaves out what Pulumi adds", () => {
    const text = written((output) => {
      output.message("stop", { type: "message" }, "log");
      output.failure("stop", "refused", "no room [F33]", PLACE);
    });
    const failure = logs(`exit status 10: running "stop":\n${text}{"step":"stop"}\n`, "error");
    const { lines, errors } = followed(
      begins("stop"),
      failure,
      { resOpFailedEvent: metadata("stop") },
      logs("update failed", "error"),
    );
    assert.deepEqual(
      [lines, errors],
      [["!! Preparing and stopping the server 0.0 s FAILED"], ["no room [F33]"]],
    );
  });
});

describe("the help after a failure", () => {
  it("links to the failed step's section in docs/steps.md", () => {
    assert.equal(helpLines([], "follower-2")[0], "About this step: docs/steps.md#follower-n");
    assert.equal(helpLines([], "unseal-0")[0], "About this step: docs/steps.md#unseal-0");
  });

  it("links to each hazard code in the errors once, and to the troubleshooting page", () => {
    assert.deepEqual(helpLines(["no key [F24]; changed [F26]", "again [F24], in waivers[0]"]), [
      "About F24: docs/codes.md#f24",
      "About F26: docs/codes.md#f26",
      "Help by symptom: docs/troubleshooting.md",
    ]);
  });
});
