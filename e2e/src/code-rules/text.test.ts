// Checks file names, header comments, line widths, and text that is specific to one machine or
// date.
import { isForeignVariable } from "@acme/changes";
import { expect, it } from "vitest";
import { expectNone } from "./offences.js";
import { listPaths, readSource } from "./repository.js";

const sources = listPaths()
  .filter((path) => /^(?:packages|examples|e2e)\/.*\.ts$/.test(path))
  .map(readSource)
  .filter(({ isFixture }) => !isFixture);

const kebabCase = /^\.?[a-z0-9]+(?:[-.][a-z0-9]+)*$/;
const vagueName = /(?:^|[-./])(?:utils?|helpers?|manager|common|misc)(?:$|[-./])/;
const isWellNamed = (path: string) =>
  path.split("/").every((part) => kebabCase.test(part)) && !vagueName.test(path);

it("file names are kebab-case and descriptive", () => {
  expect(isWellNamed("packages/a/src/wire-codec.test.ts")).toBe(true);
  expect(["a/wireCodec.ts", "a/string-utils.ts", "common/x.ts"].filter(isWellNamed)).toEqual([]);
  const paths = listPaths().filter(
    (path) =>
      /^(?:packages|examples)\/.*\/src\/|^e2e\/(?:src|bench|conformance)\//.test(path) &&
      !readSource(path).isFixture,
  );
  const offences = paths.filter((path) => !isWellNamed(path));
  expectNone(offences, "Rename these files for what they hold:");
});

const hasHeader = (text: string) => /^(?:#!.*\n)?\/\/ ?\S/.test(text);

it("files start with a comment on their responsibility", () => {
  expect(["#!/usr/bin/env node\n// A.\n", "a();\n// B.\n"].map(hasHeader)).toEqual([true, false]);
  const offences = sources.filter(({ text }) => !hasHeader(text)).map(({ path }) => path);
  expectNone(offences, "Every file starts with a // comment that says what it is responsible for:");
});

// Spelled so that this file does not contain what it looks for.
const foreignText: Readonly<Record<string, RegExp>> = {
  "a machine's path": /\/wor[k]\/(?:main|shared|\.)|\/tm[p]\/(?:brief|bash_jobs)|\.\.\/share[d]\//,
  "a person's folder": /\/(?:roo[t]|home\/(?!(?:ada|hadoop)\b|\$|<|")[a-z]\w*|User[s]\/[a-z]\w*)\//,
  "a registry's host":
    /registry\.(?:npmj[s]|yarnpk[g])|artifactor[y]|verdacci[o]|jfro[g]|\bpypi\.or[g]/i,
  "the number of an issue": /\b(?:issu[e]|ticke[t]) #?\d+\b/i,
  "a note to do something later": /\b(?:TOD[O]|FIXM[E]|XX[X])\b/,
};

const findForeignText = (text: string) =>
  text.split("\n").flatMap((line, index) =>
    Object.entries(foreignText)
      .filter(([, pattern]) => pattern.test(line))
      .map(([what]) => `${index + 1}: ${what}`),
  );

it("no file contains text specific to one machine or date", () => {
  const examples = [
    ["/wor", "k/main/x"],
    ["../sha", "red/spec"],
    ["/ro", "ot/.cache"],
    ["/ho", "me/someone/x"],
    ["registry.", "npmjs.org"],
    ["see iss", "ue #12"],
    ["// TO", "DO: x"],
  ].map((parts) => parts.join(""));
  expect(findForeignText(examples.join("\n"))).toHaveLength(examples.length);
  expect(findForeignText("/home/ada/x, $HOME/x, https://docs.dask.org, an issue")).toEqual([]);
  const isText = /\.(?:[cm]?[jt]s|json|md|py|sh|ya?ml|txt|html|css)$|(?:^|\/)[^.]+$|^\.ci\//;
  const offences = listPaths()
    .filter((path) => isText.test(path))
    .flatMap((path) => findForeignText(readSource(path).text).map((found) => `${path}:${found}`));
  expectNone(offences, "These lines speak of one machine or one day:");
});

it("no line of code is longer than 120 columns", () => {
  const offences = listPaths()
    .filter((path) => /\.(?:[cm]?[jt]s|py|sh|ya?ml)$/.test(path) && !path.startsWith("pnpm-lock"))
    .map(readSource)
    .filter(({ isFixture }) => !isFixture)
    .flatMap(({ path, text }) =>
      text.split("\n").flatMap((line, i) => (line.length > 120 ? [`${path}:${i + 1}`] : [])),
    );
  expectNone(offences, "These lines are too long:");
});

it("every variable that acme sets or reads is exempt from change detection", () => {
  const offences = listPaths()
    .filter((path) =>
      /^(?:packages\/[^/]+\/(?:src|_acme|python|native)|python\/src)\/.*\.(?:ts|py|c|h)$/.test(
        path,
      ),
    )
    .map(readSource)
    .filter(({ path, isTest }) => !isTest && !path.includes("/exemptions/"))
    .flatMap(({ path, text }) =>
      (text.match(/\bACME_(?!YYYY|\d)[A-Z\d_]*[A-Z\d]\b/g) ?? []).flatMap((name) =>
        isForeignVariable(name) ? [] : `${path}: ${name}`,
      ),
    );
  expectNone(offences, "Add these to packages/changes/src/exemptions/variables.ts:");
});
