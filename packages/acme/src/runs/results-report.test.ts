// The output of `acme results` for runs that are complete, tidied, or missing files.
import { copyFileSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { each, ParallelMap } from "@acme/map";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { resultsCommand } from "./results-report.js";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "acme-results-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
});

const quiet = { debug: true, progress: false, logfile: false } as const;

async function outputOf(flags: Parameters<typeof resultsCommand>[1] = {}): Promise<string> {
  let text = "";
  const { lines } = await resultsCommand(folder, flags, (more) => {
    text += more;
  });
  return text + lines.join("\n");
}

test("the summary lists a run's inputs, and tidy removes its result files", async () => {
  const age = (subject: string, days: number) => subject.length * days;
  await new ParallelMap(age, ["s01", "s02", "Jürgen"], 7).compute({ ...quiet, outputDir: folder });
  expect(await outputOf()).toMatch(
    /inputs +subject: s01, s02, Jürgen\n +days: 7\ndone +3 \(100 %\)/,
  );
  const { inputs } = JSON.parse(await outputOf({ json: true }));
  expect([inputs.subject[2], inputs.days[2]]).toEqual(["Jürgen", 7]);
  expect(await outputOf({ tidy: true })).toMatch(/^tidied: 3 files removed.*age\.h5/);
  expect(await outputOf({ verify: true })).toMatch(/done +3 \(100 %\)[\s\S]*0 problems/);
});

test("tidy advises keeping the payload if a result is incomplete in the container", async () => {
  const tags = (count: number) => (count === 1 ? new Set(["a"]) : count);
  await new ParallelMap(tags, [0, 1, 2]).compute({ ...quiet, outputDir: folder });
  expect(await outputOf({ tidy: true })).toMatch(
    /^tidied: 2 files removed, keep tags_payload: it holds 1 result that HDF5 cannot store whole\n/,
  );
});

test("the fields of a destructured argument are listed by name", async () => {
  const dose = ({ subject, mg }: { subject: string; mg: number }) => subject.length * mg;
  const given = { subject: each(["s01", "s2"]), mg: 5 };
  await new ParallelMap(dose, given).compute({ ...quiet, outputDir: folder });
  expect(await outputOf()).toMatch(/inputs +mg: 5\n +subject: s01, s2\n/);
});

test("the summary notes a container's linked files, and warns if some are missing", async () => {
  const container = join(folder, "wave.h5");
  // As it is while the run goes on, and stays where results are large.
  const wave = async (hz: number) => {
    while (hz === 3 && !existsSync(container)) await new Promise((done) => setTimeout(done, 50));
    if (hz === 3) copyFileSync(container, `${container}.links`);
    return Float64Array.of(hz, 1);
  };
  const options = { ...quiet, outputDir: folder, resultShape: [null, 2] };
  await new ParallelMap(wave, [1, 2, 3]).compute(options);
  expect(await outputOf()).not.toContain("links to");
  copyFileSync(`${container}.links`, container);
  expect(await outputOf()).toContain("--consolidate");
  rmSync(join(folder, "wave_payload", "wave_1.h5"));
  expect(await outputOf()).toContain("missing (1)");
  expect(JSON.parse(await outputOf({ json: true }))).toMatchObject({
    holdsResults: false,
    lost: 1,
  });
});
