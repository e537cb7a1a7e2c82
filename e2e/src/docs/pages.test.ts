// Every example of every page but the README runs as shown, and prints what the page says.
// CI runs the pages that most readers follow, and the soak all.
import { afterAll, describe, expect, it } from "vitest";
import { isSoak } from "../soak-mode.js";
import { ExampleFolder, examplesIn, pagesWithExamples } from "./examples.js";

const pagesInCi = ["programs", "notebooks", "results", "from-acme"].map(
  (name) => `docs/guide/${name}.md`,
);
const pages = [...pagesWithExamples()].filter(([path]) =>
  isSoak ? path !== "README.md" : pagesInCi.includes(path),
);

it("finds examples, what comes before them, and why some cannot run", () => {
  const text = "a\n<!-- before:\nlet b;\n-->\n\n```js\nb = 1;\n```\n\n```sh not run: why\nc\n```\n";
  expect(examplesIn(text)).toEqual([
    { line: 6, language: "js", code: "b = 1;\n", before: "let b;\n", reason: "" },
    { line: 10, language: "sh", code: "c\n", before: "", reason: "why" },
  ]);
});

describe.each(pages)("%s", (_, examples) => {
  const folder = new ExampleFolder();
  afterAll(() => folder[Symbol.dispose]());
  it.for(examples)("line $line", { timeout: 300_000 }, (example, context) =>
    folder.run(context, example),
  );
});
