import type { BaoSession } from "./baoSession.ts";
import { canaryText } from "./content.ts";
import { randomStream } from "./randomStream.ts";

/**
 * A test user who may read one secret. A successful login and read shows that the mount, the auth method, the
 * policy and the secret are all intact.
 */
export interface Reader {
  readonly namespace: string;
  /** Where the userpass auth method is mounted. */
  readonly auth: string;
  readonly password: string;
  /** The API path from which the secret is read. */
  readonly secret: string;
  readonly value: string;
}

const NAME = "reader";

/** Creates a test user with its auth method, policy and secret. The KV v2 mount must already exist. */
export async function loadReader(
  root: BaoSession,
  seed: string,
  place: { readonly namespace: string; readonly mount: string; readonly auth: string },
): Promise<Reader> {
  const { namespace, mount, auth } = place;
  const random = randomStream("openbao-rehearsal", seed, "reader", namespace, mount);
  const secret = `${mount}/data/${NAME}`;
  const reader = {
    namespace,
    auth,
    secret,
    password: canaryText(random, "password", 40),
    value: canaryText(random, "inside", 40),
  };
  const inside = root.inNamespace(namespace);
  const policy = auth === "userpass" ? NAME : `${NAME}-${auth}`;
  await inside.call("PUT", `sys/policies/acl/${policy}`, {
    policy: `path "${mount}/data/*" { capabilities = ["read"] }\n`,
  });
  await inside.call("POST", `sys/auth/${auth}`, { type: "userpass" });
  const user = { password: reader.password, token_policies: [policy] };
  await inside.call("POST", `auth/${auth}/users/${NAME}`, user);
  await inside.call("POST", secret, { data: { value: reader.value } });
  return reader;
}

/** Returns true if the user can still log in and the secret still has its original value. */
export async function canRead(root: BaoSession, reader: Reader): Promise<boolean> {
  const inside = root.inNamespace(reader.namespace);
  const path = `auth/${reader.auth}/login/${NAME}`;
  return await withLogin(inside, path, { password: reader.password }, async (session) => {
    const { data } = await session.call("GET", reader.secret);
    return (data as { value?: unknown } | undefined)?.value === reader.value;
  });
}

/**
 * Logs in and calls `use` with the new token. Returns false if the login returns no token. The token is
 * revoked afterwards, because the number of tokens is also compared across the migration.
 */
export async function withLogin(
  session: BaoSession,
  path: string,
  body: object,
  use: (own: BaoSession) => Promise<boolean>,
): Promise<boolean> {
  const answer = await session.reply("POST", path, body);
  const token = (answer.body as { auth?: { client_token?: string } } | undefined)?.auth?.client_token;
  if (token === undefined) return false;
  try {
    return await use(session.withToken(token));
  } finally {
    await session.call("POST", "auth/token/revoke", { token });
  }
}
