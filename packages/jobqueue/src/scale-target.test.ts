// Converts requests for workers, cores and memory to numbers of jobs, and the bounds of an adaptive
// cluster to its rules.
import { describe, expect, it } from "vitest";
import { targetJobCount, toAdaptRules } from "./cluster-options.js";
import { JobClusterError } from "./errors.js";
import type { ResolvedJob } from "./options/job-options.js";

const job = { cores: 8, processes: 2, memoryBytes: 16e9 } as ResolvedJob;

describe("the number of jobs", () => {
  it.each([
    [5, 3],
    [0, 0],
    [{ workers: 4 }, 2],
    [{ jobs: 3 }, 3],
    [{ cores: 17 }, 3],
    [{ memory: "33 GB" }, 3],
    [{ workers: 1, cores: 9, memory: 100e9 }, 7],
  ])("for the target %j is %i", (target, jobs) => expect(targetJobCount(target, job)).toBe(jobs));

  it.each([-1, 1.5, Number.NaN, { jobs: -2 }, { memory: "many" }, {}])("refuses %j", (target) => {
    expect(() => targetJobCount(target, job)).toThrow(JobClusterError);
  });

  it("rejects unknown options, so that a typo cancels no jobs", () => {
    expect(() => targetJobCount({ worker: 8 } as object, job)).toThrow(
      /^worker: .*perhaps workers/,
    );
  });

  it("refuses memory when jobs have none of their own", () => {
    expect(() => targetJobCount({ memory: 1 }, { ...job, memoryBytes: null })).toThrow(
      /memory is given/,
    );
  });
});

describe("the rules of adapt()", () => {
  const bounds = (options: object) => {
    const { minimumJobs, maximumJobs } = toAdaptRules(options, job);
    return [minimumJobs, maximumJobs];
  };

  it.each([
    [{}, [0, Number.POSITIVE_INFINITY]],
    [{ minimum: 3, maximum: 9 }, [2, 4]],
    [{ maximum: Number.POSITIVE_INFINITY }, [0, Number.POSITIVE_INFINITY]],
    [{ minimumJobs: 1, minimumCores: 17, maximumJobs: 7, maximumMemory: "100 GB" }, [3, 6]],
    [{ minimumMemory: 16e9, maximumCores: 31 }, [1, 3]],
    [{ maximumJobs: 0 }, [0, 0]],
  ])("for %j are %j", (options, expected) => expect(bounds(options)).toEqual(expected));

  it("uses Dask's defaults unless they are overridden", () => {
    expect(toAdaptRules({}, job)).toMatchObject({ intervalMs: 1_000, waitCount: 3 });
    expect(toAdaptRules({ waitCount: 1, patienceMs: 0 }, job)).toMatchObject({
      waitCount: 1,
      patienceMs: 0,
    });
  });

  it.each([
    { minimum: 4, maximum: 2 },
    { maximum: 1 },
    { minimum: -1 },
    { waitCount: 0 },
    { intervalMs: 0.5 },
    { minimun: 2 },
  ])("refuses %j", (options) => {
    expect(() => toAdaptRules(options as object, job)).toThrow(JobClusterError);
  });
});
