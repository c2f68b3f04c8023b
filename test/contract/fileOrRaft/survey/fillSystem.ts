// Writes the policies, quotas and other settings below sys/.
import { createHash } from "node:crypto";
import { isBaoSince } from "../../../support/realServer/baoBinary.ts";
import { writeAll, type Filling } from "./filling.ts";

/** The catalog accepts this program, although it is no plugin. It is never mounted. */
export const PLUGIN = { command: "plugin", text: "#!/bin/sh\nexit 1\n" };

const ACL_POLICY = 'path "kv/*" { capabilities = ["read"] }';
const PASSWORD_POLICY = 'length = 20\nrule "charset" { charset = "abcdef" }';
const WORKFLOW = 'flow "a" {\n request "b" {\n operation = "read"\n path = "sys/health"\n }\n}';

/** Writes the settings that every namespace has. */
export async function fillSystem(filling: Filling): Promise<void> {
  const { api, round, name } = filling;
  if (isBaoSince("2.7")) await fillExternalKeys(filling);
  for (const path of [name, `folder/${name}`])
    await writeAll(api, {
      [`sys/policies/acl/${path}`]: { policy: ACL_POLICY, ttl: "1000h" },
      [`sys/policies/password/${path}`]: { policy: PASSWORD_POLICY },
    });
  // OpenBao 2.6.2 can no longer list its workflows once one is in a folder, so only the second round uses a folder.
  const workflow = round === 1 ? name : `folder/${name}`;
  if (isBaoSince("2.6")) await api.write(`sys/workflows/manage/${workflow}`, { workflow: WORKFLOW });
}

/** Without the verification, OpenBao does not ask the key service. */
async function fillExternalKeys({ api, name, host }: Filling): Promise<void> {
  const config = `sys/external-keys/configs/${name}`;
  await writeAll(api, {
    [config]: { plugin: "transit", address: `http://${host}`, token: name, verify: false },
    [`${config}/keys/${name}`]: { name, version: 1, verify: false },
    [`${config}/keys/${name}/grants/transit`]: {},
  });
}

/** Writes the settings that only the root namespace has. */
export async function fillRootSystem({ api, round, name, host }: Filling, child: string): Promise<void> {
  const sha256 = createHash("sha256").update(PLUGIN.text).digest("hex");
  const rate = 100_000 * round;
  await writeAll(api, {
    [`sys/namespaces/${child}`]: { custom_metadata: { owner: name } },
    [`sys/config/auditing/request-headers/x-${name}`]: { hmac: true },
    "sys/config/cors": { allowed_origins: `http://${host}`, allowed_headers: `x-${name}` },
    [`sys/config/ui/headers/x-${name}`]: { values: name },
    [`sys/plugins/catalog/secret/${name}`]: { command: PLUGIN.command, sha256, args: [name] },
    [`sys/plugins/catalog/auth/${name}`]: { command: PLUGIN.command, sha256, version: "v1.2.3" },
    "sys/quotas/config": {
      enable_rate_limit_response_headers: true,
      rate_limit_exempt_paths: [`kv/${name}`],
    },
    "sys/quotas/rate-limit/global": { rate, block_interval: "1s" },
    "sys/quotas/rate-limit/child": { rate, path: `${child}/` },
    [`sys/quotas/rate-limit/${name}`]: { rate, path: "auth/approle/", role: name },
    "sys/rotate/config": { max_operations: 2_000_000 * round, interval: "1000h" },
    "sys/rotate": {},
  });
}
