// The README's examples run exactly as shown, and print the documented output.
import { afterAll, describe, it } from "vitest";
import { ExampleFolder, pagesWithExamples } from "./examples.js";

const folder = new ExampleFolder();
afterAll(() => folder[Symbol.dispose]());

describe("README.md", () => {
  it.for(pagesWithExamples().get("README.md") ?? [])(
    "the example at line $line runs as shown",
    { timeout: 300_000 },
    (example, context) => folder.run(context, example),
  );
});
