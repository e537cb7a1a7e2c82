// `acme log` and `acme debug` on runs of Python functions, JavaScript functions and programs.
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { AcmeCommand, program } from "../harness/acme-command.js";
import { FunctionProject } from "../python/function-project.js";
import { pythonFor } from "../python/site.js";
import { itInSoak } from "../soak-mode.js";
import { inTerminal, needTerminal } from "../terminal.js";

const project = new FunctionProject({});
const acme = new AcmeCommand(project.folder, {});
const client = join(repositoryRoot, "packages/client/dist/bundle/index.js");
const local = ["--local", "-w", "1"];

afterAll(async () => {
  if (existsSync(project.path("held"))) await acme.run("cancel", "held");
  project[Symbol.dispose]();
});

/** Changes whenever something in a folder is written. */
function stampsIn(name: string): string[] {
  const files = readdirSync(project.path(name), { recursive: true, encoding: "utf8" });
  return files.map((file) => `${file} ${statSync(project.path(join(name, file))).ctimeMs}`);
}

/** What a command has printed so far. */
function printedBy(command: { stdout: NodeJS.ReadableStream; stderr: NodeJS.ReadableStream }) {
  let text = "";
  for (const stream of [command.stdout, command.stderr]) {
    stream.on("data", (piece) => {
      text += piece;
    });
  }
  return () => text;
}

describe("a Python function", () => {
  const model = `import os, random, time
import parts

def f(x, scale):
    drawn = random.Random(int(os.environ["ACME_SEED"])).random()
    print(drawn, repr(scale), os.environ["ACME_ATTEMPT"], os.environ["OMP_NUM_THREADS"], os.getcwd())
    if x == 2:
        breakpoint()
    if x == 1 and os.isatty(0):
        print("sleeping")
        time.sleep(100)
    return parts.invert(x, 8)
`;
  const parts = `def invert(x, depth):
    if depth % 2:
        return invert(x, depth - 1)
    if depth:
        return invert(x, depth - 1)
    return 1 / x
`;
  let failure = "";

  beforeAll(async () => {
    project.write("model.py", model);
    project.write("parts.py", parts);
    const map = ["map", "model.py#f", "-i", "x=0:3", "--share", "scale=1.0", "-o", "py"];
    failure = (await project.acme([...map, "--retries", "1"])).stderr;
  });

  it("gets a hint on how to debug a failure, also at a breakpoint", () => {
    expect(failure).toMatch(/^to debug: .*acme(?:\.js)? debug py 0$/m);
    expect(failure).toMatch(/reached a breakpoint.*acme debug FOLDER CALL/);
    expect(failure).not.toContain("BdbQuit");
  });

  itInSoak("logs its attempts and full traceback, and fails again under acme debug", async () => {
    const before = stampsIn("py");
    const { stdout: log } = await acme.run("log", "py", "0");
    const [first, heading, last] = log.split("\n");
    expect([first, heading]).toEqual([expect.stringContaining(" 1.0 1 "), "--- attempt 2 ---"]);
    expect(log).toMatch(/return 1 \/ x.*^ZeroDivisionError: /ms);
    const again = await new AcmeCommand("/", {}).run("debug", project.path("py"), "0");
    expect([again.exitCode, again.stdout]).toEqual([1, last]);
    expect(again.stderr).toMatch(/^acme: call 0 runs again .* it may overwrite them/);
    expect(again.stderr).toMatch(/^Traceback .*:\n {2}File ".*model.py", line 12, in f$/m);
    expect(stampsIn("py")).toEqual(before);
  });

  const debugInTerminal = (call: number, ...answers: [RegExp, string][]) =>
    inTerminal(`${process.execPath} ${program} debug py ${call}`, {
      columns: 200,
      cwd: project.folder,
      answers,
    });

  it("stops at a breakpoint, and continues", async (context) => {
    await needTerminal(context);
    const seen = await debugInTerminal(2, [/\(Pdb\) /, "p x * 21\n"], [/\b42\r/, "c\n"]);
    expect([seen.exitCode, seen.text]).toEqual([0, expect.stringContaining("call 2 returned 0.5")]);
  });

  itInSoak("opens pdb where an exception or Ctrl-C has ended the call", async (context) => {
    await needTerminal(context);
    const raised = await debugInTerminal(0, [/\(Pdb\) /, "p depth + 77\n"], [/^77\r/m, "q\n"]);
    expect(raised.text).toMatch(/parts.py\(6\)invert.*call 0 failed: ZeroDivisionError/s);
    const hung = await debugInTerminal(1, [/sleeping/, "\x03"], [/\(Pdb\) /, "q\n"]);
    expect(hung.text).toMatch(/model.py\(1[01]\)f.*call 1 failed: KeyboardInterrupt/s);
    expect([raised.exitCode, hung.exitCode]).toEqual([1, 1]);
  });

  it("runs the edited files under acme debug", async () => {
    project.write("model.py", model.replace("return parts", "return 'new', parts"));
    project.write("parts.py", parts.replace("1 / x", "x - 1"));
    const { exitCode, stderr } = await acme.run("debug", "py", "0");
    expect([exitCode, stderr]).toEqual([0, expect.stringContaining("returned ('new', -1)")]);
  });
});

