// Ctrl-C at a prompt must interrupt, whereas the end of the input selects the default answer.
import { PassThrough } from "node:stream";
import { afterEach, expect, it, vi } from "vitest";
import { askUser } from "./ask-user.js";
import { InterruptedError } from "./errors.js";

afterEach(() => vi.restoreAllMocks());

function askAndType(keys: string): Promise<string> {
  const input = new PassThrough();
  const output = Object.assign(new PassThrough(), { isTTY: true });
  vi.spyOn(process, "stdin", "get").mockReturnValue(input as never);
  vi.spyOn(process, "stderr", "get").mockReturnValue(output as never);
  vi.spyOn(process, "kill").mockReturnValue(true);
  const answer = askUser({ text: "Continue?", answers: ["y", "n"], waitMs: 60_000 });
  input.end(keys);
  return answer;
}

it("raises SIGINT and throws on Ctrl-C", async () => {
  await expect(askAndType("\x03")).rejects.toThrow(InterruptedError);
  expect(process.kill).toHaveBeenCalledWith(process.pid, "SIGINT");
});

it("returns the default answer when the input ends", async () => {
  expect(await askAndType("")).toBe("y");
});
