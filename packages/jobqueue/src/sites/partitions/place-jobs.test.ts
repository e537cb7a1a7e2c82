// Which partition sizes the jobs, and when the job script names it.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { CommandError } from "../../errors.js";
import { readSetup, type SetupOptions } from "../setup-options.js";
import { genericSite } from "../site.js";
import { parsePartitions } from "./partitions.js";
import { placeJobs } from "./place-jobs.js";
import type { TestAnswer } from "./test-submission.js";

const fixture = (name: string) =>
  readFileSync(new URL(`../fixtures/${name}-farm.txt`, import.meta.url), "utf8");
const all = parsePartitions(fixture("scontrol"), fixture("sinfo"));

function refused(stderr: string, timedOut = false): TestAnswer {
  const how = { exitCode: 1, transient: timedOut, isMissing: false, timedOut };
  return { failure: new CommandError({ argv: ["sbatch"], stderr, why: stderr, ...how }) };
}
const noPartition = refused(
  "allocation failure: No partition specified or system default partition",
);
const noAccount = refused("allocation failure: Invalid account");

interface Case {
  readonly answer?: TestAnswer;
  readonly options?: SetupOptions;
  readonly configured?: string;
  readonly hasDefault?: boolean;
  readonly excluded?: string;
}

it.each<[string, Case, string]>([
  ["the user's", { options: { partition: "16GBS" } }, "16GBS named"],
  ["auto", { options: { partition: "auto" } }, "8GBXS named"],
  ["the site's", { answer: { partition: "16GBS" } }, "16GBS"],
  ["a hidden one", { answer: { partition: "urgent" } }, "urgent"],
  ["one of another cluster", { answer: { partition: "far" } }, "8GBXS guessed"],
  ["no report", {}, "8GBXS guessed"],
  ["a refusal", { answer: noAccount }, "8GBXS guessed"],
  ["a job option's", { options: { jobExtra: ["-p 16GBS"] }, answer: noAccount }, "16GBS"],
  ["the configured one", { configured: "16GBS" }, "16GBS"],
  ["a configured one that is missing", { configured: "far" }, "8GBXS named"],
  ["an excluded one", { answer: { partition: "16GBS" }, excluded: "16GBS" }, "8GBXS named"],
  ["no default, the site's", { hasDefault: false, answer: { partition: "16GBS" } }, "16GBS"],
  ["no default, refused for that", { hasDefault: false, answer: noPartition }, "8GBXS named"],
  ["no default, refused otherwise", { hasDefault: false, answer: noAccount }, "8GBXS guessed"],
  ["no default, no answer", { hasDefault: false, answer: refused("", true) }, "8GBXS named"],
])("places jobs: %s", async (_, given, expected) => {
  const { answer = {}, options = {}, configured = null, hasDefault = true, excluded = "" } = given;
  const known = all.map((one) => ({ ...one, isDefault: one.isDefault && hasDefault }));
  const site = { ...genericSite, excludedPartitions: [excluded] };
  const { partition, queue, isGuess } = await placeJobs(readSetup(options, site), site, {
    partitions: known.filter(({ name }) => name !== "urgent"),
    listAll: async () => known,
    configured,
    test: async () => answer,
  });
  expect(`${partition.name}${queue ? " named" : ""}${isGuess ? " guessed" : ""}`).toBe(expected);
});
