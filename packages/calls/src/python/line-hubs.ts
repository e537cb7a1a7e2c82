// Finds the way from a slot to the program at which the lines of a map end (see `line-frames.ts`): directly if they
// share a thread, and otherwise over a connection to the scheduler, which relays it.
import { type LineFrame, LineFrameReader, lineKinds, readRelayed, toRelayed } from "@acme/protocol";
import { type LineHub, type LineSender, pythonLimits } from "@acme/python";
import { runningTask, type SchedulerChannel } from "@acme/runtime/task";
import { orElse } from "@acme/runtime/values";

/** Registered, since workers load their own copy of this module. */
const hubsKey = Symbol.for("acme.lineHubs");
const globals = globalThis as { [hubsKey]?: Map<string, LineHub> };

/** Lets the slots that share this thread reach a hub, until the returned function is called. */
export function provideLineHub(id: string, hub: LineHub): () => void {
  globals[hubsKey] ??= new Map();
  globals[hubsKey].set(id, hub);
  return () => globals[hubsKey]?.delete(id);
}

/** Must be called in a task. A hub that cannot be reached ends each line at once. */
export async function reachHub(id: string): Promise<LineHub> {
  const own = globals[hubsKey]?.get(id);
  if (own !== undefined) return own;
  const { connectToScheduler, workerAddress: worker } = runningTask() ?? {};
  const channel = await connectToScheduler?.().catch(() => undefined);
  return {
    connect(line, receive) {
      const end = { kind: lineKinds.end, line, data: new Uint8Array(0) };
      void Promise.resolve(channel?.closed).then(() => receive(end));
      if (channel === undefined) return () => undefined;
      orElse(() => channel.send({ op: "open_line", hub: id, line, worker }), undefined);
      const reader = new LineFrameReader();
      channel.onMessages((messages) => {
        for (const [, bytes] of readRelayed(messages))
          for (const frame of bytes ? reader.push(bytes) : []) receive(frame);
      });
      return senderOn(channel);
    },
  };
}

const senderOn =
  (channel: SchedulerChannel): LineSender =>
  (frames: readonly LineFrame[]) => {
    for (const message of toRelayed(frames)) orElse(() => channel.send(message), undefined);
    if (frames.at(-1)?.kind === lineKinds.end) return channel.close().then(() => {});
    return channel.writableLength < pythonLimits.lineQueueBytes ? undefined : channel.drained();
  };
