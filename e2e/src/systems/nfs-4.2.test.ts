// Maps on a real NFS server of version 4.2.
import { it } from "vitest";
import { expectSameAsStrace, toolCase } from "./beside-strace.js";
import { itWorksOnNfs } from "./nfs-cases.js";

const shell = itWorksOnNfs("4.2");

it("finds the files that strace finds, and reruns their readers", { timeout: 900_000 }, () =>
  expectSameAsStrace(shell, toolCase("samtools")),
);
