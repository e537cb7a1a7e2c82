// The job id that `acme sbatch --parsable` prints, compared with that of an array.
import { beforeEach, describe, expect, it, vi } from "vitest";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { farmShell } from "./login-shell.js";
import { Pipeline } from "./pipeline.js";
import { patiently } from "./recorded-calls.js";

vi.setConfig({ testTimeout: 600_000, maxConcurrency: 2 });

let starting: Promise<SlurmFarm> | undefined;
let farm: SlurmFarm;

beforeEach(async (context) => {
  starting ??= slurmFarm(context);
  farm = await starting;
});

async function pipeline(submit: "sbatch" | "acme sbatch", ...marks: string[]) {
  const one = new Pipeline(farmShell(farm), submit);
  await one.writeScripts();
  await one.folder.run(`touch steps ${marks.join(" ")}`);
  return one;
}

const commands = ["sbatch", "acme sbatch"] as const;
const succeeded = ["afterany: 1 2 3", "afterok: 1 2 3"];
const stateOf = async (job: string) => (await farm.squeue()).find(({ id }) => id === job)?.state;

describe.concurrent.for(commands)("a pipeline with %s", (command) => {
  it("merges when all indices have succeeded, also in a repeat", async () => {
    const one = await pipeline(command);
    await one.submit();
    expect(await one.merged()).toEqual(succeeded);
    await one.submit();
    expect(await one.merged()).toEqual(succeeded);
  });

  it("merges only after a failed index has been repeated", async () => {
    const one = await pipeline(command, "fail2");
    await one.submit();
    expect(await one.merged()).toEqual(["afterany: 1 3", "afternotok: 1 3"]);
    await one.folder.run("rm fail2");
    await one.submit();
    expect(await one.merged()).toEqual(succeeded);
  });

  it("stops at scancel, and keeps what is done", async () => {
    const one = await pipeline(command, "hold2");
    const job = await one.submit();
    await one.nodeOf(2);
    await farm.run("scancel", [job]);
    expect(await one.merged()).toEqual(["afterany: 1", "afternotok: 1"]);
    const running = () => one.folder.run("squeue --noheader --format=%Z | grep -xF $PWD || true");
    await expect.poll(running, patiently).toEqual([]);
    expect(await one.folder.run("ls began*")).toEqual(["began1", "began2"]);
    if (command === "sbatch") return;
    const status = await one.folder.attempt("acme results .acme-sbatch/array.sh 2>&1");
    expect(status.stdout).toMatch(/state +cancelled.*done +1 /s);
  });

  it("gives a further range its own outcome, while the first still runs", async () => {
    const one = await pipeline(command, "hold2", "fail1");
    const first = await one.submit("--array=1-2%1");
    await one.nodeOf(2);
    const [second = ""] = await one.folder.run(`${command} --parsable --array=3 array.sh`);
    await one.folder.run("rm hold2 began1");
    const [ended] = await farm.jobsReach(second, ["COMPLETED", "FAILED"], 300_000);
    expect(ended?.state).toBe("COMPLETED");
    expect((await one.merged()).join()).toMatch(/^afterany.*afternotok[^,]*$/);
    expect(await one.folder.run("ls began* part*"), first).toEqual([
      "began2",
      "began3",
      "part2",
      "part3",
    ]);
  });
});

describe.for(commands)("a pipeline with %s", (command) => {
  it("merges everything after the node of the running index is lost", async () => {
    const one = await pipeline(command, "hold2");
    await one.submit();
    const node = await one.nodeOf(2);
    await farm.crash(node);
    await one.folder.run("rm hold2");
    try {
      expect(await one.merged()).toEqual(succeeded);
    } finally {
      await farm.start(node);
    }
  });
});

