// Programs that run, fail, hang and leave things behind, in this process and without a cluster.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { type CommandOutput, guardProgram, isGroupThere } from "@acme/calls";
import { getPacker } from "@acme/futures";
import { expect, it, onTestFinished, vi } from "vitest";
import { type CommandOptions, command, commandWarnings } from "./command.js";

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "command-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A program of a few lines. */
const script = <O extends CommandOutput = "text">(text: string, options?: CommandOptions<O>) =>
  command("sh", ["-c", text.replaceAll(/[{}]/g, "$&$&"), "script", "{0}"], options);

const failure = (promise: Promise<unknown>): Promise<Error & Record<string, unknown>> =>
  promise.then(
    () => expect.fail("it did not fail"),
    (error) => error,
  );

/** Some containers take a while to clear away what has ended. */
const expectGone = (pid: number) =>
  expect.poll(() => isGroupThere(pid), { timeout: 15_000 }).toBe(false);

it("passes arguments unchanged, including shell syntax", async () => {
  const show = command("node", ["-p", "JSON.stringify(process.argv.slice(1))", "{0}", "x={1}"], {
    output: "json",
  });
  const odd = "a b\n'\"$HOME `id` ; * ? > out {0} ~ \\ é";
  expect(await show(odd, "")).toEqual([odd, "x="]);
});

it("parses stdout in the requested format", async () => {
  const given = "printf '1 2.5\\n3\\n'";
  expect(await script(given)("")).toBe("1 2.5\n3");
  expect(await script(given, { output: "lines" })("")).toEqual(["1 2.5", "3"]);
  expect(await script(given, { output: "numbers" })("")).toEqual(Float64Array.of(1, 2.5, 3));
  expect(await script(given, { output: "none" })("")).toBeUndefined();
  const error = await failure(script("echo no; echo json", { output: "json" })(""));
  expect(error).toMatchObject({ code: "COMMAND_OUTPUT" });
  expect(error.message).toMatch(/not valid json: [\s\S]*it wrote "no\\njson\\n"$/);
});

it("fills placeholders in the environment, folder, stdin and log", async () => {
  const cwd = temporaryFolder();
  const greet = script('pwd; echo "$GREETING"; cat; echo aside >&2', {
    output: "lines",
    cwd: "{0.folder}",
    env: { GREETING: "hello {0.name}" },
    stdin: "{0.list}",
    log: "logs/{0.name}.log",
  });
  expect(await greet({ folder: cwd, name: "ada", list: [1, 2] })).toEqual([
    cwd,
    "hello ada",
    "[1,2]",
  ]);
  const log = readFileSync(join(cwd, "logs", "ada.log"), "utf8");
  // Two pipes are read in either order.
  expect(log).toContain("aside\n");
  expect(log.replace("aside\n", "")).toBe(`${cwd}\nhello ada\n[1,2]`);
});

it("keeps the output of earlier calls in a log", async () => {
  const cwd = temporaryFolder();
  const printf = command("printf", ["%s", "{0}"], { cwd, log: "all.log" });
  for (const word of ["one", "two", "three"]) await printf(word);
  const log = readFileSync(join(cwd, "all.log"), "utf8");
  const heading = (word: string) => `\\n--- [\\dT:.Z-]+ printf %s ${word} \\(on .*\\) ---\\n`;
  expect(log).toMatch(new RegExp(`^one${heading("two")}two${heading("three")}three$`));
});

it("rejects a log shared by several calls, and unfilled placeholders", () => {
  const refusal = (log: string, rows: unknown[], areNumbered = true) => {
    const argumentsOf = (i: number) => [rows[i]];
    const calls = { count: rows.length, argumentsOf, areNumbered };
    return () => getPacker(command("fit", ["{0}"], { log })).checkMap?.(calls);
  };
  const ids = ["a", "b"];
  expect(refusal("all.log", ids)).toThrow(
    /all calls would write the log all.log .* all.\{taskId\}.log$/,
  );
  expect(refusal("all", ids, false)).toThrow(/as in all.\{0\}$/);
  expect(refusal("{taskId}.log", ids, false)).toThrow("{taskId} would be 0 in all calls");
  const sessions = [{ id: "a" }, { id: "b" }, { id: "a" }];
  expect(refusal("{id}.log", sessions)).toThrow("calls 0 and 2 would both write the log {id}.log");
  for (const log of ["{0}.log", "{taskId}.log", "logs/{seed}"]) refusal(log, ids)();
  refusal("all.log", ["a"])();
  expect(refusal("{subject}.log", sessions)).toThrow(
    "{subject}: no input has a field of that name",
  );
});

