// The README's examples run as shown, character for character, and print what it says.
import { afterAll, describe, it } from "vitest";
import { ExampleFolder, pagesWithExamples } from "./examples.js";

const folder = new ExampleFolder();
afterAll(() => folder[Symbol.dispose]());

describe("README.md", () => {
  it.for(pagesWithExamples().get("README.md") ?? [])(
    "line $line",
    { timeout: 300_000 },
    (example, context) => folder.run(context, example),
  );
});
