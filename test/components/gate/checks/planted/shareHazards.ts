import { PGP } from "../../../../support/fixtures/pgp.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const shares = { pgpKeys: [PGP.alice, PGP.bob], needed: 2, file: "key-shares.txt" };

export const shareHazards: readonly PlantedHazard[] = [
  {
    check: "key-file",
    title: "a key file that does not exist",
    config: { keyFile: "no-such-key-file.txt" },
    plant: () => undefined,
    found: /no-such-key-file.txt" does not exist/,
  },
  {
    check: "share-pgp-keys",
    title: "a PGP key that has expired",
    config: { harden: { shares: { ...shares, pgpKeys: [PGP.alice, PGP.expired] } } },
    plant: () => undefined,
    found: /\[1\] is the key of Old <old@example.com>, which expired on 2020-01-02/,
  },
  {
    check: "share-opener",
    title: "a request for new key shares although key holders already unseal the servers",
    config: { unseal: "people", harden: { shares } },
    plant: () => undefined,
    found: /key holders already unseal the servers/,
  },
  {
    check: "share-opener",
    title: "a request for key shares although the servers use auto-unseal",
    config: { harden: { shares } },
    plant: ({ servers }) =>
      Object.assign(servers["openbao-0"]!.seal, { type: "transit", recovery_seal: true }),
    found: /the servers use auto-unseal/,
  },
];
