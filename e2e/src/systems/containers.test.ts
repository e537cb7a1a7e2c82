// Commands, array scripts and Python functions in real containers give the outputs that they give without acme. A
// repeat and new notes cost nothing, a corrected input costs its call, and a rebuilt image costs all.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { AcmeCommand, program } from "../harness/acme-command.js";
import { repository } from "../harness/circumstances.js";
import { slurmFarm } from "../slurm/farm.js";
import {
  apptainerEnvironment,
  buildImage,
  type Flavour,
  importImage,
  podman,
  podmanImage,
  privatePodman,
  setUpContainers,
} from "./container-images.js";

vi.setConfig({ testTimeout: 600_000 });
beforeAll(setUpContainers, 900_000);

/** A project with its data and images beside it, as on a cluster. */
class Study {
  readonly root: string;
  readonly acme: AcmeCommand;
  readonly #env: Record<string, string>;

  constructor(parent = tmpdir(), env: Record<string, string> = {}) {
    this.root = mkdtempSync(join(parent, "acme-containers-"));
    onTestFinished(() => rmSync(this.root, { recursive: true, force: true }));
    this.#env = { ...env, ...apptainerEnvironment };
    this.acme = new AcmeCommand(join(this.root, "study"), this.#env);
    for (const name of ["images", "study"]) mkdirSync(join(this.root, name));
    for (const n of [1, 2, 3]) this.write(`../bids/sub-${n}/volume.txt`, `${n}\n`);
  }

  write(name: string, text: string): void {
    const path = join(this.acme.cwd, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }

  async shell(script: string): Promise<string> {
    return (await execa("bash", ["-ec", script], { cwd: this.acme.cwd, env: this.#env })).stdout;
  }

  async values(): Promise<string> {
    return (await this.acme.table("out")).map((row) => `${row.result_0}`.trim()).join("\n");
  }

  /** When each call of the run in `out` has ended, by its number. */
  ends(): Map<number, number> {
    const lines = this.acme
      .lines("out/.acme/manifest.ndjson")
      .map((line) => JSON.parse(line || "{}"));
    return new Map(lines.flatMap(({ i, t }) => (i === undefined ? [] : [[i, t]])));
  }
}

interface Case {
  /** The command of acme, which computes subjects 1 to 3 into `out`. */
  readonly words: readonly string[];
  readonly image: RegExp;
  readonly isObserved: boolean;
  build(factor: number): Promise<void>;
  /** The outputs of acme's calls, and those without acme. */
  outputs(): Promise<string>;
  plain(): Promise<string>;
}

async function expectUpdates(study: Study, one: Case): Promise<void> {
  const { acme } = study;
  const run = (...flags: string[]) => acme.run(one.words[0] ?? "", ...flags, ...one.words.slice(1));
  const computed = async (...flags: string[]) => {
    const before = study.ends();
    const { exitCode, stderr } = await run(...flags);
    expect(exitCode, stderr).toBe(0);
    return [...study.ends()].flatMap(([id, t]) => (before.get(id) === t ? [] : id)).sort();
  };
  const expectOutputs = async (numbers: string) => {
    const expected = numbers.replaceAll(" ", "\n");
    expect([await one.outputs(), await one.plain()]).toEqual([expected, expected]);
  };
  const expectStop = async (reason: RegExp, ...flags: string[]) => {
    const { exitCode, stderr } = await run(...flags);
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(reason)]);
  };
  await one.build(10);
  expect(await computed()).toEqual([0, 1, 2]);
  study.write("notes.txt", "Subject 2 has moved.\n");
  await study.shell("find ../images -name '*.sif' -exec touch {} +");
  expect(await computed()).toEqual([]);
  await expectOutputs("10 20 30");

  study.write("../bids/sub-2/volume.txt", "5\n");
  if (one.isObserved) expect(await computed("--update")).toEqual([1]);
  else {
    await expectStop(/sub-2\/volume\.txt changed/);
    await acme.run("redo", "out");
    expect(await computed("--update")).toContain(1);
  }
  await expectOutputs("10 50 30");

  await one.build(20);
  expect((await acme.run("results", "out")).stderr).toMatch(one.image);
  await expectStop(one.image);
  expect(await computed("--update")).toEqual([0, 1, 2]);
  await expectOutputs("20 100 60");
}

const locally = ["--input", "[1,2,3]", "--local", "-w", "1", "-o", "out"];

function commandCase(study: Study, line: string) {
  return {
    words: ["map", "--command", line, ...locally],
    outputs: () => study.values(),
    plain: () => study.shell(`for n in 1 2 3; do ${line.replaceAll("{0}", "$n")}; done`),
  };
}

describe.each<Flavour>(["new-glibc", "old-glibc", "musl"])("with %s", (flavour) => {
  const isObserved = flavour !== "musl";

  it("a command", async () => {
    const study = new Study();
    const line = `apptainer exec --containall --bind ${study.root}/bids:/data ../images/lab.sif`;
    await expectUpdates(study, {
      ...commandCase(study, `${line} scale /data/sub-{0}/volume.txt`),
      ...{ isObserved, image: /the image \S*lab\.sif changed/ },
      build: (factor) => buildImage(`${study.root}/images/lab.sif`, flavour, factor),
    });
  });

  it("an array script on SLURM", async (context) => {
    const farm = await slurmFarm(context);
    const study = new Study(farm.shared, farm.env);
    study.write(
      "job.sh",
      `#!/bin/bash
#SBATCH --array=1-3 --mem=300M --time=5 --output=logs/%A_%a.out
set -e
subject=$(sed -n "\${SLURM_ARRAY_TASK_ID}p" subjects.txt)
mkdir -p "$1"
apptainer exec --cleanenv -B ${study.root}/bids:/data:ro -B "$1":/out ../images/latest.sif \\
  scale /data/$subject/volume.txt /out/$subject.txt\n`,
    );
    study.write("subjects.txt", "sub-1\nsub-2\nsub-3\n");
    await study.shell("mkdir logs");
    await expectUpdates(study, {
      words: ["sbatch", "--wait", "--output-dir", "out", "job.sh", "derivatives"],
      ...{ isObserved, image: /the image \S*latest\.sif changed/ },
      async build(factor) {
        await buildImage(`${study.root}/images/lab-${factor}.sif`, flavour, factor);
        await study.shell(`ln -sf lab-${factor}.sif ../images/latest.sif`);
      },
      outputs: () => study.shell("cat derivatives/*"),
      plain: () => study.shell("sbatch -Q --wait job.sh ../plain; cat ../plain/*"),
    });
  });
});

it("what Apptainer looks up itself, and the variables of a mounted script", async () => {
  const study = new Study();
  await buildImage(`${study.root}/images/lab.sif`, "new-glibc", 10);
  const start = `apptainer exec -B ${study.root}/bids:/data,code:/code`;
  const lines = [
    "--pwd /data/latest ../images/lab.sif scale volume.txt",
    "--env PREPEND_PATH=/code/bin ../images/lab.sif scale /data/sub-3/volume.txt",
    "../images/lab.sif sh /code/rate.sh",
  ];
  const cases = lines.map((line, at) => `${at + 1}) ${start} ${line};;`);
  study.write("job.sh", `case $1 in\n${cases.join("\n")}\nesac\n`);
  study.write("code/rate.sh", "echo 0$RATE\n");
  const update = (before: string) =>
    study.shell(
      `${before} node ${program} map --command 'sh job.sh {0}' -i 1:4 --local -o out --update`,
    );
  await update("ln -s sub-1 ../bids/latest; mkdir code/bin;");
  expect(await study.values()).toBe("10\n30\n0");
  study.write("code/bin/scale", "#!/bin/sh\necho 7\n");
  await update("ln -sfn sub-2 ../bids/latest;");
  expect(await study.values()).toBe("20\n7\n0");
  await update("RATE=5");
  expect(await study.values()).toBe("20\n7\n05");
});

it("the variables of a container that is not observed", async () => {
  const study = new Study();
  await buildImage(`${study.root}/images/lab.sif`, "new-glibc", 10);
  study.write("job.sh", "apptainer exec -C ../images/lab.sif sh -c 'echo 0$RATE'");
  const flags = "-i 1:2 --local -o out --update --no-observe";
  for (const rate of [4, 6]) {
    await study.shell(
      `APPTAINERENV_RATE=${rate} node ${program} map --command 'sh job.sh {0}' ${flags}`,
    );
    expect(await study.values()).toBe(`0${rate}`);
  }
});

it("a script on the PATH, with a sandbox folder in an installation", async () => {
  const study = new Study();
  const prefix = `${study.root}/apps/lab/1.0`;
  const start = `apptainer exec -B ${study.root}/bids:/data ${prefix}/share/image scale "$@"`;
  study.write("../apps/lab/1.0/bin/scale", `#!/bin/sh\nexec ${start}\n`);
  mkdirSync(`${prefix}/share`);
  study.write("fit.sh", `PATH=${prefix}/bin:$PATH\nscale /data/sub-$1/volume.txt\n`);
  await expectUpdates(study, {
    ...commandCase(study, "sh fit.sh {0}"),
    ...{ isObserved: true, image: /the image \S*share\/image changed/ },
    build: (factor) => buildImage(`${prefix}/share/image`, "new-glibc", factor),
  });
});

function pythonCase(study: Study, start: string) {
  study.write("python", `#!/bin/sh\nexec ${start} python3 "$@"\n`);
  study.write(
    "analysis.py",
    `def fit(n):
    return int(open(f"/data/sub-{n}/volume.txt").read()) * int(open("/opt/lab/factor").read())\n`,
  );
  const loop = "import analysis\nfor n in 1, 2, 3: print(analysis.fit(n))";
  return {
    words: ["map", "analysis.py#fit", "--python", "./python", ...locally],
    outputs: () => study.values(),
    plain: () => study.shell(`./python -Bc '${loop}'`),
  };
}

it("a Python function behind a wrapper", async () => {
  const study = new Study();
  const binds = `${repository},${study.root},${study.root}/bids:/data`;
  await expectUpdates(study, {
    ...pythonCase(study, `apptainer exec -B ${binds} ../images/lab.sif`),
    ...{ isObserved: true, image: /the image \S*lab\.sif changed/ },
    build: (factor) => buildImage(`${study.root}/images/lab.sif`, "python", factor),
  });
});

it("acme itself in an image that it cannot see", async () => {
  const study = new Study();
  // Node hangs when it examines a file that the squashfuse of conda-forge serves, so this is a sandbox folder.
  const image = `${study.root}/images/lab`;
  const libraries = await study.shell(`ldd ${process.execPath} | grep -o '/[^ ]*'`);
  const binds = [repository, study.acme.cwd, `${study.root}/bids:/data`];
  const start = [
    `apptainer exec --contain --pwd ${study.acme.cwd}`,
    ...[...binds, process.execPath, ...libraries.split("\n")].map((one) => `-B ${one}`),
    `${image} ${process.execPath} ${program}`,
    `map --command 'scale /data/sub-{0}/volume.txt' --input 1,2,3 --local -w 1 -o out`,
  ].join(" ");
  await buildImage(image, "new-glibc", 10);
  await study.shell(start);
  expect(await study.shell(`${start} 2>&1`)).not.toContain("computed 3");
  await buildImage(image, "new-glibc", 20);
  expect(await study.shell(`! ${start} 2>&1`)).toMatch(/the image \S*lab changed/);
  await study.shell(`${start} --update`);
  expect(await study.values()).toBe("20\n40\n60");
});

describe("in Podman", () => {
  function podmanStudy(flavour: Flavour) {
    const store = mkdtempSync(join(tmpdir(), "acme-podman-"));
    onTestFinished(() => rmSync(store, { recursive: true, force: true }));
    const study = new Study(tmpdir(), privatePodman(store));
    const common = {
      ...{ isObserved: false, image: /the image localhost\/lab:latest of \S*podman changed/ },
      build: (factor: number) => importImage(store, flavour, factor),
    };
    const start = `${podman} run --rm --pull never -v ${study.root}/bids:/data`;
    return { study, common, start };
  }

  it("a command, also on a machine that lacks the image", async () => {
    const { study, common, start } = podmanStudy("new-glibc");
    const line = `${start} ${podmanImage} scale /data/sub-{0}/volume.txt`;
    await expectUpdates(study, { ...common, ...commandCase(study, line) });
    await study.shell(`${podman} untag ${podmanImage}`);
    const { exitCode, stderr } = await study.acme.run("resume", "out", "--local");
    expect(exitCode, stderr).toBe(0);
  });

  it("a Python function", async () => {
    const { study, common, start } = podmanStudy("python");
    const mounts = [repository, study.root].map((one) => `-v ${one}:${one}`).join(" ");
    const line = `${start} -i ${mounts} -w "$PWD" ${podmanImage}`;
    const one = { ...common, ...pythonCase(study, line) };
    await one.build(10);
    await study.acme.run(...one.words);
    await one.build(20);
    expect((await study.acme.run(...one.words)).stderr).toMatch(one.image);
    await study.acme.run(...one.words, "--update");
    expect([await one.outputs(), await one.plain()]).toEqual(Array(2).fill("20\n40\n60"));
  });
});
