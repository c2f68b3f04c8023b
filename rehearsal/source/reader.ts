import type { BaoSession } from "./baoSession";
import { canaryText } from "./content";
import { randomStream } from "./randomStream";

/** A user who may read one secret: that they can proves mount, auth method, policy and secret at once. */
export interface Reader {
  readonly namespace: string;
  /** Where the userpass auth method is mounted. */
  readonly auth: string;
  readonly password: string;
  /** Path of the secret, as it is read. */
  readonly secret: string;
  readonly value: string;
}

const NAME = "reader";

/** Makes the auth method, the policy, the user and the secret; the KV v2 mount has to be there. */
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

/** Whether the user still logs in and reads the secret as it was. */
export async function canRead(root: BaoSession, reader: Reader): Promise<boolean> {
  const inside = root.inNamespace(reader.namespace);
  const path = `auth/${reader.auth}/login/${NAME}`;
  return await withLogin(inside, path, { password: reader.password }, async (session) => {
    const { data } = await session.call("GET", reader.secret);
    return (data as { value?: unknown } | undefined)?.value === reader.value;
  });
}

/** Logs in for `use`; false when the answer has no token. The check leaves none behind: their number is compared, too. */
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
