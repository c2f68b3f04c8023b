// Prints the leader's CPU time for a KV read and for an encryption, with and without `disable_cache`. It needs Linux.
import { readFileSync } from "node:fs";
import { textAt } from "../../../components/cluster/fields.ts";
import { ApiClient, atOnce, secretOf } from "./apiClient.ts";
import { Installation } from "./installation.ts";
import { encrypt } from "./transitKeys.ts";

const SAMPLE_MS = 5000;
const CLIENTS = 4;
const POLICY_SIZES = [2, 200];
const REQUESTS = {
  "KV read": (api: ApiClient): Promise<unknown> => api.read("kv/data/app"),
  encryption: (api: ApiClient): Promise<unknown> => encrypt(api, "transit", "app"),
};

/** Fields 14 and 15 of the file have the user and system time, in hundredths of a second. */
function readCpuMs({ leader }: Installation): number {
  const fields = readFileSync(`/proc/${leader.pid}/stat`, "utf8").split(" ");
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

async function setUp(disablesCache: boolean): Promise<Installation> {
  const one = new Installation();
  await one.install();
  await one.api.mount("kv", "kv-v2");
  await one.api.write("kv/data/app", secretOf());
  await one.api.mount("transit", "transit");
  await one.api.write("transit/keys/app");
  await one.migrate({ disablesCache });
  return one;
}

/** Returns a client whose token has the default policy, and one with this many rules. */
async function logIn({ api, leader }: Installation, rules: number): Promise<ApiClient> {
  const others = Array.from({ length: rules - 2 }, (_, index) => `kv/data/team-${index}/*`);
  const policy = ["kv/data/app", "transit/encrypt/app", ...others]
    .map((path) => `path "${path}" { capabilities = ["read", "update"] }`)
    .join("\n");
  await api.write("sys/policies/acl/app", { policy });
  const created = await api.write("auth/token/create", { policies: ["app"] });
  return new ApiClient(leader.address, textAt(created, "auth", "client_token")!);
}

async function measureCpuMs(
  one: Installation,
  rules: number,
  send: (api: ApiClient) => Promise<unknown>,
): Promise<number> {
  const api = await logIn(one, rules);
  const [start, end] = [readCpuMs(one), Date.now() + SAMPLE_MS];
  let count = 0;
  await atOnce(CLIENTS, async () => {
    for (; Date.now() < end; count++) await send(api);
  });
  return (readCpuMs(one) - start) / count;
}

async function printCosts(): Promise<void> {
  const [cached, uncached] = await Promise.all([setUp(false), setUp(true)]);
  console.log(`OpenBao ${textAt(await cached.api.read("sys/health"), "version")}, CPU time for one request:`);
  for (const rules of POLICY_SIZES)
    for (const [name, send] of Object.entries(REQUESTS)) {
      const [on, off] = [await measureCpuMs(cached, rules, send), await measureCpuMs(uncached, rules, send)];
      console.log(
        `${name}, ${rules} rules: ${on.toFixed(2)} ms with the cache, ${off.toFixed(2)} ms without (${(off / on).toFixed(1)} times)`,
      );
    }
  await Promise.all([cached.stop(), uncached.stop()]);
}

void printCosts();
