// The entries of e2e/results/systems.md: each file of e2e/systems describes a system, which is set up
// here, and the tests that run on it.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { repository } from "../harness/circumstances.js";
import { type EnvironmentName, installShared } from "../harness/python-environments.js";
import { skipRefusal } from "../skip-with-reason.js";
import { type Entry, type Observed, runVitest, vitestCommand } from "./entry.js";

/** What a file of e2e/systems says. */
interface OutsideSystem {
  /** Code name of the release of Debian that it comes from; without one, tests set it up here. */
  readonly debian?: string;
  /** What is installed there; the record names their versions. */
  readonly packages: readonly string[];
  /** The environment of Python that its tests make here; the record names those versions too. */
  readonly environment?: EnvironmentName;
  /** Files, from e2e/src/systems. */
  readonly tests: readonly string[];
}

const debian = `${repository}e2e/systems/debian`;

/** What `debian` says by its exit code: this machine cannot have the system. */
const cannotCode = 3;

export function systemEntries(): Entry[] {
  const names = readdirSync(`${repository}e2e/systems`).flatMap(
    (file) => /^(.*)\.json$/.exec(file)?.[1] ?? [],
  );
  return names.map((name) => {
    const definition = `e2e/systems/${name}.json`;
    const system: OutsideSystem = JSON.parse(readFileSync(repository + definition, "utf8"));
    return {
      name: `systems/${name}`,
      files: [definition, ...testFiles(system)],
      run: (signal) => testSystem(name, system, signal),
    };
  });
}

const testFiles = ({ tests }: OutsideSystem) => tests.map((file) => join("e2e/src/systems", file));

async function testSystem(
  name: string,
  system: OutsideSystem,
  signal: AbortSignal,
): Promise<Observed> {
  const { debian: release, packages } = system;
  if (release !== undefined) {
    const { exitCode, failed, stderr } = await execa(debian, ["make", release, name, ...packages], {
      stderr: ["pipe", "inherit"],
      reject: false,
      cancelSignal: signal,
    });
    const why = stderr.slice(stderr.lastIndexOf("debian: "));
    if (failed) return { failures: [exitCode === cannotCode ? skipRefusal + why : stderr] };
  }
  const command = within(name, release, vitestCommand("systems", testFiles(system)));
  // A root has no network.
  const env = release === undefined ? {} : { NODE_EXTRA_CA_CERTS: undefined };
  const observed = await runVitest({ command, env, signal });
  // After a failure, the packages may be missing.
  if (observed.failures.length > 0) return observed;
  return { ...observed, versions: await versions(name, system) };
}

/** Returns the command that runs another where the system is. */
function within(name: string, release: string | undefined, command: readonly string[]) {
  return release === undefined ? command : [debian, "run", release, name, ...command];
}

/** Of those packages that are there: a machine without dpkg has its programs from elsewhere. */
async function versions(name: string, { debian: release, packages, environment }: OutsideSystem) {
  const ask = async (command: readonly string[], names: readonly string[]) => {
    if (names.length === 0) return [];
    const options = { reject: release !== undefined, lines: true } as const;
    const [file = "", ...args] = within(name, release, [...command, ...names]);
    const { stdout } = await execa(file, args, options);
    return stdout.map((line) => line.split(" "));
  };
  const query = ["dpkg-query", "--show", "--showformat=$" + "{Package} $" + "{Version}\\n"];
  const ofDebian = packages.filter((each) => !each.includes(":"));
  const ofPython = packages.flatMap((each) => /^pypi:([\w.-]+)/.exec(each)?.[1] ?? []);
  const program = `import sys; from importlib.metadata import version
for name in sys.argv[1:]: print(name, version(name))`;
  return {
    ...Object.fromEntries(await ask(query, ofDebian)),
    ...Object.fromEntries(await ask(["python3", "-c", program], ofPython)),
    ...(environment !== undefined && installShared(environment).versions),
  };
}
