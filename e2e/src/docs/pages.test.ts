// Every example outside the README runs as shown, and prints the documented output. CI runs the
// most-read pages, and the soak runs all.
import { afterAll, describe, expect, it } from "vitest";
import { isSoak } from "../soak-mode.js";
import { ExampleFolder, examplesIn, pagesWithExamples } from "./examples.js";

const pagesInCi = ["programs", "notebooks", "from-acme"].map((name) => `docs/guide/${name}.md`);
const pages = [...pagesWithExamples()].filter(([path]) =>
  isSoak ? path !== "README.md" : pagesInCi.includes(path),
);

it("extracts examples, their setup, and the reasons for skipping some", () => {
  const text = "a\n<!-- before:\nlet b;\n-->\n\n```js\nb = 1;\n```\n\n```sh not run: why\nc\n```\n";
  expect(examplesIn(text)).toEqual([
    { line: 6, language: "js", code: "b = 1;\n", before: "let b;\n", reason: "" },
    { line: 10, language: "sh", code: "c\n", before: "", reason: "why" },
  ]);
});

describe.each(pages)("%s", (_, examples) => {
  const folder = new ExampleFolder();
  afterAll(() => folder[Symbol.dispose]());
  it.for(examples)(
    "the example at line $line runs as shown",
    { timeout: 300_000 },
    (example, context) => folder.run(context, example),
  );
});
