// Long replies are built a few at a time: queued ones take no memory, and abandoned ones are not
// built.
import { LongValue } from "@acme/protocol";
import { describe, expect, it } from "vitest";
import { shellLimits } from "../limits.js";
import { encodeInSlices } from "./long-replies.js";

const { signal } = new AbortController();
const { longRepliesAtOnce } = shellLimits;

/** Takes a few turns, since each part takes longer than all may take of one. */
function slowReply(onLast = () => {}): LongValue {
  const parts = Array.from({ length: 3 * 64 }, (_, i) => i);
  return LongValue.list(parts, (part) => {
    if (part === parts.length - 1) onLast();
    const endMs = performance.now() + shellLimits.longRepliesPerTurnMs / 50;
    while (performance.now() < endMs);
    return 1;
  });
}

describe("long replies", () => {
  it("are built a few at a time, in request order", async () => {
    const made: number[] = [];
    let done = 0;
    const replies = Array.from({ length: 8 }, (_, i) => {
      const make = () => {
        made.push(i);
        expect(made.length - done).toBeLessThanOrEqual(longRepliesAtOnce);
        return slowReply(() => {
          done += 1;
        });
      };
      return encodeInSlices(make, signal);
    });
    expect(made).toHaveLength(longRepliesAtOnce);
    await Promise.all(replies);
    expect(made).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  });

  it("are dropped on cancellation or failure, without blocking others", async () => {
    const gone = new AbortController();
    const fail = () => {
      throw new Error("no such worker");
    };
    const first = Array.from({ length: longRepliesAtOnce }, () =>
      encodeInSlices(() => slowReply(), gone.signal),
    );
    const waiting = encodeInSlices(() => expect.unreachable(), gone.signal);
    const failing = encodeInSlices(fail, signal);
    const last = Array.from({ length: 4 }, () => encodeInSlices(() => slowReply(), signal));
    gone.abort(new Error("the client is gone"));
    for (const reply of [...first, waiting]) await expect(reply).rejects.toThrow(/client is gone/);
    await expect(failing).rejects.toThrow(/no such worker/);
    for (const reply of last) expect((await reply).length).toBe(192);
  });
});