describe.concurrent("the job of acme sbatch --parsable", () => {
  it("is cancelled by acme cancel", async () => {
    const one = await pipeline("acme sbatch", "hold1");
    const job = await one.submit();
    await one.folder.run("acme cancel .acme-sbatch/array.sh");
    expect(await stateOf(job)).toBe("CANCELLED");
  });

  it("cancels a run that is still in the queue before any index starts", async () => {
    const one = await pipeline("acme sbatch");
    await one.folder.run("scancel $(acme sbatch --parsable --begin=now+15 array.sh)");
    const { stdout } = await one.folder.attempt("acme results .acme-sbatch/array.sh --wait 2>&1");
    expect(stdout).toMatch(/state +cancelled/);
    expect(await one.folder.run("ls | grep began || true")).toEqual([]);
  });

  it("does not block a script with --dependency=singleton", async () => {
    const one = await pipeline("acme sbatch");
    await one.submit("--job-name=single --dependency=singleton,afterok:$prepare");
    expect(await one.merged()).toEqual(succeeded);
  });

  it("fails if the step before the array has failed", async () => {
    const one = await pipeline("acme sbatch");
    await one.folder.run("echo false >> prepare.sh; echo old > part0");
    await one.submit("--kill-on-invalid-dep=yes");
    expect(await one.merged()).toEqual(["afterany: old", "afternotok: old"]);
  });

  it("also checks a repeat without --parsable, and updates it", async () => {
    const one = await pipeline("acme sbatch");
    await one.folder.run(
      "seq 3 > numbers; acme sbatch --wait array.sh; sed -i 's/sleep 3; seq 3/sleep 10; seq 4 6/' prepare.sh",
    );
    const repeat = (options: string) =>
      one.folder.attempt(
        `acme sbatch --wait ${options} -d afterok:$(sbatch --parsable prepare.sh) array.sh`,
      );
    expect((await repeat("")).stderr).toMatch(/checks the kept results, has not succeeded/);
    await one.folder.run("seq 3 > numbers");
    await repeat("--update");
    expect(await one.folder.run("cat part*")).toEqual(["4", "5", "6"]);
  });

  it.for([
    ["nothing", "", "1 2 3"],
    ["one index", "fail2", "1 5 3"],
  ] as const)(
    "fails a repeat of %s if the step before changes an input",
    async ([, mark, parts]) => {
      const one = await pipeline("acme sbatch", mark);
      await one.submit();
      await one.merged();
      await one.folder.run("rm -f fail2; sed -i 's/sleep 3; seq 3/sleep 30; seq 4 6/' prepare.sh");
      await one.submit();
      expect(await one.merged()).toEqual([`afterany: ${parts}`, `afternotok: ${parts}`]);
      const { stderr } = await one.folder.attempt("acme sbatch array.sh");
      expect(stderr).toContain("numbers changed");
    },
  );

  it.for([
    ["changes an input", "seq 4 6 > numbers", "4 5 6"],
    ["deletes the outputs", "rm part* began*", "1 2 3"],
  ] as const)("waits for --update if the step before %s", async ([, change, parts]) => {
    const one = await pipeline("acme sbatch");
    await one.submit();
    await one.merged();
    await one.folder.run(`sed -i '$s/.*/sleep 30; ${change}/' prepare.sh`);
    await one.submit("--update");
    expect(await one.merged()).toEqual([`afterany: ${parts}`, `afterok: ${parts}`]);
    // SLURM would hold the requeued job back for two minutes.
    const [last] = await one.folder.run("stat --format=%Y part3");
    expect(Date.now() / 1_000 - Number(last)).toBeLessThan(45);
  });

  it("refuses a dependency on one index of the job, but not of an array", async () => {
    const one = await pipeline("acme sbatch", "hold1");
    const job = await one.submit();
    const after = (id: string) =>
      one.folder.attempt(`acme sbatch --dry-run --dependency=afterok:${id}_1 prepare.sh`);
    expect((await after(job)).stderr).toContain(`job ${job} is no array`);
    const [array = ""] = await one.folder.run("sbatch --parsable --hold array.sh");
    expect((await after(array)).exitCode).toBe(0);
    await one.folder.run(`scancel ${array} ${job}`);
    await one.merged();
  });

  it("leaves a partition that accepts the job, but would never start it", async ({
    onTestFinished,
  }) => {
    await farm.run("scontrol", ["create", "PartitionName=brief", "Nodes=ALL", "MaxTime=2"]);
    onTestFinished(
      async () => void (await farm.run("scontrol", ["delete", "PartitionName=brief"])),
    );
    const one = await pipeline("acme sbatch");
    await one.submit("--partition=brief --time=2");
    expect(await one.merged()).toEqual(succeeded);
  });

  it("has nothing to repeat if the step before has filled its glob", async () => {
    const one = await pipeline("acme sbatch");
    await one.folder.run(`
      mkdir raw; echo 'cp -n numbers raw/a.txt; cp -n numbers raw/b.txt' >> prepare.sh
      echo 'all=(raw/*.txt); cat $all' >> array.sh`);
    await one.submit();
    expect(await one.merged()).toEqual(succeeded);
    const { stderr } = await one.folder.attempt("acme sbatch array.sh");
    expect(stderr).toContain("have succeeded before");
    const inserted = await one.folder.attempt("touch raw/0.txt; acme sbatch array.sh");
    expect(inserted.stderr).toContain("are outdated: raw/0.txt is new");
  });

  it("is not submitted if the outputs are gone", async () => {
    const one = await pipeline("acme sbatch");
    await one.submit();
    await one.merged();
    const refused = await one.folder.attempt("rm part2 began2; acme sbatch --parsable array.sh");
    expect([refused.stdout, refused.stderr]).toEqual([
      "",
      expect.stringMatching(/index 2 .* is missing/),
    ]);
  });

  it("can be cancelled and replaced at once, after an edit", async () => {
    const one = await pipeline("acme sbatch", "hold1");
    const job = await one.submit();
    await one.nodeOf(1);
    await one.folder.run(`scancel ${job}; sed -i /hold/d array.sh`);
    await one.merged();
    await one.submit();
    expect(await one.merged()).toEqual(succeeded);
  });

  it("waits again if it starts too early", async () => {
    const one = await pipeline("acme sbatch", "hold1");
    const job = await one.submit();
    await one.nodeOf(1);
    // The run sets the dependency again whenever it submits jobs, possibly before SLURM starts this one.
    const startEarly = async () => {
      const shown = await farm.run("scontrol", ["show", "job", job]);
      if (/Dependency=afterany.*Restarts=0/s.test(shown)) {
        await farm.run("scontrol", ["update", `JobId=${job}`, "Dependency="]);
      }
      return shown;
    };
    await expect.poll(startEarly, patiently).toMatch(/Dependency=afterany.*Restarts=1/s);
    await one.folder.run("rm hold1");
    expect(await one.merged()).toEqual(succeeded);
  });

  it("fails when all processes and jobs of the run are gone", async () => {
    const one = await pipeline("acme sbatch", "hold2");
    const job = await one.submit();
    await one.nodeOf(2);
    await one.folder.run(`
      id=$(grep -o '"id": *"[^"]*' .acme-sbatch/array.sh/.acme/detached.json | cut -d'"' -f4 | cut -c-13)
      kill -9 $(grep -o '"pid": *[0-9]*' $ACME_HOME/detached/run-$id/owner-*.json | grep -o '[0-9]*$')
      scancel $(squeue --noheader --format='%F %Z' | grep -F " $PWD" | cut -d' ' -f1 | grep -vxFf steps -e ${job})`);
    expect(await one.merged()).toEqual(["afterany: 1", "afternotok: 1"]);
    expect(await stateOf(job)).toBe("FAILED");
  });
});
