import assert from "node:assert/strict";
import { planImageTest } from "../../../../components/steps/verify/imageTest.ts";
import { STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { oneNode } from "../../../support/fixtures/stepContext.ts";
import { prints } from "../../../support/printed.ts";
import { refuses } from "../../../support/refuses.ts";

const LOG = "/openbao/logs/audit.log";
const device = (file_path: string, format = "json") => ({ type: "file", options: { file_path, format } });
/** A test pod in which the first test of a file has failed. */
const FAILING = {
  leftOut: [],
  failedInits: [],
  unmounted: [],
  hasLogged: (line: string) => line === "@lacks 0",
};
const MKDIR = { lifecycle: { postStart: { exec: { command: ["sh", "-c", "mkdir -p /openbao/logs"] } } } };
const READ_ONLY = { securityContext: { readOnlyRootFilesystem: true } };

async function planned(devices: object, container: object = {}, version = "2.7.4") {
  const fixture = oneNode("snapshot-drill").rendered("raft");
  const volumeMounts = [{ name: "audit", mountPath: "/openbao/audit" }];
  const spec = { containers: [{ name: "openbao", image: "bao:2.6.6", volumeMounts, ...container }] };
  fixture.kube.put(STATEFUL_SET, { spec: { replicas: 1, template: { spec } } });
  const server = fixture.servers["openbao-0"]!;
  server.data = { "GET /v1/sys/audit": devices, "GET /v1/sys/mounts": {} };
  const test = await planImageTest(fixture.context, "openbao-0");
  server.seal["version"] = version;
  return { test, fixture };
}

describe("the test of a new image", () => {
  it("tests each audit log that lies on no volume of the pod", async () => {
    const { test } = await planned({
      "a/": device(LOG),
      "b/": device("/openbao/audit/b.log"),
      "c/": device("stdout"),
    });
    assert.deepEqual(test.fileTests, [`log ${LOG}`]);
    test.judgeFiles({ ...FAILING, hasLogged: () => false });
  });

  it("refuses if the image cannot write such a log, and prints the Helm values for a volume", async () => {
    const { test } = await planned({ "a/": device(LOG) }, { ...READ_ONLY, ...MKDIR });
    assert.throws(
      () => test.judgeFiles(FAILING),
      prints(/cannot write \/openbao\/logs\/audit\.log.*read-only/, /mountPath: \/openbao\/logs\n/),
    );
  });

  it("says that it is not known if a hook may create the log's folder in a writable root", async () => {
    const { test, fixture } = await planned({ "a/": device(LOG) }, MKDIR);
    test.judgeFiles(FAILING);
    assert.match(fixture.said.join(), /not known whether the new image can write .* postStart hook/);
  });

  it("refuses an audit device in the format jsonx, unless the image still has that format", async () => {
    const judged = async (version: string) => {
      const { test, fixture } = await planned({ "xml/": device("stdout", "jsonx") }, {}, version);
      return test.judgeServer(fixture.context.bao("openbao-0"));
    };
    await refuses(judged("2.7.4"), "I52", /jsonx.*xml\//);
    await judged("2.4.4");
  });
});
