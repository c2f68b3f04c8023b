import type { Dialogue } from "../../../components/cli/terminal.ts";

/**
 * A user who gives these answers in turn, and then closes the input. `screen` collects messages and
 * questions.
 */
export function answering(...answers: string[]): Dialogue & { readonly screen: string[] } {
  const screen: string[] = [];
  return {
    screen,
    show: (text) => void screen.push(text),
    ask: (question) => (screen.push(question), Promise.resolve(answers.shift())),
  };
}
