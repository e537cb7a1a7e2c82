// Runs an array script under `strace -f` and with `acme sbatch`, and compares the files that each finds. Then
// it corrects inputs, and checks that exactly the calls in which strace saw them run again.
//
// A case has the folders `project`, where it runs, and `storage`, which hold the user's files, and `home` and
// `software`, which hold none. `fixtures/tool-scripts.txt` describes its optional scripts.
import { basename, dirname, join, relative, resolve } from "node:path";
import { expect } from "vitest";
import { commonFiles, readScriptCases, type ScriptCase } from "../slurm/beside-sbatch.js";
import { type LoginShell, type ShellOutcome, UserFolder } from "../slurm/login-shell.js";

export const toolCases = readScriptCases(new URL("./fixtures/tool-scripts.txt", import.meta.url));

export const toolCase = (name: string) => toolCases.find((one) => one.name === name) as ScriptCase;

/** Paths without links, relative to the case's folder. */
interface UsedFiles {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

type Entry = readonly [kind: string, path: string, state?: { readonly bytes?: number }];

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const isUsers = (path: string): boolean => /^(?:project|storage)\//.test(path);
const sorted = (paths: readonly string[]): string[] => [...new Set(paths)].sort();
const fromHex = (text: string): string => Buffer.from(text.replaceAll("\\x", ""), "hex").toString();

/** Makes a script record its index first. Each index has its own file, since NFS loses concurrent appends. */
function recordingStarts(script: string, prefix: string): string {
  const line = script.startsWith("#!/usr/bin/env python")
    ? `import os; i = os.environ["SLURM_ARRAY_TASK_ID"]; print(i, file=open("${prefix}" + i, "a"))`
    : `echo "\${SLURM_ARRAY_TASK_ID-0}" >> ${prefix}$SLURM_ARRAY_TASK_ID`;
  return script.replace(/^(?!\s*#)/m, () => `${line}\n`);
}

export class TracedProject {
  readonly #folder: UserFolder;
  readonly #case: ScriptCase;
  #root = "";

  private constructor(shell: LoginShell, one: ScriptCase) {
    this.#folder = new UserFolder(shell);
    this.#case = one;
  }

  static async create(shell: LoginShell, one: ScriptCase): Promise<TracedProject> {
    const project = new TracedProject(shell, one);
    await project.#setUp();
    return project;
  }

  async #setUp(): Promise<void> {
    const folders = "mkdir -p project/logs project/out storage home software; pwd -P";
    [this.#root = ""] = await this.#folder.run(folders);
    const { "job.sh": script = "", ...others } = this.#case.files;
    const job = recordingStarts(script, join(this.#root, "began-"));
    const writes = Object.entries({ ...commonFiles, ...others, "job.sh": job }).map(
      ([name, text]) =>
        `mkdir -p ${quoted(dirname(name))}; printf %s ${quoted(text)} > ${quoted(name)}`,
    );
    await this.run(`${writes.join("\n")}\nchmod +x job.sh`);
    if ("../prepare" in others) await this.run(". ../prepare");
    await this.#folder.run("mkdir original; cp -a project storage original");
  }

  /** Runs a script in the project's folder. */
  run(script: string): Promise<string[]> {
    return this.#folder.run(`cd project\n${script}`);
  }

  /** Runs `acme sbatch`, and returns also the indices that started. */
  async submit(options: string): Promise<ShellOutcome & { indices: number[] }> {
    const words = this.#case.words.split(" ").map(quoted).join(" ");
    const submit = `HOME=${this.#root}/home acme sbatch --wait ${options} ${words}`;
    const outcome = await this.#folder.attempt(`rm -f began-*; cd project; ${submit}`);
    // Creating a file renews this client's cached listing of the folder.
    await this.#folder.run("rm -f listed; : > listed");
    const indices = (
      await this.#folder.run("find . -maxdepth 1 -name 'began-*' -exec cat {} +")
    ).map(Number);
    return { ...outcome, indices: indices.sort((a, b) => a - b) };
  }

  /** Returns the existing files that the run has stored for each call, in the order of the calls. */
  async stored(runFolder: string): Promise<UsedFiles[]> {
    const texts = await this.run(`awk 1 ${quoted(runFolder)}/.acme/.observed/*.ndjson`);
    const calls: UsedFiles[] = [];
    const lines = texts.map((text) => JSON.parse(text));
    const lists = new Map<string, Entry[]>(lines.flatMap(({ defines = [] }) => defines));
    for (const { i, state, used = [], shared = [], outputs = [] } of lines) {
      if (i < 0 || state !== "succeeded") continue;
      const entries: Entry[] = [...used, ...shared.flatMap((key: string) => lists.get(key) ?? [])];
      // A tool's missing settings are recorded as a file without a size.
      const found = entries.filter(
        ([kind, path, state]) =>
          /^(?:file|named|code|updated)$/.test(kind) &&
          (state?.bytes !== -1 || !path.includes("/home/.")),
      );
      calls[i] = {
        reads: await this.#withoutLinks(found.map(([, path]) => path)),
        writes: await this.#withoutLinks(outputs.map(([path]: Entry) => path)),
      };
    }
    return calls;
  }

  async #withoutLinks(paths: readonly string[]): Promise<string[]> {
    if (paths.length === 0) return [];
    return sorted(await this.run(`realpath -m --relative-to=.. ${paths.map(quoted).join(" ")}`));
  }

  /** Runs the calls without acme, on the original files. The state of acme's run is put back afterwards. */
  async traced(indices: readonly number[]): Promise<UsedFiles[]> {
    await this.#folder.run("mkdir aside; mv project storage aside; mv original/* .");
    const files = () => this.#folder.run("find project storage -type f");
    const inputs = new Set(await files());
    const calls: UsedFiles[] = [];
    for (const index of indices) {
      const { reads, writes } = await this.#trace(index);
      const left = new Set(await files());
      calls.push({
        reads: sorted(reads.filter((path) => inputs.has(path) && path !== "project/job.sh")),
        writes: sorted(writes.filter((path) => left.has(path))),
      });
    }
    await this.#folder.run("rm -r project storage; mv aside/* .");
    return calls;
  }

  async #trace(index: number): Promise<UsedFiles> {
    const lines = await this.run(`
      export HOME=${this.#root}/home SLURM_SUBMIT_DIR=$PWD SLURM_ARRAY_TASK_ID=${index}
      export SLURM_JOB_ID=$$ SLURM_ARRAY_JOB_ID=$$
      strace -f -z -y -xx -e trace=open,openat,openat2,creat,execve -o ../trace ./job.sh >&2 || true
      cat ../trace`);
    expect(lines.length).toBeGreaterThan(1);
    const [reads, writes]: [string[], string[]] = [[], []];
    for (const line of lines) {
      const path = /execve\("([^"]*)"/.exec(line)?.[1] ?? /= \d+<([^>]*)>/.exec(line)?.[1];
      if (path === undefined || line.includes("O_PATH")) continue;
      const list = /O_WRONLY|O_TRUNC|O_EXCL|creat\(/.test(line) ? writes : reads;
      list.push(relative(this.#root, resolve(this.#root, "project", fromHex(path))));
    }
    return { reads, writes };
  }
}

/** Checks that an update stops at the earlier outputs that a tool reads, and deletes them as the error says. */
async function removeReusedOutputs(
  project: TracedProject,
  options: string,
  paths: readonly string[],
): Promise<void> {
  expect((await project.submit(options)).exitCode).toBe(1);
  const report = (await project.run("acme results job.sh 2>&1 || true")).join("\n");
  expect(report).toContain("StaleOutputError");
  for (const path of paths) expect(report).toContain(basename(path));
  await project.run(`rm ${paths.map(quoted).join(" ")}`);
}

/** @param options - further options of `acme sbatch` */
export async function expectSameAsStrace(
  shell: LoginShell,
  one: ScriptCase,
  options = "",
): Promise<void> {
  const project = await TracedProject.create(shell, one);
  const first = await project.submit(options);
  const report = "acme results .acme-sbatch/job.sh 2>&1; tail -n 20 *.out logs/* 2>&1";
  const details = first.exitCode === 0 ? [] : await project.run(`set +e; ${report}; true`);
  expect(first.exitCode, [first.stderr, ...details].join("\n")).toBe(0);
  const ours = await project.stored(first.stdout.trim());
  const traced = await project.traced(first.indices);
  expect(traced.length).toBeGreaterThan(0);
  for (const [at, { reads, writes }] of traced.entries()) {
    const stored = ours[at] as UsedFiles;
    expect(stored.reads).toEqual(expect.arrayContaining([...reads]));
    // The name of an output may hold the job's id.
    const masked = (paths: readonly string[]) => paths.map((path) => path.replace(/\d{3,}/, "ID"));
    expect(masked(stored.writes)).toEqual(expect.arrayContaining(masked(writes)));
    expect(stored.reads.filter((path) => !isUsers(path))).toEqual([]);
  }
  const count = (calls: readonly UsedFiles[], kind: keyof UsedFiles) =>
    calls.flatMap((call) => call[kind]).filter(isUsers).length;
  const figures = (calls: readonly UsedFiles[]) =>
    `${count(calls, "reads")} reads and ${count(calls, "writes")} writes`;
  console.log(`${one.name}: strace found ${figures(traced)}, acme ${figures(ours)}`);

  const inputs = sorted(traced.flatMap(({ reads }) => reads));
  const expectNothingRuns = async () => {
    const { exitCode, stderr, indices } = await project.submit(options);
    expect({ exitCode, indices }, stderr).toEqual({ exitCode: 0, indices: [] });
    expect(stderr).not.toMatch(/warning|changed|outdated results|[1-9]\d* outdated/i);
  };
  await expectNothingRuns();
  if (inputs.length === 0) return;

  const readersOf = (path: string) =>
    first.indices.filter((_, at) => traced[at]?.reads.includes(path));
  const [rarest = ""] = inputs.toSorted((a, b) => readersOf(a).length - readersOf(b).length);
  const {
    "../correct": correct = `echo >> ${quoted(`../${rarest}`)}`,
    "../upgrade": upgrade = "",
    "../reused": reused = "",
  } = one.files;
  const list = inputs.map(quoted).join(" ");
  const sums = () => project.run(`cd ..; sha256sum ${list} 2>/dev/null || true`);
  // New timestamps and new software come with the correction, and must not add to the calls that it outdates.
  await project.run(`(cd ..; touch -c ${list})\n${upgrade}`);
  const before = await sums();
  await project.run(correct);
  const corrected = (await sums()).flatMap((line) => (before.includes(line) ? [] : line.slice(66)));
  expect(corrected).toHaveLength(1);
  // New software is a doubt, and so is a list that has only grown.
  const doubts = upgrade ? "--accept-changes" : "--redo doubtful";
  const updateOptions = `${options} --update ${doubts}`;
  if (reused) await removeReusedOutputs(project, updateOptions, reused.trim().split("\n"));
  const update = await project.submit(updateOptions);
  expect([update.exitCode, update.indices], update.stderr).toEqual([
    0,
    corrected.flatMap(readersOf),
  ]);
  console.log(`${one.name}: ${update.indices.length} of ${traced.length} calls ran again`);
  await expectNothingRuns();
}
