// The queue is asked in the second way once the first one is refused, and stays with it.
import { describe, expect, it } from "vitest";
import type { BatchDriver, JobRef } from "../drivers/driver.js";
import { slurm } from "../drivers/slurm/slurm.js";
import { parseSqueueText } from "../drivers/slurm/squeue.js";
import { Commands } from "./commands.js";
import { QueuePoll } from "./queue-poll.js";

const node = (program: string) => ({ argv: [process.execPath, "-e", program] });
const text = node('console.log("7_1|RUNNING|1700000000|1700003600|node2|acme:x|None")');

const driver = (first: string): BatchDriver => ({
  ...slurm,
  narrower: undefined,
  poll: () => node(first),
  fallback: { poll: () => text, parsePoll: parseSqueueText },
});

describe("polling the queue", () => {
  it.each([
    ["an old release", 'console.error("squeue: unrecognized option --json"); process.exit(1)'],
    ["no plugin for it", 'console.log("[]")'],
  ])("falls back for %s, and needs only one query after that", async (_, first) => {
    const commands = new Commands();
    const poll = new QueuePoll(driver(first), commands);
    for (let i = 0; i < 2; i++) {
      const [status] = await poll.query([{ jobId: "7", index: 1 }]);
      expect(status).toMatchObject({
        ref: { jobId: "7", index: 1 },
        state: "running",
        nodes: "node2",
        startMs: 1_700_000_000_000,
        comment: "acme:x",
      });
    }
    expect(commands.started).toBe(3);
  });

  it("checks once whether a pending job can run, and applies that to all", async () => {
    const waiting = [1, 2].map((i) => `7_${i}|PENDING|N/A|N/A||acme:x|Priority`).join("\\n");
    const commands = new Commands();
    const prospects = {
      question: ({ jobId }: JobRef) => node(`console.log("${jobId} needs gold")`),
      whyNever: (stdout: string) => stdout.trim(),
    };
    const first = `console.log("${waiting}\\n8_1|PENDING|N/A|N/A||acme:y|Priority")`;
    const poll = new QueuePoll(
      { ...driver(first), parsePoll: parseSqueueText, prospects },
      commands,
    );
    const refs = [1, 2].map((index) => ({ jobId: "7", index }));
    for (let i = 0; i < 2; i++) {
      const statuses = await poll.query(refs);
      expect(statuses.map(({ reason, isHopeless }) => [reason, isHopeless])).toEqual([
        ["7 needs gold", true],
        ["7 needs gold", true],
        ["Priority", false],
      ]);
    }
    expect(commands.started).toBe(3);
  });

  it.each([
    ["slurm-wlm 22.05.8", "7"],
    ["slurm 23.02.1", "8"],
  ])("queries %s without the jobs of other users", async (release, jobId) => {
    const { isNeeded } = slurm.narrower!;
    const question = node(`console.log("${release}")`);
    const narrower = { question, isNeeded, poll: () => text, parsePoll: parseSqueueText };
    const json = `console.log('{"jobs": [{"job_id": 8, "job_state": "RUNNING"}]}')`;
    const poll = new QueuePoll({ ...driver(json), narrower }, new Commands());
    expect(await poll.query([])).toMatchObject([{ ref: { jobId } }]);
  });

  it("does not mistake a busy controller for a refusal", async () => {
    const busy = 'console.error("slurm_load_jobs error: Socket timed out"); process.exit(1)';
    const poll = new QueuePoll(driver(busy), new Commands());
    await expect(poll.query([])).rejects.toThrow("Socket timed out");
  });
});
