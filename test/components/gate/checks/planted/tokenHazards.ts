import { TOKEN_PATHS } from "../../../../../components/gate/read/server/readOpenBao.ts";
import { VOTE_PATHS } from "../../../../../components/openbao/raftVotes.ts";
import { SECRET } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const PERMISSIONS = {
  ...Object.fromEntries(Object.entries(TOKEN_PATHS).map(([path, wanted]) => [path, [...wanted]])),
  ...Object.fromEntries(VOTE_PATHS.map((path) => [path, ["update"]])),
};

export const tokenHazards: readonly PlantedHazard[] = [
  {
    check: "root-token-shape",
    title: "an empty token (F25)",
    plant: (fixture) => fixture.patch(SECRET, { data: { "root-token": "" } }),
    found: /is empty/,
  },
  {
    check: "token-rights",
    title: "a token that was revoked or has expired (F27)",
    plant: ({ servers }) => (servers["openbao-0"]!.token = "another"),
    found: /^OpenBao rejects the token in the Secret openbao-unseal: it was revoked, has expired, or/,
  },
  {
    check: "token-rights",
    title: "a token without sudo on sys/audit (F27)",
    plant: ({ servers }) => (servers["openbao-0"]!.capabilities = { ...PERMISSIONS, "sys/audit": ["read"] }),
    found: /^sys\/audit needs read\+sudo, has read$/,
  },
  {
    check: "token-rights",
    title: "a token that may not seal the test server of the trial migration (F27)",
    plant: ({ servers }) => (servers["openbao-0"]!.capabilities = { ...PERMISSIONS, "sys/seal": ["deny"] }),
    found: /^sys\/seal needs update\+sudo, has deny$/,
  },
  {
    check: "token-rights",
    title: "a token that may not count the leases (F27)",
    plant: ({ servers }) =>
      (servers["openbao-0"]!.capabilities = { ...PERMISSIONS, "sys/leases/lookup/auth/token/": ["update"] }),
    found: /^sys\/leases\/lookup\/auth\/token\/ needs list\+sudo, has update$/,
  },
  {
    check: "token-lifetime",
    title: "a token that expires in less than two hours (F27)",
    plant: ({ servers }) => (servers["openbao-0"]!.ttl = 7199),
    found: /^the token expires in 119 min$/,
  },
  {
    check: "token-lifetime",
    title: "a token that may expire before the copy's timeout is over (F27)",
    config: { copyTimeoutSeconds: 7200 },
    plant: ({ servers }) => (servers["openbao-0"]!.ttl = 7200),
    found: /^the token expires in 2 h 0 min$/,
  },
  {
    check: "token-lifetime",
    title: "a token that may not call lookup-self (F27)",
    plant: ({ servers }) => (servers["openbao-0"]!.ttl = "forbidden"),
    found: /^lookup-self answered HTTP 403$/,
  },
  {
    check: "root-token-shape",
    title: "a token file that does not exist (F25)",
    config: { tokenFile: "/nowhere/token" },
    plant: () => undefined,
    found: /^the token file "\/nowhere\/token" does not exist/,
  },
];
