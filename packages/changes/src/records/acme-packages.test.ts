// Which installed package a file belongs to, in the layouts of npm, pnpm and `acme spark pack`.
import { expect, it } from "vitest";
import { installedPattern } from "./acme-packages.js";

it.each([
  ["/p/node_modules/yaml/dist/index.js", "yaml"],
  ["/p/node_modules/.pnpm/a@1/node_modules/@scope/a/index.js", "@scope/a"],
  ["/p/node_modules/.elsewhere/1/node_modules/ws/index.js", "ws"],
  ["/p/node_modules/.elsewhere/0/calls/dist/bundle/index.js", undefined],
  ["/p/node_modules/.prisma/client/index.js", undefined],
])("%s belongs to %s", (file, name) => expect(installedPattern.exec(file)?.[1]).toBe(name));
