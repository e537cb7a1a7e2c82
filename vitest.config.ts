import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer } from "vitest/node";

const conditions = ["@acme/source"];
const fromSource = { resolve: { conditions }, ssr: { resolve: { conditions } } };

/** The soak checks bounds on time, which work beside a test would spoil. */
const isSoak = process.env.ACME_TEST_SOAK === "1";

/** Tests with processes wait for them a third of the time, and often at once, so three would leave a core idle. */
const sideBySide = isSoak ? 1 : 4;

const compareBytes = "packages/protocol/src/fixtures/compare-bytes.ts";
const startInEmptyFolder = "packages/map/src/fixtures/start-in-empty-folder.ts";

const endToEnd = {
  server: { deps: { external: [/\/dist\//] } },
  globalSetup: ["e2e/src/slurm/end-farm.ts"],
  setupFiles: ["e2e/src/own-home.ts", compareBytes],
  testTimeout: 120_000,
  hookTimeout: 120_000,
  // What processes do takes long on a busy machine.
  expect: { poll: { timeout: 20_000 } },
};

/** They look at what their process has done or holds, so each has one of its own. */
const inFreshProcess = [
  "packages/futures/src/shell/dropped-futures.test.ts",
  "packages/protocol/src/key.test.ts",
  "packages/worker/src/exec/garbage.test.ts",
];

const unit = {
  ...fromSource,
  test: {
    setupFiles: [
      "packages/protocol/src/fixtures/seed-properties.ts",
      compareBytes,
      startInEmptyFolder,
    ],
    // Ends what hangs; a slow machine takes ten times as long as a fast one that has nothing else to do.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // In one group with the end-to-end tests, whose waits they fill, so that no core idles between the two.
    maxWorkers: sideBySide,
    sequence: { groupOrder: 1 },
  },
};

/** Thorough rather than quick: many programs, many histories, other surroundings, real timeouts. */
const long = [
  "e2e/src/{cluster-processes,fuzz,memory,packaging,reference,rerun,sim}/**/*.test.ts",
  "e2e/src/client/large-maps.test.ts",
  "e2e/src/client/{local-setup,nested,polling,process,report,shared}.test.ts",
  "e2e/src/client/{silent-scheduler,surroundings,users-process}.test.ts",
  "e2e/src/cli/{log-and-debug,map-command,map-inputs,map-workbook,top,unread-output}.test.ts",
  "e2e/src/map/{acme-rules,folder-troubles,golden,interrupt,terminal}.test.ts",
  "e2e/src/map/{call-needs,call-requests,detach,packed,stopped-calls,task-context,usage}.test.ts",
  "e2e/src/docs/{pages,readme}.test.ts",
  "e2e/src/resilience/{kill,shared-file-systems}.test.ts",
  "e2e/src/resilience/{full-run-disk,full-spill-disk,shared-pages}.test.ts",
  "e2e/src/security/{colleagues,commands,secrets}.test.ts",
  "e2e/src/code-rules/linters.test.ts",
  "examples/*/src/*.test.ts",
  // They need what takes long to install or start: Dask, MPI, Spark, a browser, ssh, another Node.
  "e2e/src/{mpi,python,spark}/**/*.test.ts",
  "e2e/src/{cli,security}/python.test.ts",
  "e2e/src/backend/contract.test.ts",
  "e2e/src/dashboard/{frames,page,page-calls}.test.ts",
  "e2e/src/map/report-{arrays,causes,filter,plots,results}.test.ts",
];

/** The same of one package. */
const longUnits = [
  "packages/acme/src/runs/results-rows.test.ts",
  "packages/map/src/command/run-command.test.ts",
  "packages/map/src/session/result-files.test.ts",
  "packages/map/src/session/{consolidate,folder-truth}.test.ts",
  "packages/comm/src/{slow-handshake,slow-link,transports/transports}.test.ts",
  "packages/hdf5/src/*/{encode-file,encode-virtual,filled-group,publish-file}.test.ts",
  "packages/jobqueue/src/detached/busy-queue.test.ts",
  "packages/scheduler/src/core/policy/scheduling-cases.test.ts",
  "packages/scheduler/src/scenarios/chaos.test.ts",
  "packages/serialize/src/acceptance/*.test.ts",
  "packages/serialize/src/functions/{free-variables,sent-often,shipping}.test.ts",
  "packages/serialize/src/load/{loading,stored-modules}.test.ts",
  "packages/worker/src/exec/{deaths,edited-modules,executors,hand-over,seceding}.test.ts",
  "packages/worker/src/exec/profile/sampler.test.ts",
  "packages/worker/src/scenarios/random.test.ts",
];

/** Unit tests that measure speed, which only the soak runs. */
const speed = ["packages/*/src/**/*.speed.test.ts"];

/** Gigabytes of data, minutes of kills or of load, and repeats. CI has smaller tests of the same features. */
const soak = [
  "e2e/src/resilience/{busy-loop,gigabytes,much-data,open-files,service,ten-kills}.test.ts",
  "e2e/src/resilience/scheduler-killed.test.ts",
  "e2e/src/python/{conformance,crossing,own-workers}.test.ts",
  "e2e/src/rerun/{array-samples,chosen-studies,javascript-edits}.test.ts",
  "e2e/src/dashboard/{activities,dashboard-link}.test.ts",
  "e2e/src/functions/newest-node.test.ts",
  "e2e/src/client/{forgotten-futures,new-scheduler,no-idle-slots}.test.ts",
  "e2e/src/map/{chaos,large-report,many-calls,memory,million-rows,packed-many}.test.ts",
  "e2e/src/map/packed-updates.test.ts",
  "e2e/src/map/report-{page,search}.test.ts",
  "e2e/src/fuzz/fuzz.test.ts",
  "e2e/src/cli/connect.test.ts",
  "e2e/src/rerun/{array-indices,earlier-versions}.test.ts",
];

/** What everybody does on SLURM, and one try of each other batch system. */
const onSlurm = [
  "e2e/src/slurm/{allocation,cluster,doctor,sbatch,setup,takeover}.test.ts",
  "e2e/src/slurm/{python-maps,wheel-with-node}.test.ts",
  "e2e/src/batch-systems/**/*.test.ts",
];

const systems = join(import.meta.dirname, "e2e/systems");

/** What a system names, `pnpm test:all` alone runs, wherever it stands. */
const ofSystems = readdirSync(systems)
  .filter((file) => file.endsWith(".json"))
  .flatMap((file): string[] => JSON.parse(readFileSync(join(systems, file), "utf8")).tests)
  .map((test) => posix.join("e2e/src/systems", test));

/** They take longest, so they begin first, lest one of them ends alone. */
const longest = [
  "packaging/",
  "python/front",
  "python/wheel",
  "docs/pages",
  "spark/spark",
  "resilience/",
  "rerun/",
  "fuzz/",
  "sim/sim",
  "functions/newest-node",
  "security/com",
  "cluster-processes/",
];

class LongestFirst extends BaseSequencer {
  override async sort(files: Parameters<BaseSequencer["sort"]>[0]) {
    const rank = (path: string) => {
      const at = longest.findIndex((part) => path.includes(`/e2e/src/${part}`));
      return at < 0 ? longest.length : at;
    };
    const others = await super.sort(files);
    return others.sort((a, b) => rank(a.moduleId) - rank(b.moduleId));
  }
}

/** File for a machine-readable report; named by whoever counts the tests. */
const report = process.env.ACME_TEST_REPORT;

/** For the clusters that tests start, so that they neither see nor leave any of the user's. */
const home = mkdtempSync(join(tmpdir(), "acme-test-home-"));
process.env.ACME_HOME = home;
process.on("exit", () => rmSync(home, { recursive: true, force: true }));

// Unit tests run from source with no build; end-to-end tests use what users get: the built
// packages, loaded by node itself. Which of these projects run together, scripts/test-sets.json says.
export default defineConfig({
  test: {
    globalSetup: "./scripts/bundle.mjs",
    sequence: { sequencer: LongestFirst },
    reporters: report ? ["default", ["json", { outputFile: report }]] : ["default"],
    projects: [
      {
        ...unit,
        test: {
          ...unit.test,
          name: "unit",
          include: ["packages/*/src/**/*.test.ts"],
          exclude: [...inFreshProcess, ...longUnits, ...speed],
          // Loading the same source again for each file took longer than the tests.
          isolate: false,
        },
      },
      { ...unit, test: { ...unit.test, name: "unit-fresh", include: inFreshProcess } },
      { ...unit, test: { ...unit.test, name: "speed", include: speed } },
      {
        ...unit,
        test: {
          ...unit.test,
          name: "unit-long",
          include: longUnits,
          isolate: false,
        },
      },
      {
        test: {
          ...endToEnd,
          name: "e2e",
          include: ["e2e/{src,bench,conformance}/**/*.test.ts", "examples/*/src/**/*.test.ts"],
          // No folder is left out as a whole: a file that nobody has named runs here.
          exclude: [...long, ...soak, ...onSlurm, ...ofSystems],
          // Loading acme and warming up its code again took longer than the tests of many files.
          isolate: false,
          maxWorkers: sideBySide,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "e2e-long",
          include: long,
          exclude: [...soak, ...ofSystems],
          maxWorkers: sideBySide,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "systems",
          include: ofSystems,
          maxWorkers: 1,
          sequence: { groupOrder: 4 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "slurm",
          include: onSlurm,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "soak",
          include: soak,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
    ],
  },
});
