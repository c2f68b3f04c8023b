import {
  base64,
  journalled,
  raftFixture,
  SECRET,
  UNSEAL_KEY,
} from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const keyHazards: readonly PlantedHazard[] = [
  {
    check: "key-secret-present",
    title: "that the key Secret does not exist (F25)",
    plant: ({ kube }) => kube.drop(SECRET),
    found: /no such Secret/,
  },
  {
    check: "unseal-key-shape",
    title: "a placeholder instead of the unseal key (F25)",
    plant: (fixture) => fixture.patch(SECRET, { data: { "unseal-key": base64("REPLACE_AFTER_INIT") } }),
    found: /placeholder/,
  },
  {
    check: "unseal-key-shape",
    title: "truncated JSON output of bao operator init as the unseal key and token (F25)",
    config: { keySecret: { unsealKey: "init.json", rootToken: "init.json" } },
    plant: (fixture) =>
      fixture.patch(SECRET, { data: { "init.json": base64(`{\n  "keys": ["${UNSEAL_KEY}`) } }),
    found:
      /^the unseal key is neither a single key or token, nor one key share in each line, nor the complete output of initialising OpenBao once$/,
  },
  {
    check: "unseal-key-shape",
    title: "an unseal key that is base64-encoded twice (F25)",
    plant: (fixture) => fixture.patch(SECRET, { data: { "unseal-key": base64(base64(UNSEAL_KEY)) } }),
    found: /base64-encoded twice/,
  },
  {
    check: "seal-one-share",
    title: "that the Secret has one key share, while the server needs two of three",
    plant: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { n: 3, t: 2 }),
    found: /3 shares, threshold 2/,
  },
  {
    check: "unseal-key-shape",
    title: "the same key share under two keys of the Secret (F25)",
    config: { keySecret: { unsealKey: ["unseal-key", "other-key"] } },
    plant: (fixture) => fixture.patch(SECRET, { data: { "other-key": base64(UNSEAL_KEY) } }),
    found: /"unseal-key" and "other-key" contain the same key share/,
    remedy: /list only different shares/,
  },
  {
    check: "key-proven",
    title: "an unseal key that has changed since it was tested (F26)",
    plant: (fixture) => journalled(fixture, "key-proof", { store: "store", fingerprint: "of another key" }),
    found: /the key in the Secret has changed/,
  },
  {
    check: "key-secret-writers",
    title: "a key Secret that Flux applies from Git (I49)",
    plant: (fixture) =>
      fixture.patch(SECRET, { metadata: { managedFields: [{ manager: "kustomize-controller" }] } }),
    found: /written by kustomize-controller/,
  },
  {
    check: "weak-seal",
    title: "that a single key share, stored in a Secret, unseals the servers",
    fixture: raftFixture,
    plant: () => undefined,
    found: /one share/,
  },
];
