import { at, textAt, textsAt } from "./fields.ts";

/**
 * Returns the Kubernetes impersonation headers for the `as`, `as-uid`, `as-groups` and `as-user-extra` fields
 * of a kubeconfig user.
 */
export function impersonationHeaders(user: unknown): Record<string, string[]> {
  const extras = Object.keys(at(user, "as-user-extra") ?? {});
  const headers: [name: string, values: readonly string[]][] = [
    ["Impersonate-User", [textAt(user, "as") || []].flat()],
    ["Impersonate-Uid", [textAt(user, "as-uid") || []].flat()],
    ["Impersonate-Group", textsAt(user, "as-groups")],
    ...extras.map((key): [string, readonly string[]] => [
      `Impersonate-Extra-${escapeHeaderKey(key)}`,
      textsAt(user, "as-user-extra", key),
    ]),
  ];
  return Object.fromEntries(
    headers.filter(([, values]) => values.length > 0).map(([name, values]) => [name, values.map(asBytes)]),
  );
}

/**
 * Percent-encodes a key, because a header name cannot contain "/" or parentheses. The API server decodes the
 * key again.
 */
function escapeHeaderKey(key: string): string {
  return encodeURIComponent(key).replaceAll("(", "%28").replaceAll(")", "%29");
}

/**
 * Encodes a header value as UTF-8, which the API server expects. Node would send each character as a single
 * byte.
 */
function asBytes(value: string): string {
  return Buffer.from(value).toString("latin1");
}
