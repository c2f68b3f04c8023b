import {
  base64,
  journalled,
  raftFixture,
  SECRET,
  UNSEAL_KEY,
} from "../../../../support/fixtures/gateFixture";
import type { PlantedHazard } from "./plantedHazard";

export const keyHazards: readonly PlantedHazard[] = [
  {
    check: "key-secret-present",
    title: "no key Secret (F25)",
    plant: ({ kube }) => kube.drop(SECRET),
    found: /no such Secret/,
  },
  {
    check: "unseal-key-shape",
    title: "a placeholder for a key (F25)",
    plant: (fixture) => fixture.patch(SECRET, { data: { "unseal-key": base64("REPLACE_AFTER_INIT") } }),
    found: /placeholder/,
  },
  {
    check: "unseal-key-shape",
    title: "the JSON of an init, cut short, for key and token (F25)",
    config: { keySecret: { unsealKey: "init.json", rootToken: "init.json" } },
    plant: (fixture) =>
      fixture.patch(SECRET, { data: { "init.json": base64(`{\n  "keys": ["${UNSEAL_KEY}`) } }),
    found:
      /^the unseal key is neither a single key or token, nor the complete output of initialising OpenBao once$/,
  },
  {
    check: "unseal-key-shape",
    title: "a key in base64 twice (F25)",
    plant: (fixture) => fixture.patch(SECRET, { data: { "unseal-key": base64(base64(UNSEAL_KEY)) } }),
    found: /base64-encoded twice/,
  },
  {
    check: "seal-one-share",
    title: "three shares, two needed, and one in the Secret",
    plant: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { n: 3, t: 2 }),
    found: /3 shares, threshold 2/,
  },
  {
    check: "unseal-key-shape",
    title: "a key share that is there twice (F25)",
    config: { keySecret: { unsealKey: ["unseal-key", "other-key"] } },
    plant: (fixture) => fixture.patch(SECRET, { data: { "other-key": base64(UNSEAL_KEY) } }),
    found: /"unseal-key" and "other-key" contain the same key share/,
    remedy: /list only different shares/,
  },
  {
    check: "key-proven",
    title: "a key that was changed after its proof (F26)",
    plant: (fixture) => journalled(fixture, "key-proof", { store: "store", fingerprint: "of another key" }),
    found: /the key in the Secret has changed/,
  },
  {
    check: "key-secret-writers",
    title: "a key Secret that Git writes (I49)",
    plant: (fixture) =>
      fixture.patch(SECRET, { metadata: { managedFields: [{ manager: "kustomize-controller" }] } }),
    found: /written by kustomize-controller/,
  },
  {
    check: "weak-seal",
    title: "one share in a Secret",
    fixture: raftFixture,
    plant: () => undefined,
    found: /one share/,
  },
];
