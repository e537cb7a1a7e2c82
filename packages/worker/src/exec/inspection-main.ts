// A helper thread of an executor process, which lets the worker profile running tasks. The worker sends V8
// inspector commands through the pipe on descriptor 4 (see profile/inspection.ts). This thread relays them to
// the main thread, which may be too busy with a task to read the pipe itself.
import type { Session } from "node:inspector";
import { Socket } from "node:net";
import { onLines } from "./profile/inspection.js";

const pipe = new Socket({ fd: 4, readable: true, writable: true });
let session: Promise<Session> | undefined;

onLines(pipe, async (line) => {
  const { id, method, params } = JSON.parse(line);
  session ??= connect();
  (await session).post(method, params, (error, result) => {
    pipe.write(`${JSON.stringify(error === null ? { id, result } : { id, error })}\n`);
  });
});

async function connect(): Promise<Session> {
  const { Session } = await import("node:inspector");
  const newSession = new Session();
  newSession.connectToMainThread();
  return newSession;
}
