// Programs behave identically whether the C library or Node starts them.
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { temporaryFolder } from "../map/fixtures/temporary-folder.js";
import { loadSpawner } from "./posix-spawn.js";
import { type ProgramStart, spawnWithNode } from "./start-program.js";

const script = (path: string, text: string) => writeFileSync(path, text, { mode: 0o755 });

const ways = [
  { way: "the C library", startProgram: await loadSpawner() },
  { way: "node", startProgram: spawnWithNode },
];

it("uses the C library on Linux, and Node elsewhere", async () => {
  expect((await loadSpawner()) === spawnWithNode).toBe(process.platform !== "linux");
});

describe.each(ways)("by $way", ({ startProgram }) => {
  const start = async (program: string, args: string[], more: Partial<ProgramStart> = {}) => {
    const written = { output: "", errors: "" };
    const running = await startProgram({
      program,
      args,
      folder: "/",
      env: process.env,
      stdin: undefined,
      onOutput: (chunk) => {
        written.output += Buffer.from(chunk);
      },
      onError: (chunk) => {
        written.errors += Buffer.from(chunk);
      },
      ...more,
    });
    return { ...running, written };
  };
  const run = async (program: string, args: string[], more?: Partial<ProgramStart>) => {
    const { written, ended, closed } = await start(program, args, more);
    const end = await ended;
    await closed;
    return { ...written, ...end };
  };
  const shell = (line: string, more?: Partial<ProgramStart>) => run("sh", ["-c", line], more);

  it("passes arguments, environment, working directory and stdin unchanged", async () => {
    const folder = temporaryFolder();
    const env = { PATH: process.env.PATH, ODD: "a=b\nc 'é", GONE: undefined };
    const line = 'pwd; printf "%s|" "$ODD" "$GONE-" "$@"; cat';
    const reported = await run("sh", ["-c", line, "x", "", "a  b", "$HOME\n"], {
      folder,
      env,
      stdin: "given",
    });
    expect(reported.output).toBe(`${folder}\na=b\nc 'é|-||a  b|$HOME\n|given`);
    expect((await run("env", [], { env: { PATH: env.PATH, A: "1" } })).output).toBe(
      `PATH=${env.PATH}\nA=1\n`,
    );
  });

  it("reports exit codes and signals", async () => {
    expect(await shell("echo out; echo err >&2; exit 200")).toMatchObject({
      output: "out\n",
      errors: "err\n",
      exitCode: 200,
      signal: undefined,
    });
    expect(await shell("kill -s KILL $$")).toMatchObject({
      exitCode: undefined,
      signal: "SIGKILL",
    });
  });

  it("detects the exit of a program whose streams close early or stay open", async () => {
    expect(await shell("exec >&- 2>&-; sleep 0.3; exit 4")).toMatchObject({ exitCode: 4 });
    // The helper keeps the streams open until the test removes this folder.
    const hold = temporaryFolder();
    const helper = `while [ -d ${hold} ]; do sleep 0.05; done`;
    const { ended, closed } = await start("sh", ["-c", `${helper} & exit 5`]);
    expect(await ended).toMatchObject({ exitCode: 5 });
    expect(await Promise.race([closed, sleep(100, "still open")])).toBe("still open");
    rmSync(hold, { recursive: true });
    await closed;
  });

  it("finds programs as the system does", async () => {
    const folder = temporaryFolder();
    for (const name of ["first", "second"]) mkdirSync(join(folder, name));
    writeFileSync(join(folder, "first", "tool"), "not executable");
    script(join(folder, "second", "tool"), '#!/bin/sh\necho "$0"\n');
    const env = { PATH: `first:${folder}/second:${process.env.PATH}` };
    expect((await run("tool", [], { folder, env })).output).toBe(`${folder}/second/tool\n`);
    expect((await run("second/tool", [], { folder, env })).output).toBe("second/tool\n");
    script(join(folder, "plain"), 'echo "$0 $1"\n');
    expect((await run("./plain", ["x"], { folder })).output).toBe("./plain x\n");
  });

  it("reports the system's error code if a program cannot be started", async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, "closed"), "#!/bin/sh\n");
    script(join(folder, "lost"), "#!/no/such/interpreter\n");
    const code = (program: string, args: string[] = []) =>
      start(program, args, { folder }).then(
        () => "started",
        (error) => error.code,
      );
    expect(await code("no-such-program")).toBe("ENOENT");
    expect(await code("./no-such-program")).toBe("ENOENT");
    expect(await code("./lost")).toBe("ENOENT");
    expect(await code("./closed")).toBe("EACCES");
    expect(await code("echo", ["x".repeat(1_000_000)])).toBe("E2BIG");
  });

  it("starts a new process group without ignored signals or leaked descriptors", async () => {
    // node itself ignores SIGPIPE, which would let `yes` complain.
    expect((await shell("yes | head -n 1")).errors).toBe("");
    if (process.platform !== "linux") return;
    const open = "ls /proc/self/fd | wc -l";
    expect((await shell(open)).output).toBe(execFileSync("sh", ["-c", open]).toString());
    const { output } = await shell("cut -d ' ' -f 1,5,6 /proc/$$/stat");
    expect(new Set(output.trim().split(" ")).size).toBe(1);
  });
});
