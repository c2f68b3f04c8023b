/** Matches text against a Kyverno wildcard pattern, in which `*` is any text and `?` is one character. */
export function matchesWildcard(pattern: string, word: string): boolean {
  const parts = [...pattern].map((one) => (one === "*" ? ".*" : one === "?" ? "." : RegExp.escape(one)));
  return new RegExp(`^${parts.join("")}$`).test(word);
}
