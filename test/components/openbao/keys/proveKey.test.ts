import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { keyFingerprint, proveKey, storeDigest } from "../../../../components/openbao/keys/proveKey.ts";
import { combineShares } from "../../../../components/openbao/keys/shamir.ts";
import { encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import { propertyRuns } from "../../../support/propertyRuns.ts";

function refusal(shares: string[], entries: Parameters<typeof proveKey>[1]) {
  const proof = proveKey(shares, entries);
  assert.equal(proof.proven, false);
  return proof.proven ? assert.fail() : proof;
}

describe("proveKey, which tests an unseal key by decrypting the keyring (hazard F24),", () => {
  for (const version of [1, 2] as const) {
    it(`accepts the right key, in hex and in base64, for a keyring of version ${version}`, () => {
      const { key, entries } = sealedStore({ version, terms: 3 });
      assert.deepEqual(proveKey([key], entries), { proven: true, terms: 3 });
      assert.deepEqual(proveKey([Buffer.from(key, "hex").toString("base64")], entries), {
        proven: true,
        terms: 3,
      });
    });
  }

  it("accepts the right key for a store from before Vault 1.3, whose unseal key is the root key", () => {
    const { key, entries } = sealedStore({ legacy: true });
    assert.equal(proveKey([key], entries).proven, true);
  });

  it("refuses the key of another store, and says that it does not decrypt the root key", () => {
    const { entries } = sealedStore();
    const proof = refusal([sealedStore().key], entries);
    assert.equal(proof.reason, "wrong-key");
    assert.match(proof.why, /the root key/);
  });

  it("refuses a store whose keyring was encrypted with another store's root key", () => {
    const one = sealedStore();
    const proof = refusal([one.key], { ...one.entries, keyring: sealedStore().entries.keyring });
    assert.equal(proof.reason, "wrong-key");
    assert.match(proof.why, /the keyring/);
  });

  it("refuses a key in which any single bit is flipped", async () => {
    const { key, entries } = sealedStore();
    await fc.assert(
      fc.property(fc.nat(255), (bit) => {
        const other = Buffer.from(key, "hex");
        other[bit >> 3]! ^= 1 << (bit & 7);
        return refusal([other.toString("hex")], entries).reason === "wrong-key";
      }),
      propertyRuns(100),
    );
  });

  it("does not succeed if the stored root key or the keyring is damaged or cut off at any byte that an unseal reads (hazard I18)", async () => {
    const { key, entries } = sealedStore();
    const { storedKeys, keyring } = entries as { storedKeys: Buffer; keyring: Buffer };
    const bytes = storedKeys.length + keyring.length;
    await fc.assert(
      fc.property(fc.nat(bytes - 1), fc.integer({ min: 1, max: 255 }), fc.boolean(), (at, change, cut) => {
        const damage = (entry: Buffer, place: number): Buffer => {
          if (place < 0 || place >= entry.length) return entry;
          if (cut) return entry.subarray(0, place);
          const other = Buffer.from(entry);
          other[place]! ^= change;
          return other;
        };
        const damaged = {
          storedKeys: damage(storedKeys, at),
          keyring: damage(keyring, at - storedKeys.length),
        };
        // An unseal ignores these bytes: the message's last field, and the term, which the AAD does not
        // cover.
        const unread = at >= storedKeys.length - 2 && at < storedKeys.length + 4;
        return unread || !proveKey([key], damaged).proven;
      }),
      propertyRuns(500),
    );
  });

  it("reports an entry in an unknown format as such, and not as a wrong key", () => {
    const { key, entries } = sealedStore();
    const keyring = Buffer.from(entries.keyring);
    keyring[4] = 3;
    assert.equal(refusal([key], { ...entries, keyring }).reason, "unknown-format");
    const storedKeys = Buffer.from("{}");
    assert.equal(refusal([key], { ...entries, storedKeys }).reason, "unknown-format");
  });

  it("never throws and never includes the key in its result, whatever the input is", async () => {
    const { entries } = sealedStore();
    await fc.assert(
      fc.property(
        fc.array(fc.string({ maxLength: 80 }), { minLength: 1, maxLength: 4 }),
        fc.uint8Array({ maxLength: 60 }),
        (shares, bytes) => {
          const proof = proveKey(shares, { storedKeys: Buffer.from(bytes), keyring: entries.keyring });
          const text = JSON.stringify(proof);
          return shares.every(
            (share) => share.length < 8 || encodingsOf(share).every((form) => !text.includes(form)),
          );
        },
      ),
      propertyRuns(2000),
    );
  });
});

describe("Shamir key shares", () => {
  it("are combined by evaluating the polynomial through them at 0", () => {
    const constant = [1, 7, 200].map((x) => Buffer.from([0x74, 0x65, x]));
    assert.deepEqual(combineShares(constant), Buffer.from([0x74, 0x65]));
    // f(x) = 0x2a + x, where addition is XOR.
    const straight = [1, 7, 200].map((x) => Buffer.from([0x2a ^ x, x]));
    assert.deepEqual(combineShares(straight), Buffer.from([0x2a]));
  });

  it("are refused when one is given twice, when lengths differ, and when there is only one", () => {
    const share = randomBytes(33);
    assert.throws(() => combineShares([share, share]), /twice/);
    assert.throws(() => combineShares([share, randomBytes(32)]), /length/);
    assert.throws(() => combineShares([share]), /at least 2/);
  });

  it("are reported as a wrong key if they do not belong to the store", () => {
    const { entries } = sealedStore();
    const shares = [1, 2].map((x) => Buffer.concat([randomBytes(32), Buffer.from([x])]).toString("hex"));
    assert.equal(refusal(shares, entries).reason, "wrong-key");
  });
});

describe("the fingerprint of a key", () => {
  const { key, entries } = sealedStore();
  const store = storeDigest(entries);

  it("is the same for the hex and base64 forms of a key, and differs for another key or store", () => {
    const base64 = Buffer.from(key, "hex").toString("base64");
    assert.equal(keyFingerprint(key, store), keyFingerprint(base64, store));
    assert.notEqual(keyFingerprint(key, store), keyFingerprint(sealedStore().key, store));
    assert.notEqual(keyFingerprint(key, store), keyFingerprint(key, "other"));
  });

  it("is not computed for a placeholder or a short text, which could be guessed from it", () => {
    assert.equal(keyFingerprint("REPLACE_AFTER_INIT", store), undefined);
    assert.equal(keyFingerprint("abcd", store), undefined);
  });
});
