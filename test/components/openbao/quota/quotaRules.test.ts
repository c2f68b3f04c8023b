import assert from "node:assert/strict";
import { quotaFor, readQuotaRules } from "../../../../components/openbao/quota/quotaRules";

describe("the path of the rate limit quota that applies to a request", () => {
  const paths = ["", "kv/", "kv/data/*", "kv/data/a*", "kv/data/a", "own/", "own/kv/", "shared/"];
  const quotas = paths.map((path) => ({
    name: path,
    path,
    rate: 1,
    intervalSeconds: 1,
    blockSeconds: 0,
    inheritable: ["", "shared/"].includes(path),
  }));
  const exemptPaths = ["free/*", "!free/not"];

  for (const [namespace, path, expected] of [
    ["", "kv2/a", ""],
    ["", "kv/metadata/", "kv/"],
    ["", "kv/data/b", "kv/data/*"],
    ["", "kv/data/ab", "kv/data/a*"],
    ["", "kv/data/a", "kv/data/a"],
    ["own/", "sys/mounts", "own/"],
    ["own/", "kv/a", "own/kv/"],
    ["own/child/", "kv/a", ""],
    ["shared/child/", "kv/a", "shared/"],
    ["", "free/a", undefined],
    ["", "free/not/a", ""],
  ] as const)
    it(`is ${JSON.stringify(expected)} for a request to ${namespace}${path}`, () => {
      assert.equal(quotaFor({ quotas, exemptPaths }, { namespace, path })?.path, expected);
    });

  it("is never that of a quota for a login role", async () => {
    const data = { keys: ["login"], path: "auth/approle/", role: "web", rate: 1 };
    assert.deepEqual((await readQuotaRules(() => Promise.resolve(data))).quotas, []);
  });
});
