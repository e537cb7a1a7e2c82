// What Spark's answers mean for jobs; the texts are Spark's own.
import { expect, it } from "vitest";
import { spark } from "./spark-driver.js";

const read = (report: object) => {
  const [status] = spark.parsePoll(JSON.stringify({ id: "spark-1", ...report }));
  return status;
};

const failure = (why: string) =>
  "org.apache.spark.SparkException: Job aborted due to stage failure: Task 0 in stage 0.0 failed 1 times, " +
  `most recent failure: Lost task 0.0 in stage 0.0 (TID 0) (192.0.2.2 executor 0): ${why}\nDriver stacktrace:`;

it("distinguishes lost executors from failing workers", () => {
  const lost =
    "ExecutorLostFailure (executor 0 exited caused by one of the running tasks) Reason: ";
  expect(
    read({ state: "ended", error: failure(`${lost}Command exited with code 137`) }),
  ).toMatchObject({
    state: "ended",
    outcome: "node-failed",
    reason: expect.stringMatching(/^\(192.0.2.2 executor 0\): ExecutorLostFailure .* code 137$/),
  });
  const full = `${lost}Container killed by YARN for exceeding physical memory limits. 1.5 GB of 1.5 GB used.`;
  expect(read({ state: "ended", error: failure(full) })?.outcome).toBe("out-of-memory");
  expect(read({ state: "ended", host: "n1", code: 1 })).toMatchObject({
    outcome: "failed",
    exitCode: 1,
  });
  expect(read({ state: "ended", host: "n1", code: 137 })).toMatchObject({
    outcome: "failed",
    signal: 9,
  });
  expect(read({ state: "ended", host: "n1", code: 0 })?.outcome).toBe("completed");
  const cancelled =
    "org.apache.spark.SparkException: [SPARK_JOB_CANCELLED] Job 0 cancelled SQLSTATE: XXKDA";
  expect(read({ state: "ended", error: cancelled })?.outcome).toBe("cancelled");
});

it("reports a Python error's message rather than its location", () => {
  const why = `org.apache.spark.api.python.PythonException: Traceback (most recent call last):
  File "/spark/pyspark.zip/pyspark/worker.py", line 4327, in invoke_udf
    run_process()
  File "/usr/lib/python3.11/subprocess.py", line 1901, in _execute_child
    raise child_exception_type(errno_num, err_msg, err_filename)
FileNotFoundError: [Errno 2] No such file or directory: 'bash'
 SQLSTATE: 38000
\tat org.apache.spark.api.python.BasePythonRunner$ReaderIterator.handlePythonException(PythonRunner.scala:1097)
`;
  const reason = "FileNotFoundError: [Errno 2] No such file or directory: 'bash'";
  expect(read({ state: "ended", error: failure(why) })).toMatchObject({
    outcome: "failed",
    reason,
  });
});

it("gives up if a machine has no Node, and suggests both fixes", () => {
  const status = read({ state: "ended", host: "n7", missing: "there is no node at /opt/node" });
  expect(status).toMatchObject({ state: "held", isHopeless: true });
  expect(status?.reason).toMatch(
    /^on n7 there is no node at \/opt\/node\..*nodePath.*spark pack.*archive/,
  );
});