itInSoak("runs the stored version of a pickled function", async (context) => {
  const script = `import numpy
from acme_js import ParallelMap
def half(x):
    assert x < 1, "too large"
    return x / 2
ParallelMap(half, numpy.arange(2, dtype="f4"), output_dir="pickled", local=True, n_workers=1).compute()
`;
  const env = { PYTHONPATH: join(repositoryRoot, "python/src") };
  const options = { cwd: project.folder, env, reject: false };
  const { stderr: failure } = await execa(pythonFor(context), ["-c", script], options);
  expect(failure).toMatch(/to debug: pmap\.debug\(1\), or .* debug \S+pickled 1$/m);
  const { stderr } = await acme.run("debug", "pickled", "0");
  expect(stderr).toMatch(/half runs as it was stored.*returned np.float32\(0.0\)/s);
});

describe("a JavaScript function in a packed run that was updated and tidied", () => {
  const source = `import { getTaskContext } from ${JSON.stringify(client)};
export function draw(name) {
  console.log(name, getTaskContext().seed);
  setInterval(() => {}, 1000);
  return { name };
}
`;

  beforeAll(async () => {
    project.write("draw.mjs", source);
    const map = ["map", "draw.mjs#draw", "-o", "js", "--pack", ...local];
    await acme.run(...map, "-i", "a,b");
    await acme.run(...map, "-i", "c,b", "--update");
    expect((await acme.run("results", "js", "--tidy")).exitCode).toBe(0);
  });

  it("is found by call number, and runs with its seed and the current code", async () => {
    project.write("draw.mjs", source.replace("{ name }", "{ name, isEdited: true }"));
    const { stdout: log } = await acme.run("log", "js", "2");
    const { stdout, stderr, exitCode } = await acme.run("debug", "js", "2");
    expect([log, stdout, exitCode]).toEqual([expect.stringMatching(/^c \d+$/), log, 0]);
    expect(stderr).toContain("call 2 returned { name: 'c', isEdited: true }");
    expect(stderr).not.toContain("as it was stored");
    const removed = await acme.run("debug", "js", "0");
    expect([removed.exitCode, removed.stderr]).toEqual([
      2,
      expect.stringMatching(/removed call 0/),
    ]);
  });

  it("waits for a debugger with --inspect, and pauses in its first line", async () => {
    const anyPort = new AcmeCommand(project.folder, { NODE_OPTIONS: "--inspect-port=0" });
    const debugging = anyPort.run("debug", "js", "1", "--inspect");
    const printed = printedBy(debugging);
    await expect.poll(printed).toMatch(/ws:\/\/127\.0\.0\.1:\d+\//);
    const address = /ws:\/\/([^/]+)/.exec(printed())?.[1] as string;
    const debuggerClient = execa(process.execPath, ["inspect", address], { reject: false });
    try {
      await expect.poll(printedBy(debuggerClient)).toMatch(/break in \S*draw.mjs:3/);
      debuggerClient.stdin.write("cont\n");
      await expect.poll(printed).toContain("call 1 returned { name: 'b'");
      debuggerClient.stdin.end();
      expect((await debugging).exitCode).toBe(0);
    } finally {
      debuggerClient.kill();
      debugging.kill();
    }
  });
});

itInSoak("runs the stored function of a script, with inputs whose class was edited", async () => {
  const size = (factor: number) => `export class Box { get size() { return ${factor}; } }\n`;
  project.write("box.mjs", size(2));
  const script = `import { ParallelMap } from ${JSON.stringify(client)};
import { Box } from "./box.mjs";
const more = 5;
await new ParallelMap((box) => box.size + more, [new Box()]).compute({ outputDir: "boxes", debug: true });
`;
  project.write("script.mjs", script);
  await execa(process.execPath, ["script.mjs"], { cwd: project.folder });
  project.write("box.mjs", size(30));
  const { stderr } = await acme.run("debug", "boxes", "0");
  expect(stderr).toMatch(/runs as it was stored.*call 0 returned 35/s);
});

itInSoak("follows a detached program's log, and prints a command to rerun it", async () => {
  const script = `echo "began $1" >&2
while [ -e "hold.$1" ]; do sleep 0.05; done
said="$GREETING $2 $(cat)"
echo "$said"
echo "$said" >&2
exit $1
`;
  project.write("sub dir/call.sh", script);
  for (const call of [0, 1]) project.write(`sub dir/hold.${call}`, "");
  const command = ["-c", "sh call.sh {0} {seed}", "--cwd", "sub dir", "--stdin", "$in {0}"];
  const rest = ["--env", "GREETING=it's {0}", "-i", "0:2", "-o", "held", "--detach", ...local];
  expect((await acme.run("map", ...command, ...rest)).exitCode).toBe(0);
  const following = acme.run("log", "held", "1", "--follow");
  const printed = printedBy(following);
  await expect.poll(printed).toContain("waiting");
  rmSync(project.path("sub dir/hold.0"));
  await expect.poll(printed).toContain("began 1");
  rmSync(project.path("sub dir/hold.1"));
  const { stdout: log } = await following;
  expect(log).toMatch(/^began 1\nit's 1 \d+ \$in 1\nCommandFailedError: .* exit code 1/);
  const { stdout, stderr, exitCode } = await acme.run("debug", "held", "1");
  expect([stdout, exitCode]).toEqual([log.split("\n")[1], 1]);
  const line = /^\(cd .*/m.exec(stderr)?.[0] as string;
  const pasted = await execa("sh", ["-c", line], { cwd: "/", reject: false });
  expect([pasted.stdout, pasted.exitCode]).toEqual([stdout, 1]);
});
