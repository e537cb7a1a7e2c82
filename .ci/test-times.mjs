// Prints the slowest test files of vitest's JSON reports. With ACME_RECORD_TIMES=1 it also writes the
// time of every file to e2e/results/test-times.md.
// usage: test-times.mjs TOTAL_SECONDS REPORT...
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { basename, dirname, join, relative } from "node:path";

const printedFiles = 20;
const root = dirname(import.meta.dirname);
const [totalSeconds, ...paths] = process.argv.slice(2);

// A run that was cut off has left no report.
const files = paths
  .filter((path) => existsSync(path))
  .flatMap((path) =>
    JSON.parse(readFileSync(path, "utf8")).testResults.map(({ name, startTime, endTime }) => ({
      file: relative(root, name),
      set: basename(path),
      seconds: (endTime - startTime) / 1_000,
    })),
  )
  .sort((a, b) => b.seconds - a.seconds);
const lines = files.map(
  ({ file, set, seconds }) => `${seconds.toFixed(1).padStart(6)} s  ${set.padEnd(10)}  ${file}`,
);

console.log(`== the slowest of ${files.length} test files; all checks took ${totalSeconds} s`);
console.log(lines.slice(0, printedFiles).join("\n"));

if (process.env.ACME_RECORD_TIMES === "1") {
  const record = [
    "# Time of each test file",
    "`ACME_RECORD_TIMES=1 .ci/run` rewrites this page; do not edit. Several files run at once.",
    [
      `- all checks: ${totalSeconds} s`,
      `- date: ${new Date().toISOString().slice(0, 10)}`,
      `- machine: ${cpus()[0]?.model}, ${availableParallelism()} cores`,
    ].join("\n"),
    ["```text", ...lines, "```"].join("\n"),
  ];
  writeFileSync(join(root, "e2e/results/test-times.md"), `${record.join("\n\n")}\n`);
}
