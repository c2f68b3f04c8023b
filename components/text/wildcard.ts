/** Matches text against a pattern of Kyverno or Argo CD, in which `*` is any text and `?` is one character. */
export function matchesWildcard(pattern: string, word: string): boolean {
  const characters = [...pattern.replace(/\*+/g, "*")];
  const parts = characters.map((one) => (one === "*" ? ".*" : one === "?" ? "." : RegExp.escape(one)));
  return new RegExp(`^${parts.join("")}$`).test(word);
}
