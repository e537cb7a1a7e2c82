// The CPU time of a Python call that prints much, beside the same function printing into a file.
import { join } from "node:path";
import { execa } from "execa";
import { repository } from "#e2e/harness/circumstances.js";
import type { Workload } from "../workload.js";

const file = join(repository, "e2e/bench/python/print-lines.py");
const lineCount = 10_000_000;

export const printing: Workload = {
  name: "printing",
  measures:
    "one Python call that prints 1 GB in lines of 100 bytes: the CPU time of all processes, from the " +
    'shell command to its exit. "floor" is the same function in plain Python, printing into a file',
  others: ["floor"],
  environment: "functions",
  insecure: true,
  async run(repetition) {
    const { checkout, folder, python, quick, isOurs } = repetition;
    const count = `${quick ? lineCount / 10 : lineCount}`;
    const acme = join(checkout, "packages/acme/bin/acme.js");
    const flags = ["-i", count, "--python", python, "--local", "-w", "1", "-o", "out"];
    const options = { cwd: folder, env: { PYTHONUNBUFFERED: "" } };
    // The shell opens the file, since execa would pass the output through a pipe.
    const [, cpu] = await repetition.measure(() =>
      isOurs
        ? execa(process.execPath, [acme, "map", `${file}#print_lines`, ...flags], options)
        : execa("sh", ["-c", '"$@" > printed.txt', "sh", python, file, count], options),
    );
    return { "CPU time (s)": cpu.ownSeconds };
  },
};
