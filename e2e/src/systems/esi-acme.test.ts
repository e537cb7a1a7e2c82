// Scripts for ACME give the same results with `from acme_js import …`: the same return values, and
// every dataset and pickle of the real ACME at the same place. The scripts are in
// python/tests/beside_acme, and docs/reference/acme-differences.md lists what differs on purpose.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, it } from "vitest";
import { repository } from "../harness/circumstances.js";
import { installShared } from "../harness/python-environments.js";

interface Outcome {
  readonly error?: string;
  /** Values as their `repr`; a list or tuple begins with the name of its type. */
  readonly returned?: unknown;
  /** Type, shape and values by `file:dataset`, and the content of pickles by their file. */
  readonly stored: Readonly<Record<string, unknown>>;
}

const tests = join(repository, "python/tests/beside_acme");
const scripts = readdirSync(join(tests, "scripts")).map((file) => basename(file, ".py"));
const folder = mkdtempSync(join(tmpdir(), "acme-beside-"));
const timeout = 900_000;

const list = (...entries: unknown[]) => ["list", ...entries];
const paths = (prefix: string, ...ends: string[]) =>
  list(...ends.map((end) => `'./out/${prefix}_${end}'`));
const pickled = ["0.h5", "1.pickle", "2.pickle"];

/** What each side returns where the two differ on purpose. */
const differences: Readonly<Record<string, readonly [acme: unknown, ours: unknown]>> = {
  differs_debug: [paths("double_payload/double", "0.h5", "1.h5"), list("2", "4")],
  differs_existing_folder: [list("2", "'refused'"), list("2", "2")],
  differs_lambda: ["'./out/<lambda>.h5'", "'./out/lambda.h5'"],
  differs_list_that_fits: [list(list("1.0", "1.0")), list(list("1.0", "2.0"))],
  differs_lossy_dtype: ["'stored'", "'failed'"],
  differs_names_in_another_order: [list("132", "142"), list("123", "124")],
  differs_padding: [list("1.5", "0.0"), list("1.5", "nan")],
  differs_records: [
    paths("record_payload/record", "0.h5", "1.h5"),
    paths("record_payload/record", "0.pickle", "1.pickle"),
  ],
  differs_task_id_given: ["9", "15"],
  differs_without_hdf5_form: [
    ["tuple", paths("pick", ...pickled), "None"],
    ["tuple", paths("pick_payload/pick", ...pickled), "'./out/pick.h5'"],
  ],
  differs_without_with: ["None", list("2", "4")],
};

/** Our file of a call has the stacked type and shape already, so only their containers are the same. */
const converting = ["shape_dtype", "shape_rounded_to_float32", "shape_with_axes_of_one"];

async function outcomesWith(python: string, module: string): Promise<Record<string, Outcome>> {
  const env = {
    PYTHONPATH: join(repository, "python/src"),
    ACME_NODE: process.execPath,
    // Each map starts interpreters, which would compile NumPy again and again.
    PYTHONDONTWRITEBYTECODE: "",
  };
  const args = [join(tests, "run_scripts.py"), module, module];
  await execa(python, args, { cwd: folder, env, stdin: "ignore", timeout });
  return JSON.parse(readFileSync(join(folder, module, "outcomes.json"), "utf8"));
}

let acme: Record<string, Outcome>;
let ours: Record<string, Outcome>;

beforeAll(async () => {
  const { python } = installShared("esi-acme");
  [acme, ours] = await Promise.all([outcomesWith(python, "acme"), outcomesWith(python, "acme_js")]);
}, timeout);

afterAll(() => rmSync(folder, { recursive: true }));

it.each(scripts.filter((name) => !(name in differences)))("%s matches ACME", (name) => {
  expect([acme[name]!.error, ours[name]!.error]).toEqual([undefined, undefined]);
  expect(ours[name]!.returned).toEqual(acme[name]!.returned);
  const stored = Object.entries(acme[name]!.stored).filter(
    ([place]) => !converting.includes(name) || !place.includes("_payload/"),
  );
  if (/^(files|results|shape)_/.test(name)) expect(stored).not.toEqual([]);
  expect(stored.map(([place]) => [place, ours[name]!.stored[place]])).toEqual(stored);
});

it.each(Object.entries(differences))("%s differs from ACME as documented", (name, both) => {
  expect([acme[name], ours[name]]).toMatchObject(both.map((returned) => ({ returned })));
});
