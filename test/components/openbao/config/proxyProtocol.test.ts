import assert from "node:assert/strict";
import { admittedPeers, deniesPeer } from "../../../../components/openbao/config/proxyProtocol.ts";
import { apiListener } from "../../../../components/openbao/config/serverConfig.ts";

const PEERS = ["127.0.0.1", "::1", "10.1.2.3"];

function denied(behavior: string, list?: string): string[] {
  const addresses = list === undefined ? "" : `proxy_protocol_authorized_addrs = ${list}\n`;
  const listener = apiListener(`listener "tcp" {\nproxy_protocol_behavior = "${behavior}"\n${addresses}}`);
  return PEERS.filter((peer) => deniesPeer(admittedPeers(listener), peer, { podIP: "10.1.9.9" }));
}

describe("a listener with the PROXY protocol", () => {
  for (const behavior of ["use_always", "allow_authorized"])
    it(`denies no client if proxy_protocol_behavior is ${behavior}`, () =>
      assert.deepEqual(denied(behavior, '"192.0.2.0/24"'), []));

  for (const [list, peers] of [
    ['"192.0.2.0/24,127.0.0.1"', ["::1", "10.1.2.3"]],
    ['"10.0.0.0/8, 127.0.0.1:80, [::1]:80"', []],
    ['["10.0.0.0/8", "::1"]', ["127.0.0.1"]],
    ['"[\\"10.0.0.0/8\\",\\"127.0.0.0/8\\"]"', ["::1"]],
    ['"0.0.0.0/0"', ["::1"]],
    ['"::/0"', ["127.0.0.1", "10.1.2.3"]],
    ['"POD_IP/16"', ["127.0.0.1", "::1"]],
    ['"POD_IP,HOST_IP"', PEERS],
    [undefined, PEERS],
  ] as const)
    it(`denies ${peers.join(" and ") || "no client"} if its behavior is deny_unauthorized and its authorized addresses are ${list ?? "not set"}`, () =>
      assert.deepEqual(denied("deny_unauthorized", list), peers));
});
