// The settings in `package.json` and `tsconfig.json` by which Node and tsx resolve aliases and compile TypeScript can
// change a function's results. `moduleConfigs` hashes them, so that a rerun notices an edit. Other fields, such as
// scripts and type checks, change no result and are left out.
import { hash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { orElse } from "@acme/runtime/values";
import type { ValueDependency } from "../model/dependency.js";

const require = createRequire(import.meta.url);

const compilerFields = [
  ...["baseUrl", "paths", "useDefineForClassFields", "experimentalDecorators"],
  ...["verbatimModuleSyntax", "jsx", "jsxFactory", "jsxFragmentFactory", "jsxImportSource"],
];

function nearestFile(folder: string, name: string): string | undefined {
  if (existsSync(join(folder, name))) return join(folder, name);
  return dirname(folder) === folder ? undefined : nearestFile(dirname(folder), name);
}

function compilerOptions(path: string): Record<string, unknown> {
  const { parseTsconfig } = require("get-tsconfig") as typeof import("get-tsconfig");
  return { ...parseTsconfig(path).compilerOptions };
}

export function moduleConfigs(cwd: string): ValueDependency[] {
  const entry = (
    name: string,
    fields: readonly string[],
    read: (path: string) => Record<string, unknown>,
  ): ValueDependency => {
    const path = nearestFile(cwd, name);
    const all = path === undefined ? {} : orElse(() => read(path), {});
    return [
      "config",
      name,
      hash("sha256", JSON.stringify(fields.map((one) => all[one]))).slice(0, 16),
    ];
  };
  return [
    entry("package.json", ["imports"], (path) => JSON.parse(readFileSync(path, "utf8"))),
    entry("tsconfig.json", compilerFields, compilerOptions),
  ];
}
