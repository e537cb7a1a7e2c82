// A real process whose name looks like the fields that follow it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it } from "vitest";
import { processStat } from "./processes.js";

it("reads a process with an awkward name, and nothing once it has ended", async () => {
  const program = 'process.title = "a) Z (b"; console.log(); setInterval(() => {}, 1000)';
  const child = spawn(process.execPath, ["-e", program], { detached: true });
  const pid = child.pid as number;
  await once(child.stdout, "data");
  const stat = processStat(pid);
  child.kill();
  await once(child, "exit");
  const expected = { name: "a) Z (b", group: pid, hasTerminal: false };
  expect(stat).toEqual(
    process.platform === "linux" ? expect.objectContaining(expected) : undefined,
  );
  expect(processStat(pid)).toBeUndefined();
});
