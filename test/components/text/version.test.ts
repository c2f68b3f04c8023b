import assert from "node:assert/strict";
import {
  compareVersions,
  isAtLeast,
  isKnownToBeOlder,
  versionNumbers,
} from "../../../components/text/version.ts";

describe("a version", () => {
  it('is parsed into its leading numbers, and text such as "latest" has none', () =>
    assert.deepEqual(["v2.5.1-rc1", "3.19.0+g3d8990f", "2", "latest", ""].map(versionNumbers), [
      [2, 5, 1],
      [3, 19, 0],
      [2],
      [],
      [],
    ]));

  it("is ordered by its numbers, and not as text", () => {
    assert.ok(compareVersions("1.10.0", "1.9.0") > 0);
    assert.equal(compareVersions("1.2", "1.2.0"), 0);
  });

  it("satisfies a minimum from that minimum's first pre-release on, and never if it cannot be parsed", () =>
    assert.deepEqual(
      ["2.6.9", "v2.7.0-beta1", "2.10.0", "3", "latest"].map((one) => isAtLeast(one, "2.7")),
      [false, true, true, true, false],
    ));

  it("counts as older only if a number that both versions have is lower", () => {
    assert.deepEqual(
      ["2.6.1", "2.5", "2.6", "2", "2.6.2", "latest", undefined].map((one) => isKnownToBeOlder(one, "2.6.2")),
      [true, true, false, false, false, false, false],
    );
    assert.equal(isKnownToBeOlder("2.6.2", undefined), false);
  });
});
