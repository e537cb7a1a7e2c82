// A helper thread of an executor process. It relays inspector messages between descriptor 4 and the main
// thread, which may be too busy with a task to handle messages itself.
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
