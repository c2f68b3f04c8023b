import assert from "node:assert/strict";
import { pendingContainers } from "../../../../../components/gate/read/server/pendingContainers.ts";

const SERVER = { name: "openbao", image: "openbao:2.4.0", env: [{ name: "HOME", value: "/home" }] };

function pending(wanted: object[], running: object[]): string[] {
  return pendingContainers(
    { spec: { template: { spec: { containers: wanted } } } },
    { spec: { containers: running } },
  );
}

describe("the pending changes of the server's containers", () => {
  it("leave out the node id, and what a webhook has injected into the pod", () => {
    const withVariable = (name: string) => ({ ...SERVER, env: [...SERVER.env, { name }] });
    assert.deepEqual(
      pending([withVariable("BAO_RAFT_NODE_ID")], [withVariable("AWS_ROLE_ARN"), { name: "istio-proxy" }]),
      [],
    );
  });

  it("name the field that has changed, and never its value", () => {
    assert.deepEqual(
      pending([{ ...SERVER, image: "openbao:2.5.1", env: [{ name: "HOME", value: "/" }] }], [SERVER]),
      ["the field image of container openbao has changed", "the field env of container openbao has changed"],
    );
  });
});
