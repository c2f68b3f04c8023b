// Fills the identity store: entities and groups, identity tokens, the OIDC provider, and MFA.
import { textAt } from "../../../../components/cluster/fields.ts";
import { writeAll, type Filling } from "./filling.ts";

export const ISSUER = "https://issuer.test";

/** The auth methods must have been enabled. */
export async function fillIdentity(filling: Filling): Promise<void> {
  const { api, name } = filling;
  const create = async (path: string, body: object) => textAt(await api.write(path, body), "data", "id")!;
  const accessor = textAt(await api.read("sys/auth/jwt"), "data", "accessor");
  const about = { name, policies: "reader", metadata: { owner: name } };
  const entity = await create("identity/entity", about);
  const external = await create("identity/group", { name: `${name}-external`, type: "external" });
  const members = { member_entity_ids: entity, member_group_ids: external };
  const group = await create("identity/group", { ...about, ...members });
  await create("identity/entity-alias", { name, mount_accessor: accessor, canonical_id: entity });
  await create("identity/group-alias", { name, mount_accessor: accessor, canonical_id: external });
  await fillOidc(filling, entity, group);
  await fillMfa(filling, entity);
}

async function fillOidc({ api, round, name, host }: Filling, entity: string, group: string): Promise<void> {
  // An issuer that is written on Raft has a storage key that file storage cannot hold.
  if (round === 1) await api.write("identity/oidc/config", { issuer: ISSUER });
  const template = '{"owner": {{identity.entity.metadata.owner}}}';
  await writeAll(api, {
    [`identity/oidc/key/${name}`]: { algorithm: "ES256", allowed_client_ids: "*", rotation_period: "100h" },
    [`identity/oidc/key/${name}/rotate`]: {},
    [`identity/oidc/role/${name}`]: { key: name, template, ttl: "1h" },
    [`identity/oidc/scope/${name}`]: { template, description: name },
    [`identity/oidc/assignment/${name}`]: { entity_ids: entity, group_ids: group },
    [`identity/oidc/client/${name}`]: { key: name, assignments: name, redirect_uris: `http://${host}` },
    [`identity/oidc/provider/${name}`]: {
      issuer: "https://provider.test",
      allowed_client_ids: "*",
      scopes_supported: name,
    },
  });
}

async function fillMfa({ api, name, host }: Filling, entity: string): Promise<void> {
  const pingId = ["use_base64_key=a2V5", "token=t", "org_alias=o", `idp_url=http://${host}`].join("\n");
  const methods = {
    totp: { issuer: name, digits: 8, qr_size: 0 },
    duo: { api_hostname: host, integration_key: name, secret_key: name },
    okta: { org_name: name, base_url: "localhost", api_token: name },
    pingid: { settings_file_base64: Buffer.from(pingId).toString("base64") },
  };
  const ids: unknown[] = [];
  for (const [type, settings] of Object.entries(methods))
    ids.push(textAt(await api.write(`identity/mfa/method/${type}`, settings), "data", "method_id"));
  await writeAll(api, {
    "identity/mfa/method/totp/admin-generate": { method_id: ids[0], entity_id: entity },
    // Nobody logs in with a certificate, so no MFA service is ever asked.
    [`identity/mfa/login-enforcement/${name}`]: { mfa_method_ids: ids, auth_method_types: "cert" },
  });
}
