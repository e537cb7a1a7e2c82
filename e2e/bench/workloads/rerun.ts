// What it costs to run a map, to find out that nothing has changed, and to redo one call, for calls with one
// small input file each; beside Snakemake on the same job.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Repetition } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const work = `import { readFileSync } from "node:fs";
export const size = (path) => ({ bytes: readFileSync(path).length });\n`;

const snakefile = (calls: number): string => `
rule all:
    input: expand("sizes/{i}.txt", i=range(${calls}))
rule size:
    input: "data/{i}.txt"
    output: "sizes/{i}.txt"
    shell: "wc -c < {input} > {output}"
`;

function makeProject({ folder, isOurs }: Repetition, calls: number): void {
  for (const name of ["data", "sizes"]) mkdirSync(join(folder, name));
  const names = Array.from({ length: calls }, (_, i) => `data/${i}.txt`);
  for (const name of names) writeFileSync(join(folder, name), `${name}\n`.repeat(50));
  // Snakemake's own first run would be long; without its records it has less to check.
  for (const name of isOurs ? [] : names) {
    writeFileSync(join(folder, name.replace("data", "sizes")), "1\n");
  }
  writeFileSync(join(folder, "inputs.txt"), names.join("\n"));
  writeFileSync(join(folder, "work.mjs"), work);
  writeFileSync(join(folder, "Snakefile"), snakefile(calls));
}

async function run(repetition: Repetition, what: string[], fullCalls: number): Promise<Sample> {
  const calls = repetition.quick ? fullCalls / 100 : fullCalls;
  makeProject(repetition, calls);
  const { folder, checkout, isOurs } = repetition;
  const acme = [join(checkout, "packages/acme/bin/acme.js"), "map", ...what];
  const command = isOurs
    ? { file: process.execPath, args: [...acme, "--input", "@inputs.txt", "-w", "2", "-o", "out"] }
    : { file: repetition.python, args: ["-m", "snakemake", "--cores", "2"] };
  // A configuration that does not exist keeps every version of acme away from SLURM.
  const env = { LC_ALL: "C.UTF-8", SLURM_CONF: join(folder, "none") };
  /** @param expected - what the command must say, so that no failure is timed */
  const timed = async (name: string, expected: string, ...options: string[]) => {
    const args = [...command.args, ...options];
    const [output, cpu] = await repetition.measure(() =>
      repetition.start({ ...command, args, env, cwd: folder }).succeeded(),
    );
    if (!output.includes(expected)) throw new Error(`"${expected}" is missing in\n${output}`);
    return { [`${name} (s)`]: cpu.wallSeconds, [`${name}, CPU (s)`]: cpu.ownSeconds };
  };
  return {
    ...(isOurs && (await timed("first run", `${calls}/${calls}`))),
    ...(await timed("nothing to do", isOurs ? "already exist" : "Nothing to be done")),
    ...(isOurs && (await timed("redo one call", "computed 1 ", "--redo", "5"))),
  };
}

export const rerun: readonly Workload[] = [
  {
    name: "rerun-10k",
    measures: "10,000 calls of a function that reads one file of 1 kB, twice",
    others: ["snakemake"],
    run: (repetition) => run(repetition, ["./work.mjs#size"], 10_000),
  },
  {
    name: "rerun-programs",
    measures: "10,000 programs that read one file of 1 kB, twice",
    others: [],
    run: (repetition) => run(repetition, ["--command", "wc -c {0}"], 10_000),
  },
  {
    name: "rerun-100k",
    measures: "100,000 calls of a function that reads one file of 1 kB, twice",
    others: [],
    slow: true,
    run: (repetition) => run(repetition, ["./work.mjs#size"], 100_000),
  },
];
