import { at, textAt, textsAt } from "./fields";

/** The headers for `as`, `as-uid`, `as-groups` and `as-user-extra` of a kubeconfig's user. */
export function impersonationHeaders(user: unknown): Record<string, string[]> {
  const extras = Object.keys(at(user, "as-user-extra") ?? {});
  const headers: [name: string, values: readonly string[]][] = [
    ["Impersonate-User", [textAt(user, "as") || []].flat()],
    ["Impersonate-Uid", [textAt(user, "as-uid") || []].flat()],
    ["Impersonate-Group", textsAt(user, "as-groups")],
    ...extras.map((key): [string, readonly string[]] => [
      `Impersonate-Extra-${escaped(key)}`,
      textsAt(user, "as-user-extra", key),
    ]),
  ];
  return Object.fromEntries(
    headers.filter(([, values]) => values.length > 0).map(([name, values]) => [name, values.map(asBytes)]),
  );
}

/** A header's name cannot hold "/" or brackets; the API server decodes it again. */
function escaped(key: string): string {
  return encodeURIComponent(key).replaceAll("(", "%28").replaceAll(")", "%29");
}

/** Node sends each character of a header as one byte, and the API server reads UTF-8. */
function asBytes(value: string): string {
  return Buffer.from(value).toString("latin1");
}
