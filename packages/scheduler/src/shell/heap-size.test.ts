// The heap of a scheduler follows what a batch system allows, not what the machine has.
import { expect, it } from "vitest";
import { schedulerHeapMb } from "./scheduler-host.js";

const GiB = 2 ** 30;

it("uses half of the available memory", () => {
  expect(schedulerHeapMb(64 * GiB)).toBe(32 * 1024);
  expect(schedulerHeapMb(4 * GiB)).toBe(2 * 1024);
  expect(schedulerHeapMb(GiB / 4)).toBe(512);
});
