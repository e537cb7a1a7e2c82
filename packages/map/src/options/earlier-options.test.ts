// What a restarted map reports about the job sizes of its earlier start.
import { expect, it } from "vitest";
import type { CallRequests } from "../inputs/call-requests.js";
import type { ComputeMapOptions } from "./compute-options.js";
import { defaultSizesNote } from "./earlier-options.js";

const start = (options: ComputeMapOptions, requests?: CallRequests) =>
  ({ options: { ...options, advice: "shell" }, requests }) as const;
const earlier = start({ memPerCall: "8GB", walltime: "2:00:00", nWorkers: 4 });
const ofEachCall = { memPerCall: { values: [1e9, 2e9] } };

it("names the memory and walltime that fall back to the defaults", () => {
  expect(defaultSizesNote(earlier, start({}))).toMatch(
    /with --mem-per-call '8GB', --walltime '2:00:00'; .* fall back to the defaults/,
  );
  expect(defaultSizesNote(earlier, start({ memPerWorker: "9GB" }))).toMatch(
    /with --walltime '2:00:00';/,
  );
  expect(defaultSizesNote(start({}, ofEachCall), start({}))).toContain(
    "--mem-per-call of each call",
  );
});

it("does not mention sizes that are given again or do not apply", () => {
  expect(defaultSizesNote(earlier, start({ walltime: "1:00:00" }, ofEachCall))).toBeUndefined();
  expect(defaultSizesNote(earlier, start({ memPerCall: "1GB", local: true }))).toBeUndefined();
});
