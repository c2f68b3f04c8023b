import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { scriptText } from "../../../rehearsal/tools/ownPrograms";
import { newCertificate } from "../../../rehearsal/source/sourceTls";
import { tempFolder } from "../../support/tempFolder";

describe("the server that a source calls outside itself", () => {
  it("serves its documents and takes audit entries over TLS, and drops plain ones on the same port", async function () {
    this.timeout(60_000);
    const cwd = tempFolder("issuer");
    const certificate = await newCertificate("issuer", ["IP:127.0.0.1"]);
    const script = scriptText("source/issuer");
    const files = { ...certificate, "main.cjs": script, "documents.json": '{"keys":"public"}' };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
    const child = spawn(process.execPath, ["main.cjs", "0", ".", "documents.json"], { cwd });
    try {
      const port = Number(/\d+/.exec(String((await once(child.stdout, "data"))[0])));
      const ask = async (method: string, path: string) => {
        const asked = request({
          host: "127.0.0.1",
          port,
          method,
          path,
          ca: certificate["ca.crt"],
          agent: false,
        });
        const [answer] = (await once(asked.end(), "response")) as [IncomingMessage];
        return `${answer.statusCode} ${await text(answer)}`;
      };
      assert.equal(await text(connect(port, "127.0.0.1").end("{}\n".repeat(100_000))), "");
      assert.equal(await ask("GET", "/keys"), "200 public");
      assert.equal(await ask("GET", "/other"), "404 ");
      assert.equal(await ask("POST", "/audit"), "200 ");
    } finally {
      child.kill();
    }
  });
});
