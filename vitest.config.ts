import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, posix } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer } from "vitest/node";

const conditions = ["@acme/source"];
const fromSource = { resolve: { conditions }, ssr: { resolve: { conditions } } };

/** They start processes: two at a time keep two cores busy. */
const endToEnd = {
  server: { deps: { external: [/\/dist\//] } },
  globalSetup: ["e2e/src/slurm/end-farm.ts"],
  setupFiles: ["e2e/src/own-home.ts"],
  testTimeout: 120_000,
  hookTimeout: 120_000,
  // What processes do takes long on a busy machine.
  expect: { poll: { timeout: 20_000 } },
};

/** They look at what their process has done or holds, so each has one of its own. */
const inFreshProcess = [
  "packages/client/src/shell/dropped-futures.test.ts",
  "packages/protocol/src/key.test.ts",
  "packages/serialize/src/calls/get-ready.test.ts",
  "packages/worker/src/exec/garbage.test.ts",
];

const unit = {
  ...fromSource,
  test: {
    setupFiles: ["packages/protocol/src/fixtures/seed-properties.ts"],
    // Ends what hangs; a slow machine takes ten times as long as a fast one that has nothing else to do.
    testTimeout: 60_000,
    maxWorkers: Math.max(2, availableParallelism() - 1),
    sequence: { groupOrder: 1 },
  },
};

/** They measure time or memory, which work beside them would spoil: first, and one by one. */
const measuring = [
  "e2e/src/map/many-calls.test.ts",
  "e2e/src/memory/**/*.test.ts",
  "e2e/src/resilience/{busy-loop,kill}.test.ts",
];

/** Thorough rather than quick: many programs, many histories, other surroundings. */
const long = [
  "e2e/src/{fuzz,mpi,pack,sim,spark}/**/*.test.ts",
  "e2e/src/backend/contract.test.ts",
  "e2e/src/client/{new-scheduler,surroundings}.test.ts",
  "e2e/src/front/{connect,map-command,page}.test.ts",
  "e2e/src/functions/younger-nodes.test.ts",
  "e2e/src/map/{acme-rules,chaos,folder-troubles,golden,interrupt,memory,terminal}.test.ts",
  "e2e/src/map/stopped-calls.test.ts",
  "e2e/src/python/{abcpy,client-on-dask,conformance,crossing,dask-scheduler}.test.ts",
  "e2e/src/python/{failed-transfers,js-from-python,map-calls,mixed,numpy}.test.ts",
  "e2e/src/readme/{pages,readme}.test.ts",
  "e2e/src/rerun/**/*.test.ts",
  "e2e/src/resilience/{full-spill-disk,much-data,open-files,service,shared-pages,ten-kills}.test.ts",
  "e2e/src/security/commands.test.ts",
  "examples/{connectome,other-languages}/src/*.test.ts",
];

/** The same of one package. */
const longUnits = [
  "packages/client/src/parallel-map/folder/consolidate.test.ts",
  "packages/scheduler/src/scenarios/chaos.test.ts",
  "packages/serialize/src/acceptance/*.test.ts",
  "packages/worker/src/exec/profile/sampler.test.ts",
  "packages/worker/src/scenarios/random.test.ts",
];

/** What everybody does on SLURM. */
const usualOnSlurm = "e2e/src/slurm/{adapt,cluster,doctor,setup}.test.ts";

/** The demo's job, and one try of each other system that needs a batch system. */
const onceOnSlurm = ["e2e/src/slurm/connectome.test.ts", "e2e/src/queues/**/*.test.ts"];

const systems = join(import.meta.dirname, "e2e/systems");

/** What a system names, `pnpm test:systems` alone runs, wherever it stands. */
const ofSystems = readdirSync(systems)
  .filter((file) => file.endsWith(".json"))
  .flatMap((file): string[] => JSON.parse(readFileSync(join(systems, file), "utf8")).tests)
  .map((test) => posix.join("e2e/src/systems", test));

/** They take longest, so they begin first, lest one of them ends alone. */
const longest = [
  "readme/pages",
  "pack/",
  "spark/spark",
  "resilience/",
  "fuzz/",
  "sim/sim",
  "functions/younger-nodes",
  "python/conformance",
  "map/chaos",
  "security/com",
  "commands/",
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
// packages, loaded by node itself. Which of these projects run together, scripts/test.mjs says.
export default defineConfig({
  test: {
    globalSetup: "./scripts/bundle.mjs",
    sequence: { sequencer: LongestFirst },
    reporters: report ? ["default", ["json", { outputFile: report }]] : ["default"],
    projects: [
      {
        test: {
          ...endToEnd,
          name: "measuring",
          include: measuring,
          maxWorkers: 1,
          sequence: { groupOrder: 0 },
        },
      },
      {
        ...unit,
        test: {
          ...unit.test,
          name: "unit",
          include: ["packages/*/src/**/*.test.ts"],
          exclude: [...inFreshProcess, ...longUnits],
          // Loading the same source again for each file took longer than the tests.
          isolate: false,
        },
      },
      { ...unit, test: { ...unit.test, name: "unit-fresh", include: inFreshProcess } },
      { ...unit, test: { ...unit.test, name: "unit-long", include: longUnits } },
      {
        test: {
          ...endToEnd,
          name: "e2e",
          include: ["e2e/{src,bench,conformance}/**/*.test.ts", "examples/*/src/**/*.test.ts"],
          // No folder is left out as a whole: a file that nobody has named runs here.
          exclude: [...measuring, ...long, usualOnSlurm, ...onceOnSlurm, ...ofSystems],
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "e2e-long",
          include: long,
          exclude: ofSystems,
          maxWorkers: 2,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "systems",
          include: ofSystems,
          maxWorkers: 1,
          sequence: { groupOrder: 5 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "slurm",
          include: [usualOnSlurm],
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          ...endToEnd,
          name: "slurm-long",
          include: onceOnSlurm,
          maxWorkers: 1,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
