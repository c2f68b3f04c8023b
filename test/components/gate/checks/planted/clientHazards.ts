import { TOKEN_PATHS } from "../../../../../components/gate/read/server/readOpenBao.ts";
import { VOTE_PATHS } from "../../../../../components/openbao/raftVotes.ts";
import {
  RESTORE,
  RAFT_CONFIG,
  rendered,
  soleRaftFixture,
} from "../../../../support/fixtures/carryFixtures.ts";
import {
  base64,
  NS,
  raftFixture,
  RELEASE,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { FILE, started } from "./configHazards.ts";
import { server } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { withTls } from "./raftStartHazards.ts";

/** The server runs this version, and reads a second config file. */
export function withSecondFile(fixture: GateFixture, tag: string, text = "ui = true"): GateFixture {
  fixture.kube.put(`${NS}/secrets/more`, { data: { "more.hcl": base64(text) } });
  for (const { seal } of Object.values(fixture.servers)) seal["version"] = tag;
  const image = `quay.io/openbao/openbao:${tag}`;
  for (const n of [0, 1, 2])
    fixture.patch(`/api/v1/nodes/node-${n}`, { status: { images: [{ names: [image] }] } });
  return started(fixture, FILE, { image }).patch(RELEASE, server({ image: { tag } }));
}

export function withTransitMount(fixture: GateFixture): GateFixture {
  for (const one of Object.values(fixture.servers))
    one.data = { ...one.data, "GET /v1/sys/mounts": { "crypto/": { type: "transit" } } };
  return fixture;
}

export const clientHazards: readonly PlantedHazard[] = [
  {
    check: "transit-cache",
    title: "a transit mount that an earlier release migrated to Raft with the cache still enabled (F118)",
    fixture: raftFixture,
    plant: withTransitMount,
    found: /caches the transit keys of crypto\//,
  },
  {
    check: "unused-kv",
    title: "an unused KV v2 mount to which the token may not write (F118)",
    plant(fixture) {
      const mounts = { "fresh/": { type: "kv", options: { version: "2" } } };
      const one = fixture.servers["openbao-0"]!;
      one.data = { ...one.data, "GET /v1/sys/mounts": mounts };
      const votes = Object.fromEntries(VOTE_PATHS.map((path) => [path, ["update"]]));
      one.capabilities = { ...TOKEN_PATHS, ...votes } as Record<string, string[]>;
    },
    found: /may not make the first write to the unused KV v2 mount fresh\//,
  },
  {
    check: "standby-reads",
    title: "a second config file, with which OpenBao 2.6 loses disable_standby_reads (F112)",
    plant: (fixture) => withSecondFile(fixture, "2.6.2"),
    found: /more than one config file, and this server also reads \/openbao\/userconfig\/more\/more\.hcl$/,
  },
  {
    check: "standby-reads",
    title: "a source on Raft whose config lacks disable_standby_reads (F112)",
    fixture: soleRaftFixture,
    config: RESTORE,
    plant: (fixture) => rendered(fixture, RAFT_CONFIG.replace("disable_standby_reads = true", "")),
    found: /on Raft already, and its config lacks disable_standby_reads/,
  },
  {
    check: "leader-address",
    title: "a certificate that lacks the advertised pod address (F113)",
    config: { tls: { caSecret: "bao-tls", serverName: "openbao.openbao.svc" } },
    plant: (fixture) => withTls(fixture, "DNS:openbao.openbao.svc", "https://$(POD_IP):8200"),
    found: /redirected to the leader's IP address, which the certificate does not cover/,
  },
];
