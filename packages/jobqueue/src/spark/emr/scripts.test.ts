// What users write stays text in scripts and in the JSON inside of them; bash itself reads both here.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkEmrFlags } from "./flags.js";
import { type EmrPlan, emrScripts } from "./scripts.js";

const usual = {
  bucket: "my-bucket",
  prefix: "acme",
  release: "emr-7.13.0",
  masterType: "m5.xlarge",
  coreType: "r5.2xlarge",
  coreNodes: 4,
  archive: "/data/acme-node.tar.gz",
  program: "model.mjs",
  folder: "/data",
  scripts: null,
};

let home: string;
beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), "acme-emr-"));
  // In the place of AWS's command: shows the words that it was called with.
  const show = "console.log(JSON.stringify(process.argv.slice(1)))";
  const shown = `#!/bin/sh\nexec "${process.execPath}" -e '${show}' -- "$@"\n`;
  writeFileSync(join(home, "aws"), shown, { mode: 0o755 });
  writeFileSync(join(home, "cluster-id"), "j-1");
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

/** What AWS's command would be called with by one of the scripts. */
function calls(script: string, plan: EmrPlan): string[][] {
  const file = join(home, script);
  writeFileSync(file, emrScripts(plan).get(script) ?? "", { mode: 0o755 });
  const env = { PATH: `${home}:/usr/bin:/bin` };
  const printed = execFileSync("bash", [file], { env, encoding: "utf8" });
  return printed
    .split("\n")
    .filter((line) => line.startsWith("["))
    .map((line) => JSON.parse(line));
}

const wordAfter = (words: readonly string[], option: string): string =>
  words[words.indexOf(option) + 1] ?? "";

it("preserves user input in shell and JSON quoting", () => {
  const nasty = `it's "$(touch ${home}/broken)" \`id\` \\ %s; #.mjs`;
  const plan = {
    ...usual,
    program: nasty,
    folder: `/data/${nasty}`,
    prefix: `a ${nasty}`.slice(0, 60),
  };
  const [copy = [], , add = []] = calls("run.sh", plan);
  expect(copy.slice(0, 6)).toEqual([
    "s3",
    "cp",
    "--recursive",
    "--no-follow-symlinks",
    `/data/${nasty}`,
    `s3://my-bucket/${plan.prefix}/program`,
  ]);
  const [, run] = JSON.parse(wordAfter(add, "--steps"));
  expect(run.Args.at(-1)).toBe(`/opt/acme/program/${nasty}`);
  expect(wordAfter(add, "--cluster-id")).toBe("j-1");
  expect(() => execFileSync("ls", [join(home, "broken")], { stdio: "pipe" })).toThrow();
});

it("leaves its own folder out of the program", () => {
  const [sync] = calls("run.sh", { ...usual, scripts: "my [emr]" });
  expect(sync).toContain("my [[]emr]/*");
});

it("names a subnet, with or without a key", () => {
  const attributes = (flags: object) =>
    /--ec2-attributes '(.*)'/.exec(emrScripts({ ...usual, ...flags }).get("start.sh") ?? "")?.[1];
  expect(attributes({})).toBeUndefined();
  expect(attributes({ subnet: "subnet-0a1" })).toBe('{"SubnetId":"subnet-0a1"}');
  expect(attributes({ subnet: "subnet-0a1", key: "k" })).toBe(
    '{"KeyName":"k","SubnetId":"subnet-0a1"}',
  );
});

it("passes a given region to every AWS command", () => {
  for (const script of ["start.sh", "run.sh", "status.sh", "end.sh"]) {
    for (const words of calls(script, { ...usual, region: "eu-central-1" })) {
      expect(wordAfter(words, "--region"), script).toBe("eu-central-1");
    }
  }
});

it.each([
  [{ bucket: "My_Bucket" }, "only lowercase letters"],
  [{ bucket: "ab" }, "3 to 63"],
  [{ bucket: "192.168.5.4" }, "not an IP address"],
  [{ bucket: "a..b" }, "two dots"],
  [{ bucket: "a-s3alias" }, "S3 reserves"],
  [{ prefix: "/a" }, "a folder in the bucket"],
  [{ prefix: "a\nEND" }, "a folder in the bucket"],
  [{ key: " mine" }, "key pair"],
  [{ subnet: "vpc-0a1" }, "the id of a subnet"],
  [{ release: "emr-5.7.0" }, "Amazon EMR 7"],
  [{ masterType: "large" }, "--master-type"],
  [{ coreType: "m7g.xlarge" }, "different CPU architectures"],
  [{ coreNodes: 0 }, "1 or more"],
  [{ region: "Frankfurt" }, "a region of AWS"],
])("refuses what AWS refuses: %o", (flags, message) => {
  checkEmrFlags(usual);
  expect(() => checkEmrFlags({ ...usual, ...flags })).toThrow(message);
});

it("recognizes Graviton instances by name", () => {
  for (const type of ["m7g.xlarge", "c6gn.large", "im4gn.large", "g5g.xlarge"]) {
    checkEmrFlags({ ...usual, masterType: type, coreType: "r8gd.large" });
  }
  for (const type of ["g4dn.xlarge", "p4d.24xlarge", "m7a.large", "x2iedn.xlarge"]) {
    checkEmrFlags({ ...usual, coreType: type });
  }
});
