import assert from "node:assert/strict";
import { unreachableListener } from "../../../../components/openbao/config/clusterAddress.ts";
import { mergedConfig } from "../../../../components/openbao/config/mergedConfig.ts";

type Listener = readonly [address: string, clusterAddress?: string];

const API: Listener = ["[::]:8200", "[::]:8201"];
const fieldsOf = ([address, cluster]: Listener) => ({
  address,
  ...(cluster !== undefined && { cluster_address: cluster }),
});
const json = (...all: Listener[]) => JSON.stringify({ listener: all.map((one) => ({ tcp: fieldsOf(one) })) });
const hcl = (...all: Listener[]) =>
  all
    .map((one) => Object.entries(fieldsOf(one)).map(([key, value]) => `${key} = "${value}"`))
    .map((lines) => `listener "tcp" {\n${lines.join("\n")}\n}`)
    .join("\n");

/** The same listeners in HCL, in JSON, and with all but the first in an additional file. */
function problemsOf(first: Listener, ...others: Listener[]): (string | undefined)[] {
  const configs = [
    hcl(first, ...others),
    json(first, ...others),
    mergedConfig([hcl(first), json(...others)]),
  ];
  return configs.map(unreachableListener);
}

describe("Raft's cluster port (I15)", () => {
  const refused: Record<string, readonly [RegExp, Listener, ...Listener[]]> = {
    "an earlier listener whose cluster_address takes that port on loopback": [
      /earlier listener .* 127\.0\.0\.1:8201/,
      ["127.0.0.1:8300", "127.0.0.1:8201"],
      API,
    ],
    "no cluster_address on that port": [
      /no listener has a cluster_address/,
      ["0.0.0.0:8300"],
      ["127.0.0.1:8200"],
    ],
    "a templated cluster_address on another port": [
      /no listener has a cluster_address/,
      ["[::]:8200", "${IP}:8202"],
      ["127.0.0.1:8300"],
    ],
    "a listener on the implicit cluster port": [/has the address :8201/, ["0.0.0.0:8200"], [":8201"]],
  };
  for (const host of ["0.0.0.0", "[::]", "", "127.0.0.1", "[::1]", "localhost", "POD_IP"])
    refused[`a listener on ${host}:8201`] = [
      /^a listener has the address .*:8201, so Raft/,
      API,
      [`${host}:8201`],
    ];
  for (const [title, [expected, ...listeners]] of Object.entries(refused))
    it(`is reported as unreachable with ${title}`, () => {
      for (const problem of problemsOf(...listeners)) assert.match(problem ?? "", expected);
    });

  const accepted: Record<string, readonly [Listener, ...Listener[]]> = {
    "a listener on another port": [API, ["0.0.0.0:8202"]],
    "a collision on a port that Raft does not use": [API, ["0.0.0.0:8300"], ["0.0.0.0:8301"]],
    "a later listener whose cluster_address has the same port, and so fails to bind": [
      API,
      ["127.0.0.1:8300", "127.0.0.1:8201"],
    ],
    "a listener on loopback while Raft uses the pod's address": [
      ["POD_IP:8200", "POD_IP:8201"],
      ["127.0.0.1:8201"],
    ],
  };
  for (const [title, listeners] of Object.entries(accepted))
    it(`is accepted with ${title}`, () =>
      assert.deepEqual(problemsOf(...listeners), [undefined, undefined, undefined]));
});
