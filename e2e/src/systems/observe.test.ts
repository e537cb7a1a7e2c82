// Unusual programs and machines must give the same output and exit code under `acme map`, which
// preloads the observer library, as without it. The quick cases are in `observed-start.test.ts`.
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { program } from "../harness/acme-command.js";

const sources = {
  input: "text\n",
  "show.c": `#include <stdio.h>
#include <unistd.h>
int main(void) {
  char line[80];
  printf("user %d: %s", (int)geteuid(), fgets(line, sizeof line, fopen("input", "r")));
}`,
  "show.go": `package main
import "os"
func main() { text, _ := os.ReadFile("input"); os.Stdout.Write(text) }`,
  "cgo.go": 'package main\nimport "C"',
  "Show.java": `public class Show {
  public static void main(String[] words) throws Exception {
    System.out.print(java.nio.file.Files.readString(java.nio.file.Path.of("input")));
    System.exit(new ProcessBuilder(words).inheritIO().start().waitFor());
  }
}`,
};

const install = `
missing=$(dpkg-query -W -f '\${db:Status-Status}\\n' $PACKAGES 2>&1 | grep -cvx installed || true)
command -v go || PACKAGES+=" golang-go" missing=1
command -v javac || PACKAGES+=" default-jdk-headless" missing=1
[ "$missing" = 0 ] || { apt-get -qq update; apt-get -qq install -y --no-install-recommends $PACKAGES; }
micromamba create -qy -p "$PWD/conda" -c conda-forge apptainer zstd`;

// The container has the host's loader and C library, but not its temporary folder.
const build = `
cc show.c -o plain
cc show.c -o static -static
cc show.c -o 32-bit -m32
musl-gcc show.c -o musl
for kind in address thread undefined; do cc show.c -o $kind -fsanitize=$kind; done
clang show.c -o memory -fsanitize=memory
install -m 4755 plain setuid
CGO_ENABLED=0 go build -o go-static show.go
CGO_ENABLED=1 go build -o go-cgo show.go cgo.go
javac Show.java
conda/bin/zstd -q input
mkdir -p root/{etc,proc,sys,dev,tmp,var/tmp} mounts
cp --parents -L /bin/sh /bin/cat $(ldd /bin/cat | grep -o '/[^ ]*') root
cp input root`;

let folder: string;
let runCount = 0;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "acme-observe-test-"));
  // Some tests run as another user.
  chmodSync(folder, 0o777);
  for (const [name, text] of Object.entries(sources)) writeFileSync(join(folder, name), text);
  const PACKAGES = "gcc gcc-multilib clang libclang-rt-dev musl-tools openmpi-bin";
  const env = { PACKAGES, DEBIAN_FRONTEND: "noninteractive" };
  await execa("bash", ["-ec", install + build], { cwd: folder, env });
}, 900_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface Setting {
  /** The words that precede acme, or the program if it runs directly. */
  readonly within?: readonly string[];
  readonly options?: readonly string[];
}

function asOrdinaryUser(): Setting {
  const user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  return { within: [`HOME=${folder}`, `ACME_HOME=${folder}/home`, ...user] };
}

function run(words: readonly string[], { within = [] }: Setting) {
  const env = { OMPI_ALLOW_RUN_AS_ROOT: "1", OMPI_ALLOW_RUN_AS_ROOT_CONFIRM: "1" };
  return execa("env", [...within, ...words], { cwd: folder, env, stdin: "ignore" });
}

/** Runs a map of one call, which must succeed. Returns its output, and what was observed. */
async function runMap(command: string, setting: Setting) {
  const name = `run-${runCount++}`;
  const acme = [process.execPath, program];
  const options = ["--input", "0:1", "--local", "-w", "1", "-o", name, ...(setting.options ?? [])];
  await run([...acme, "map", "--command", `${command} {0}`, ...options], setting);
  const { stdout } = await run([...acme, "results", name, "--table", "jsonl"], {});
  const path = join(folder, name, ".acme/.observed");
  const files = existsSync(path) ? readdirSync(path) : [];
  const observed = files.map((file) => readFileSync(join(path, file), "utf8")).join("\n");
  return { output: String(JSON.parse(stdout).result_0), observed };
}

