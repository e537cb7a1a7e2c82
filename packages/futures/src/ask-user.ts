// Asks a question on the terminal, and falls back to a default answer after a timeout.
import { createInterface } from "node:readline/promises";
import { expectKind } from "@acme/protocol";
import { InterruptedError } from "./errors.js";

/** What {@link askUser} asks. */
export interface Question {
  /** The prompt. The default answer and the timeout are appended to it. */
  readonly text: string;
  /** The letters that are accepted as answers. The first is the default. */
  readonly answers: readonly string[];
  readonly waitMs: number;
}

/** Whether stdin and stderr are terminals, so that the user can be prompted. */
export const hasTerminal = (): boolean =>
  process.stdin.isTTY === true && process.stderr.isTTY === true;

/**
 * Asks on the terminal, on standard error, until one of the answers is given or time is up.
 *
 * @returns one of the answers
 * @throws InterruptedError after Ctrl-C, where the program has a handler of its own for that
 * @example
 * ```ts
 * const question = { text: "Delete them, [y]es or [n]o?", answers: ["n", "y"], waitMs: 60_000 };
 * if (hasTerminal() && (await askUser(question)) === "y") console.error("deleted");
 * ```
 */
export async function askUser(question: Question): Promise<string> {
  const example = 'askUser({ text: "Go on?", answers: ["y", "n"], waitMs: 60_000 })';
  expectKind(["the question of askUser()", question], "object", example);
  const { text, answers, waitMs } = question;
  expectKind(["the text of askUser()", text], "text", example);
  expectKind(["the answers of askUser()", answers], "texts", example);
  expectKind(["waitMs of askUser()", waitMs], "count", example);
  const fallback = answers[0] as string;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const timeout = AbortSignal.timeout(waitMs);
  const inputClosed = new AbortController();
  const interruptError = new InterruptedError("SIGINT");
  terminal.on("SIGINT", () => {
    // Abort first: closing also aborts, and only the first reason is kept.
    inputClosed.abort(interruptError);
    terminal.close();
    // readline intercepts Ctrl-C, so raise the signal that the terminal would normally send.
    process.kill(process.pid, "SIGINT");
  });
  // No answer can arrive once the input has closed.
  terminal.on("close", () => inputClosed.abort());
  const signal = AbortSignal.any([timeout, inputClosed.signal]);
  const seconds = Math.round(waitMs / 1000);
  const prompt = `${text} [${fallback}, chosen in ${seconds} s] `;
  try {
    for (;;) {
      const reply = (await terminal.question(prompt, { signal })).trim();
      const answer = reply.toLowerCase().slice(0, 1) || fallback;
      if (answers.includes(answer)) return answer;
    }
  } catch (error) {
    if (inputClosed.signal.reason === interruptError) throw interruptError;
    if (!signal.aborted) throw error;
    process.stderr.write("\n");
    return fallback;
  } finally {
    terminal.close();
  }
}
