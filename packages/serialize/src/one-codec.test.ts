// msgpackr's settings decide silently what survives, so exactly two places may make a coder.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

/** Not of whole packages: what they depend on is many times as much. */
const sourcesIn = (packages: string, folder: string): string[] =>
  readdirSync(`${packages}${folder}`, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts"))
    .map((file) => `${folder}/${file}`);

test("only the wire codec and this package create a msgpackr coder", () => {
  const packages = fileURLToPath(new URL("../../", import.meta.url));
  const owners = readdirSync(packages)
    .filter((name) => existsSync(`${packages}${name}/src`))
    .flatMap((name) => sourcesIn(packages, `${name}/src`))
    .filter((file) =>
      /new (Packr|Unpackr|Encoder)\(/.test(readFileSync(`${packages}${file}`, "utf8")),
    );
  const others = owners.filter((file) => !file.startsWith("protocol/"));
  expect(others).toEqual(["serialize/src/values/document.ts"]);
  expect(owners.length).toBeLessThanOrEqual(2);
});
