// The generated reference is up to date and complete, and the generator notices what is missing.
import { beforeAll, expect, it } from "vitest";
import { expectNone } from "../code-rules/offences.js";
import { readSource, type SourceFile } from "../code-rules/repository.js";
import { type Api, readApi } from "./api-model.js";
import { apiPages, contextOf } from "./api-pages.js";
import { configurationPage } from "./configuration-page.js";
import { errorsPage } from "./errors-page.js";
import type { Page } from "./markdown.js";
import { obsoletePages, referencePages } from "./pages.js";
import { productSources } from "./product-source.js";
import { readPythonApi } from "./python-model.js";
import { pythonPage } from "./python-page.js";

let api: Api;
let pages: ReadonlyMap<string, Page>;

beforeAll(async () => {
  api = await readApi();
  pages = await referencePages(api);
});

it("the pages are up to date", () => {
  const outdated = [...pages].filter(([path, { text }]) => readSource(path).text !== text);
  expectNone(
    [...outdated.map(([path]) => path), ...obsoletePages(pages)],
    "These pages are outdated. Run `pnpm docs:reference`:",
  );
});

it("finds a page that is no longer generated", () => {
  const fewer = new Map(pages);
  fewer.delete("docs/reference/api/spark.md");
  expect(obsoletePages(fewer)).toEqual(["docs/reference/api/spark.md"]);
});

it("every export, member, command, setting and error code has a description", () => {
  const problems = [...pages.values()].flatMap((page) => page.problems);
  expectNone(problems, "Correct these, then run `pnpm docs:reference`:");
});

it.for([
  ["api/README", ["| [Parallel maps](maps.md) | [`ParallelMap`](maps.md#parallelmap), "]],
  [
    "api/client",
    ["## asCompleted()", "### `Client.submit()`", "](#future)", "| `KeyLike = ", "](../errors.md#"],
  ],
  [
    "api/batch-systems",
    ["| `walltime?: ", "`start()` and `attach()` like [`SLURMCluster`]", "with `await using`"],
  ],
  ["api/maps", ["It has the properties of [`ComputeMapOptions`](#computemapoptions), except "]],
  ["commands", ["## acme map", "## acme jobs clean", "## acme-worker doctor", "`--retries`, "]],
  [
    "map-options",
    [
      "| `--mem-per-call <size>` | `mem_per_call` | `memPerCall?: ",
      "`resume.update?: ",
      "| `onProgress?: ",
    ],
  ],
  ["configuration", ["| `job-cpu`, `ncpus` | `jobCpu` |", "`slurm`"]],
  [
    "errors",
    [
      "| `MAP_FAILED` | **[`MapError`](api/errors.md#maperror)** |",
      "`folder`, `exitCode`, ",
      "| `MODULE_MISMATCH` |",
    ],
  ],
  [
    "python-api",
    [
      "ParallelMap(func: Callable[..., Any], /, *args: Any, **keywords: Any)",
      "Run.resume(*, detach: bool = False, **options: Any) -> Run",
      "| `failed: list[int]` |",
      "- Raises [`MapError`](#maperror): If calls have failed.",
      "```pycon\n>>> pmap.debug(5)\n```",
      "[`Run.table()`](#runtable)",
      "## acme_abcpy",
    ],
  ],
] as const)("%s.md contains its known entries", ([name, parts]) => {
  const text = pages.get(`docs/reference/${name}.md`)?.text ?? "";
  expect(parts.filter((part) => !text.includes(part))).toEqual([]);
});

const withSource = (text: string): SourceFile[] => [
  ...productSources(),
  { path: "packages/client/src/new.ts", text, isTest: false, isFixture: false },
];

it("reports a new key, a computed key and a new variable", () => {
  const text = 'config.getNumber("client.new", 1); config.get(name); process.env.ACME_NEW;';
  expect(configurationPage(withSource(text), api, contextOf(api, "")).problems).toEqual([
    expect.stringContaining("new.ts computes configuration keys"),
    "client.new is not in settings.ts",
    "ACME_NEW is not in settings.ts",
  ]);
});

it("reports an error class without a comment", () => {
  const sources = withSource('class NewError extends AcmeError { readonly code = "NEW"; }');
  const { problems } = errorsPage(sources, contextOf(api, ""), () => undefined);
  expect(problems).toContainEqual(expect.stringMatching(/^NEW .* has no description$/));
});

it("reports an export and a member without a comment", ({ onTestFinished }) => {
  for (const name of ["JobOptions", "JobOptions.cores"]) {
    const reflection = api.project.getChildByName(name)!;
    const { comment } = reflection;
    onTestFinished(() => void Object.assign(reflection, { comment }));
    delete reflection.comment;
    const problems = apiPages(api).flatMap(([, page]) => page.problems);
    expect(problems).toContain(`${name} has no description`);
  }
});

it("reports a Python name without a docstring, and one from a new module", () => {
  const modules = readPythonApi().map((module) => ({
    ...module,
    entries: module.entries.map((entry) => ({
      ...entry,
      ...(entry.name === "grid" && { doc: "" }),
      ...(entry.name === "each" && { module: "acme_js._new" }),
    })),
  }));
  expect(pythonPage(modules).problems).toEqual([
    "acme_js._arguments: grid has no docstring",
    expect.stringContaining("each has no topic"),
  ]);
});
