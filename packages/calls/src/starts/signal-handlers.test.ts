// Which processes of a program get the warning.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";
import { handlersBelow } from "./signal-handlers.js";

const handler = `bash -c 'trap : USR1; echo $$; sleep 30; :'`;

test.for([
  ["none without a handler", "echo none; sleep 30; :"],
  ["not Node, which would open its debugger", `node -e 'console.log("none"); for (;;);'; :`],
  ["a handler below a wrapper", `${handler}; :`],
  ["a handler below a wrapper that cleans up", `trap : EXIT; ${handler}; :`],
  ["only the topmost handler", `trap : USR1; bash -c "trap : USR1; echo $$; sleep 30; :"; :`],
])("%s", async ([, script = ""], { onTestFinished }) => {
  if (process.platform !== "linux") return;
  const child = spawn("bash", ["-c", script], { detached: true });
  const pid = child.pid as number;
  onTestFinished(() => void process.kill(-pid, "SIGKILL"));
  const [line] = await once(child.stdout, "data");
  expect(handlersBelow(pid).join() || "none").toBe(`${line}`.trim());
});
