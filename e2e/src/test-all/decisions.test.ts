// Which changes outdate a recorded result, and what runs next.
import { describe, expect, it } from "vitest";
import { skipRefusal } from "../skip-with-reason.js";
import { digester, judge, pending, type State, stateOf } from "./decisions.js";

describe("the digest of an entry", () => {
  const sources: Record<string, string> = {
    "e2e/src/a/a.test.ts": `// Unlike e2e/src/a/other.test.ts
      import { run } from "../harness/run.js";
      run(new URL("./fixtures/", import.meta.url), root + "/python/tests/front", "docs/a/b.md");`,
    "e2e/src/harness/run.ts": `import "./run.js"; ["../../../", "e2e/src", "../../slurm/farm"];`,
  };
  const outdating = [
    ...Object.keys(sources),
    ...["e2e/src/a/fixtures/data.csv", "python/tests/front/test_a.py", "e2e/slurm/nodes.sh"],
    ...["packages/a/src/a.ts", "packages/a/native/a.c", "python/src/a/a.py"],
    ...["scripts/build.mjs", "pnpm-lock.yaml"],
  ];
  const harmless = [
    ...["e2e/src/a/other.test.ts", "e2e/src/harness/unused.ts", "python/tests/notebook/test_a.py"],
    ...["packages/a/src/a.test.ts", "packages/a/src/fixtures/a.ts", "scripts/test-sets.json"],
    ...["docs/a/b.md", "packages/a/README.md", "e2e/results/soaks.md"],
    "e2e/src/map/golden/golden.json",
  ];
  const digestAfter = (edit: (tree: Map<string, string>) => void) => {
    const tree = new Map([...outdating, ...harmless].map((path) => [path, "old"]));
    edit(tree);
    return digester(tree, (path) => sources[path] ?? "")(["e2e/src/a/a.test.ts"]);
  };
  const before = digestAfter(() => {});

  it("changes with the product, the test, and what the test names, but with nothing else", () => {
    const outdates = (path: string) => digestAfter((tree) => tree.set(path, "new")) !== before;
    expect([...outdating, ...harmless].filter(outdates)).toEqual(outdating);
  });

  it("changes if the product gains or loses a file", () => {
    expect(digestAfter((tree) => tree.set("packages/b/src/b.ts", "old"))).not.toBe(before);
    expect(digestAfter((tree) => tree.delete("packages/a/src/a.ts"))).not.toBe(before);
  });
});

it("a result counts only for the code on which it was recorded", () => {
  expect(stateOf(undefined, "a")).toBe("never run");
  expect(stateOf({ outcome: "passed", digest: "a" }, "a")).toBe("passed");
  expect(stateOf({ outcome: "failed", digest: "a" }, "a")).toBe("failed");
  expect(stateOf({ outcome: "passed", digest: "b" }, "a")).toBe("outdated");
});

it("runs all that has not passed, and known failures last", () => {
  const states: State[] = ["failed", "passed", "outdated", "cannot run", "never run"];
  expect(pending(states, (one) => one)).toEqual(["outdated", "never run", "failed", "cannot run"]);
});

it("does not let a missing program hide a failure", () => {
  const missing = ["a", "b"].map((test) => `${test}: Error: ${skipRefusal}no Java`);
  expect(judge([]).outcome).toBe("passed");
  expect(judge(missing)).toEqual({ outcome: "cannot run", remarks: ["no Java"] });
  expect(judge([...missing, "c: 1 is not 2"]).outcome).toBe("failed");
});