it("warns about a file that all calls seem to write", () => {
  const notesOf = (program: string, args: string[], cwd?: string) =>
    commandWarnings(command(program, args, { cwd }), 3)[0];
  const shell = (line: string) => notesOf("sh", ["-c", line]);
  expect(shell("fit {0} > out.txt; date")).toMatch(/writes out.txt, .* use out_\{taskId\}.txt$/);
  expect(notesOf("fit", ["{0}", "-o", "fit.nii"])).toContain("every call writes fit.nii");
  expect(shell("cd run{0} && fit > out.txt")).toBeUndefined();
  expect(notesOf("fit", ["{0}", "--out=fit.nii"])).toContain("every call writes fit.nii");
  const fine = [
    "fit {0} > {0}.txt",
    'fit {0} > "$1.txt"',
    "fit {0} >> all.txt",
    "fit 2>&1 >/dev/null",
  ];
  for (const line of [...fine, "awk '$1 >= 2' {0}"]) expect(shell(line), line).toBeUndefined();
  expect(notesOf("fit", ["{0}", "-o", "folder"])).toBeUndefined();
  expect(notesOf("fit", ["{0}", "-o", "fit.nii"], "{0}")).toBeUndefined();
  expect(notesOf("grep", ["a > b", "{0}"])).toBeUndefined();
});

it("reports a full disk for the log", async () => {
  // Only Linux has a file that is always full.
  if (process.platform !== "linux") return;
  const error = await failure(script("echo out; sleep 60", { log: "/dev/full" })(""));
  expect(error).toMatchObject({ code: "COMMAND_OUTPUT" });
  expect(error.message).toContain("could not write its log /dev/full: ENOSPC");
});

it("runs several programs at a time", async () => {
  const count = script('sleep "0.$1"; echo "$1"');
  const numbers = [3, 1, 2];
  expect(await Promise.all(numbers.map((each) => count(each)))).toEqual(["3", "1", "2"]);
  expect(await count(1)).toBe("1");
});

it("tolerates unread stdin, and reports arguments that are too long", async () => {
  const idle = command("echo", ["done"], { stdin: "{0}" });
  expect(await idle("x".repeat(1_000_000))).toBe("done");
  const long = await failure(command("echo", ["{0}"])("x".repeat(1_000_000)));
  expect(long.message).toMatch(/^echo cannot be started on .*its arguments are too long/);
});

it("an exit code that is not accepted is an error that shows the end of standard error", async () => {
  const fails = "for i in $(seq 100); do echo line $i >&2; done; exit 3";
  const error = await failure(script(fails)("in put"));
  expect(error).toMatchObject({
    code: "COMMAND_FAILED",
    exitCode: 3,
    signal: undefined,
    program: "sh",
    host: hostname(),
  });
  expect(error.args).toEqual(["-c", fails, "script", "in put"]);
  expect(error.message).toContain("ended with exit code 3, where 0 means success");
  expect(error.message).toMatch(/last output:\nline 81\n[\s\S]*line 100$/);
  expect(await script("echo fine; exit 3", { exitCodes: [0, 3] })("")).toBe("fine");
});

it.each(["text", "none"] as const)(
  "a failure shows stdout if stderr is empty: %s",
  async (output) => {
    const error = await failure(script("echo matrix is singular; exit 1", { output })(""));
    expect(error.errorTail).toBe("matrix is singular");
  },
);

it("a program that ignores SIGTERM is killed after its grace period", async () => {
  const stubborn = script("trap '' TERM; sleep 60", { timeLimitMs: 300, gracePeriodMs: 200 });
  expect(await failure(stubborn(""))).toMatchObject({ code: "COMMAND_TIMEOUT" });
  expect(() => command("x", [], { gracePeriodMs: -1 })).toThrow("gracePeriodMs is -1");
});

it("treats macOS's EPERM as a process group that has exited", async () => {
  const kill = process.kill.bind(process);
  const asMac = vi.spyOn(process, "kill").mockImplementation((pid, signal) => {
    try {
      return kill(pid, signal);
    } catch {
      throw Object.assign(new Error("kill EPERM"), { code: "EPERM" });
    }
  });
  onTestFinished(() => asMac.mockRestore());
  const error = await failure(script("exec sleep 60", { timeLimitMs: 50 })(""));
  expect(error).toMatchObject({ code: "COMMAND_TIMEOUT" });
});

it("reports the signal that killed a program", async () => {
  const error = await failure(script("kill -s SEGV $$")(""));
  expect(error).toMatchObject({ code: "COMMAND_FAILED", exitCode: undefined, signal: "SIGSEGV" });
  expect(error.message).toContain("SIGSEGV; its stderr is empty");
});

