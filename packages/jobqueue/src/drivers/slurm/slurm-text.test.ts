// Lines of squeue as text. What they mean beside JSON is compared in slurm-json.test.ts.
import { expect, it } from "vitest";
import { parseSqueueFields, parseSqueueText } from "./squeue.js";

it("reads a reason that has the separator in it", () => {
  const [job] = parseSqueueText(
    "7_2|PENDING|N/A|N/A||(null)|ReqNodeNotAvail, UnavailableNodes:a|b\n",
  );
  expect(job).toMatchObject({
    ref: { jobId: "7", index: 2 },
    state: "pending",
    reason: "ReqNodeNotAvail, UnavailableNodes:a|b",
    isHopeless: false,
    isPreempted: false,
    comment: "",
    nodes: "",
    startMs: null,
    endMs: null,
  });
});

it("reads a non-array job, and an empty list", () => {
  expect(parseSqueueText("7|RUNNING|10|20|n1|acme:x|None\n")[0]).toMatchObject({
    ref: { jobId: "7", index: null },
    startMs: 10_000,
    endMs: 20_000,
    reason: "",
  });
  expect(parseSqueueText("\n")).toEqual([]);
});

it("skips the user's heterogeneous jobs", () => {
  expect(parseSqueueText("26+0|RUNNING|10|20|n1|(null)|None\n")).toEqual([]);
});

it("lists every pending element of an array", () => {
  const jobs = parseSqueueText("9_[1-2,5%4]|PENDING|N/A|N/A||acme:x|JobArrayTaskLimit\n");
  expect(jobs.map(({ ref }) => ref)).toEqual([1, 2, 5].map((index) => ({ jobId: "9", index })));
  expect(jobs[2]).toMatchObject({ state: "pending", reason: "JobArrayTaskLimit" });
});

it.each(["squeue: error: Socket timed out", "7_[0-3,...]|PENDING|N/A|N/A||x|None", "7|RUNNING|n1"])(
  "refuses %j",
  (line) => {
    expect(() => parseSqueueText(line)).toThrow(expect.objectContaining({ code: "BATCH_OUTPUT" }));
  },
);

it("reads the details that --Format adds", () => {
  const lines = [
    "768|0|N/A|30:00|1|FAILED|10|10|node1|(null)|NonZeroExitCode",
    "4021|0|N/A|UNLIMITED|2|FAILED|10|10|node1|(null)|JobLaunchFailure",
    "0|2|15|1-02:00:00|3_1|RUNNING|10|20|node1|acme:x|None",
  ];
  expect(parseSqueueFields(`${lines.join("\n")}\n`)).toMatchObject([
    { exitCode: 3, limitMs: 1_800_000, isPreempted: false },
    { signal: 53, reason: expect.stringContaining("cannot write") },
    { restarts: 2, isPreempted: true, limitMs: 26 * 3_600_000, comment: "acme:x" },
  ]);
});