/** @param gap - undefined if the call must be fully observed */
function expectObserved(observed: string, gap: string | undefined): void {
  if (gap !== undefined) expect(observed).toContain(gap);
  else {
    expect(observed).not.toContain('"gaps"');
    expect(observed).toMatch(/input(?:\.zst)?"/);
  }
}

/** Runs a line of a script, and compares its standard output, standard error and exit code. */
async function expectSameInScript(line: string, gap: string | undefined, setting: Setting = {}) {
  writeFileSync(join(folder, "job.sh"), `exec 2>&1\n${line}\necho "exit code $?"\n`);
  const { stdout } = await run(["bash", "job.sh"], setting);
  expect(stdout).toMatch(/text\nexit code 0$/);
  const { output, observed } = await runMap("bash job.sh", setting);
  expect(output).toBe(stdout);
  expectObserved(observed, gap);
}

async function expectSameAsFirst(command: string, gap: string | undefined, setting: Setting = {}) {
  const { stdout } = await run([...command.split(" "), "0"], setting);
  const { output, observed } = await runMap(command, setting);
  expect(output).toBe(stdout);
  expectObserved(observed, gap);
}

describe("the observer does not affect a program, run directly or in a script", () => {
  it.each([
    ["./static", "static is statically linked"],
    ["./32-bit", "32-bit is built for another architecture"],
    ["./musl", "musl has its own loader"],
    ["./address", "address uses a sanitizer"],
    ["./thread", "thread uses a sanitizer"],
    ["./undefined", "undefined uses a sanitizer"],
    // Its runtime is linked into the program.
    ["./memory", "memory opens files without the C library"],
    ["./go-static", "go-static is written in Go"],
    ["./go-cgo", "go-cgo is written in Go"],
    ["mpirun -n 2 --oversubscribe ./plain", "mpirun starts programs elsewhere"],
    ["java Show ./plain", undefined],
    ["java Show ./address", "address uses a sanitizer"],
  ])("%s", async (command, gap) => {
    await expectSameAsFirst(command, gap);
    await expectSameInScript(command, gap);
  });

  it("./setuid, for an ordinary user", async () => {
    await expectSameAsFirst("./setuid", "setuid is setuid", asOrdinaryUser());
    await expectSameInScript("./setuid", "setuid is setuid", asOrdinaryUser());
  });
});

describe("the observer does not affect a script that", () => {
  const preloadAsan = "LD_PRELOAD=$LD_PRELOAD:$(cc -print-file-name=libasan.so)";
  it.each([
    ["sets ASAN_OPTIONS", "ASAN_OPTIONS=detect_leaks=0 ./address", "uses a sanitizer"],
    ["preloads AddressSanitizer", `${preloadAsan} ./plain`, "uses a sanitizer"],
    ["runs a program from conda", "conda/bin/zstd -dc input.zst", undefined],
    ["changes its root", "chroot root /bin/cat input", "chroot starts programs elsewhere"],
  ])("%s", (_, line, gap) => expectSameInScript(line, gap));

  it("starts Apptainer on a bare root folder, for an ordinary user", async () => {
    const line = "PATH=$PWD/conda/bin:$PATH apptainer -s exec --contain --pwd / root cat input";
    await expectSameInScript(line, "apptainer has a command, option, image", asOrdinaryUser());
  });
});

it("the ranks of --ranks do not get the library", async () => {
  writeFileSync(join(folder, "rank.sh"), 'exec 2>&1\necho "preloaded: [$LD_PRELOAD]"\n');
  const { output, observed } = await runMap("sh rank.sh", { options: ["--ranks", "2"] });
  expect(output).toBe("preloaded: []\npreloaded: []");
  expectObserved(observed, "starts programs elsewhere");
});

describe("the observer does not affect a call on a machine that", () => {
  // Each command gets a private mount namespace, with empty folders for the library and its cache.
  const libraries = "/tmp/acme-observe-0";
  const withMounts = (commands: string): Setting => {
    const script = `mkdir -p -m 700 ${libraries}
      mount -t tmpfs -o mode=700 none ${libraries}
      mount -t tmpfs none /dev/shm
      mount -t tmpfs none mounts
      export HOME=$PWD/mounts; unset XDG_CACHE_HOME TMPDIR
      ${commands}
      exec "$@"`;
    return { within: ["unshare", "--mount", "bash", "-ec", script, "bash"] };
  };
  const noexec = (path: string) => `mount -o remount,noexec ${path}\n`;
  const noCompiler = `mkdir mounts/upper mounts/work
    mount -t overlay -o lowerdir=/usr/bin,upperdir=mounts/upper,workdir=mounts/work none /usr/bin
    rm /usr/bin/cc; export PATH=/usr/bin`;
  const fillCache = `"${process.execPath}" "${program}" map --command "true {0}" --input 0:1 \\
    --local -w 1 -o mounts/first >/dev/null 2>&1; rm ${libraries}/*.so\n`;
  const shrink = (size: string) => `mount -o remount,size=${size} ${libraries}\n`;
  const fill = `cat /dev/zero >${libraries}/filler 2>/dev/null || true\n`;

  it.each([
    ["has a noexec home", noexec("mounts"), undefined],
    ["has a noexec home and /tmp", noexec("mounts") + noexec(libraries), undefined],
    ["has no place for code", noexec(libraries) + noexec("/dev/shm"), "does not load"],
    ["has a full /tmp", shrink("4k") + fill, undefined],
    ["has no compiler", noCompiler, "there is no C compiler"],
    ["has no compiler, but a cached library", fillCache + noCompiler, undefined],
  ])("%s", (_, commands, gap) => expectSameInScript("cat input", gap, withMounts(commands)));

  it("fills its /tmp during a call", async () => {
    const line = `${fill}for name in {1..200}; do cat absent-$name 2>/dev/null; done; cat input`;
    await expectSameInScript(line, "records were lost", withMounts(shrink("1m")));
  });

  it("empties its /tmp during a call", async () => {
    const line = `rm -f ${libraries}/*; cat input`;
    await expectSameInScript(line, "records were lost", withMounts(""));
  });
});
