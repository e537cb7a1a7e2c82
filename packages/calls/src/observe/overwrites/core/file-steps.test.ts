// Tells caches from scratch files, and a job's id from other numbers.
import { expect, test } from "vitest";
import { fillsCache, jobPathTest, leftAndFound } from "./file-steps.js";

const steps = (text: string) =>
  text.split(", ").map((step) => {
    const [kind = "", path = "", from] = step.split(" ");
    return { kind, path, from };
  });

test.for([
  ["N x, W part, M x part, R x", true],
  ["W part, N x, M x part, R x", false],
  ["W part, M x part, R x", false],
  ["N x, W x, R x", false],
  ["N x, W part, M x part, W part, M x part, R x", false],
] as const)("%s fills a cache: %s", ([text, expected]) => {
  expect(fillsCache(steps(text), "x")).toBe(expected);
});

test.for([
  ["12", "/p/lightning_logs/version_12/last.ckpt", true],
  ["12", "/scratch/job12/x", true],
  ["12", "/p/out/112.txt", false],
  ["12", "/p/cache/a12f", false],
  ["123456", "/scratch/ada123456x/state", true],
  ["7.pbs", "/scratch/7.pbs/state", true],
])("the id %s in %s: %s", ([id, path, expected]) => {
  expect(jobPathTest(`${id}`, "/p")(`${path}`)).toBe(expected);
});

test("a project in the job's folder is not named after the job", () => {
  const hasId = jobPathTest("12", "/scratch/12/p");
  expect(["/scratch/12/p/x", "/scratch/12/data", "/scratch/12/p/12"].map(hasId)).toEqual([
    false,
    false,
    true,
  ]);
});

test("a call finds what it reads before writing it, and leaves what it does not remove", () => {
  expect(leftAndFound(steps("R a, W a, W b, R b, D b, W c, M d c, R d"))).toEqual({
    left: ["a", "d"],
    found: ["a"],
  });
});
