// Keys and tokens are passed around as Concealed values. A file that only hands such a value on cannot read
// its text, and prints a placeholder if it logs the value by mistake. docs/threat-model.md lists every file
// that imports `conceal` or `reveal`, and test/project/keyFiles.test.ts keeps that list true.
import { inspect } from "node:util";

const PLACEHOLDER = "[concealed]";

let contentOf: <T>(concealed: Concealed<T>) => T;

/** A key, a token, or an object that contains one. Only `reveal` returns the content. */
class Concealed<T = string> {
  readonly #content: T;

  static {
    contentOf = (concealed) => concealed.#content;
  }

  constructor(content: T) {
    this.#content = content;
  }

  /** Returns true if both contain the same text. `===` would only compare the two wrappers. */
  equals(other: Concealed<T> | undefined): boolean {
    return other !== undefined && this.#content === other.#content;
  }

  toString(): string {
    return PLACEHOLDER;
  }

  toJSON(): string {
    return PLACEHOLDER;
  }

  [inspect.custom](): string {
    return PLACEHOLDER;
  }
}

export type { Concealed };

/**
 * A key or token as the argument of a function. The program always passes a concealed one. The rehearsal and
 * the tests may pass the text of their own throw-away keys.
 */
export type Credential = Concealed | string;

export function conceal<T>(content: T): Concealed<T> {
  return new Concealed(content);
}

/** Returns the content of a concealed value. Any other value is returned as it is. */
export function reveal<T>(value: Concealed<T> | T): T {
  return value instanceof Concealed ? contentOf(value) : value;
}
