import assert from "node:assert/strict";
import { quotaFor, readQuotaRules } from "../../../../components/openbao/quota/quotaRules.ts";

describe("the rate limit quota that applies to a request", () => {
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

  for (const [namespace, path, expected, title] of [
    ["", "kv2/a", "", "the global quota if no other quota matches"],
    ["", "kv/metadata/", "kv/", "the mount's quota if no quota for a longer path matches"],
    ["", "kv/data/b", "kv/data/*", "a matching wildcard quota rather than the mount's quota"],
    ["", "kv/data/ab", "kv/data/a*", "the longest of the matching wildcard quotas"],
    ["", "kv/data/a", "kv/data/a", "the quota for the exact path rather than a wildcard quota"],
    ["own/", "sys/mounts", "own/", "the namespace's quota if the mount has none"],
    ["own/", "kv/a", "own/kv/", "the mount's quota rather than its namespace's quota"],
    ["own/child/", "kv/a", "", "the global quota if the parent namespace's quota is not inheritable"],
    ["shared/child/", "kv/a", "shared/", "the parent namespace's quota if that is inheritable"],
    ["", "free/a", undefined, "none if the path is exempt from rate limits"],
    ["", "free/not/a", "", "the global quota if a negated pattern excludes the path from the exempt paths"],
  ] as const)
    it(`is ${title} (request to ${namespace}${path})`, () => {
      assert.equal(quotaFor({ quotas, exemptPaths }, { namespace, path })?.path, expected);
    });

  it("is never a quota for a login role", async () => {
    const data = { keys: ["login"], path: "auth/approle/", role: "web", rate: 1 };
    assert.deepEqual((await readQuotaRules(() => Promise.resolve(data))).quotas, []);
  });
});