it("the error for a missing program names the host and PATH", async () => {
  const folder = temporaryFolder();
  const missing = await failure(command("recon-all-8", [])());
  expect(missing).toMatchObject({ code: "COMMAND_NOT_STARTED", program: "recon-all-8" });
  expect(missing.message).toContain(`recon-all-8 cannot be started on ${hostname()}`);
  expect(missing.message).toContain("not in PATH (");
  const missingIn = (PATH: string) => failure(command("nothing", [], { env: { PATH } })());
  expect((await missingIn("/nowhere")).message).toContain("PATH (/nowhere)");
  const PATH = Array.from({ length: 30 }, (_, i) => `/opt/${i}/bin`).join(":");
  const long = await missingIn(PATH);
  expect(long.message).toContain("PATH (30 folders)");
  expect(long).toMatchObject({ path: PATH });
  const relative = await failure(command("./run.sh", [], { cwd: folder })());
  expect(relative.message).toContain(`no such file relative to ${folder}`);
  writeFileSync(join(folder, "run.sh"), "#!/bin/sh\n");
  const closed = await failure(command("./run.sh", [], { cwd: folder })());
  expect(closed.message).toContain("it is not executable");
  const away = await failure(command("true", [], { cwd: "{0}" })("/not/there"));
  expect(away.message).toContain("there is no folder /not/there there");
});

it("kills a program and its children at the time limit", async () => {
  const folder = temporaryFolder();
  const slow = script('echo $$ > "$1"; echo waiting >&2; sleep 600 & sleep 600', {
    timeLimitMs: 300,
  });
  const error = await failure(slow(join(folder, "pid")));
  expect(error).toMatchObject({ code: "COMMAND_TIMEOUT", timeLimitMs: 300 });
  expect(error.message).toMatch(/took longer than 300 ms[\s\S]*waiting$/);
  const pid = Number(readFileSync(join(folder, "pid"), "utf8"));
  await expectGone(pid);
});

it("kills leftover child processes after the grace period", async () => {
  const folder = temporaryFolder();
  const warnings = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warnings.mockRestore());
  const text = 'echo $$ > "$1/pid"; (sleep 0.1; touch "$1/helper") & sleep 60 & echo out';
  expect(await script(text, { gracePeriodMs: 1_500 })(folder)).toBe("out");
  expect(warnings.mock.calls.map(([text]) => text)).toEqual([
    expect.stringMatching(/^sh left sleep behind, still running after 1.5 s/),
  ]);
  expect(existsSync(join(folder, "helper"))).toBe(true);
  const pid = Number(readFileSync(join(folder, "pid"), "utf8"));
  await expectGone(pid);
});

it.each([
  ['sleep 60 > "$1/out.csv" &', /still writing .*out\.csv/],
  ['while :; do echo 1 >> "$1/out.csv"; sleep 0.05; done &', /still writing/],
  ["while :; do echo 1; sleep 0.05; done &", /still printing the result/],
  ["while :; do :; done &", /still computing/],
])("fails a call whose leftover process is at work: %s", async (text, message) => {
  const error = await failure(script(text, { gracePeriodMs: 1_000 })(temporaryFolder()));
  expect(error).toMatchObject({ code: "COMMAND_OUTPUT", message: expect.stringMatching(message) });
});

it("a leftover process that only writes a log does not fail its call", async () => {
  const warnings = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warnings.mockRestore());
  const text = 'while :; do echo 1; sleep 0.1; done > "$1/gpu.log" & echo out';
  expect(await script(text, { gracePeriodMs: 500 })(temporaryFolder())).toBe("out");
});

it("fails a call that prints no number", async () => {
  const error = await failure(command("true", [], { output: "numbers" })());
  expect(error.message).toContain("there is no number");
});

it("the guard kills a program even if it never received the pid", async () => {
  const guard = spawn("/bin/sh", ["-c", guardProgram], { stdio: ["pipe", "ignore", "ignore"] });
  guard.stdin.write("7 5\n");
  const env = { ...process.env, ACME_GUARD: `${guard.pid}.7` };
  const program = spawn("sleep", ["60"], { detached: true, stdio: "ignore", env });
  guard.stdin.end();
  await once(guard, "exit");
  // Elsewhere there is no /proc to find it in.
  expect(isGroupThere(program.pid as number)).toBe(process.platform !== "linux");
  program.kill();
});

it("a daemon that keeps stdout open does not block the call", async () => {
  const folder = temporaryFolder();
  const starts = script('setsid sh -c \'echo $$ > "$0/pid"; sleep 30\' "$1" & echo started');
  expect(await starts(folder)).toBe("started");
  process.kill(Number(readFileSync(join(folder, "pid"), "utf8")), "SIGKILL");
});

it("rejects invalid arguments when the command is created", () => {
  expect(() => command("")).toThrow("a command begins with a program");
  expect(() => command("x", "a b" as never)).toThrow("list of strings");
  expect(() => command("awk", ["{print $1}"])).toThrow("{{ or }}");
  expect(() => command("x", [], { output: "xml" as never })).toThrow('output "xml" is unknown');
  expect(() => command("x", [], { exitCodes: [] })).toThrow("exitCodes");
  expect(() => command("x", [], { timeLimitMs: 0 })).toThrow("timeLimitMs");
  const env = { OMP_NUM_THREADS: 4 as never };
  expect(() => command("x", [], { env })).toThrow('env.OMP_NUM_THREADS is a text: give "4"');
  expect(command("/opt/tools/run.sh").name).toBe("run.sh");
  expect(command("x", [], { name: "mine" }).name).toBe("mine");
});
