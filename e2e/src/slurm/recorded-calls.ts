// A program for maps that records each of its attempts, and that a test can hold at any call.
// It relies only on what NFS promises: a folder that is opened lists its current names.
import { expect } from "vitest";
import type { UserFolder } from "./login-shell.js";

/** Generous, since some clusters run in a slow virtual machine. */
export const patiently = { timeout: 240_000, interval: 1_000 };

/** The options of `acme map` that run the program. */
export const programMap = "--command 'bash call.sh {0}' --reads json -o out --mem-per-call 100MB";

export const squares = (calls: number): number[] => Array.from({ length: calls }, (_, i) => i * i);

export interface Attempt {
  readonly input: number;
  /** The number that SLURM gives each job, also each element of an array. */
  readonly job: string;
}

/**
 * Writes `call.sh`. Its records are empty files, which a full quota of bytes does not refuse.
 *
 * @param printResult - the last command of the script; by default it prints the square of the input
 */
export async function writeProgram(
  folder: UserFolder,
  printResult = "echo $(($1 * $1))",
): Promise<void> {
  const lines = [
    `: > "attempts/\${1##*/}.$SLURM_JOB_ID.$$"`,
    'while [[ " $(echo holds/*) " == *" holds/$1 "* ]]; do sleep 0.5; done',
    printResult,
  ];
  await folder.run("mkdir attempts holds");
  await folder.write("call.sh", lines.join("\n"));
}

/** All attempts that have started, in the order of their inputs. */
export async function attempts(folder: UserFolder): Promise<Attempt[]> {
  return (await folder.run("ls attempts"))
    .map((name) => name.split("."))
    .map(([input, job = ""]) => ({ input: Number(input), job }))
    .sort((a, b) => a.input - b.input);
}

export async function expectEmptyQueue(folder: UserFolder): Promise<void> {
  await expect.poll(() => folder.run("squeue --me --noheader"), patiently).toEqual([]);
}
