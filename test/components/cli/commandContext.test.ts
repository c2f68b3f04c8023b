import assert from "node:assert/strict";
import { screenLog } from "../../../components/cli/commandContext.ts";
import { PLACE } from "../../support/printed.ts";

describe("a command's request for key shares", () => {
  it("is shown only once and followed by the count of shares, even if the server has already received a share", () => {
    const shown: string[] = [];
    const log = screenLog(PLACE, (text) => shown.push(text));
    for (const received of [1, 2])
      log("Type this.", [], {
        type: "key-shares",
        target: "openbao-0",
        received,
        needed: 3,
        wasReset: false,
      });
    assert.deepEqual(shown, ["Type this.", "2 of 3 key shares received"]);
  });
});
