// Builds the function of a map that Python has pickled.

import { type AnyFunction, pythonFromText } from "@acme/futures";
import type { PickledMap } from "@acme/protocol";
import { importsFromKernel } from "../python/interpreter.js";
import { keepFormerMap } from "./migrations/former-map.js";

export function pickledFunction(map: PickledMap): AnyFunction {
  const { name, imports, pickled } = map;
  const text = imports.map((module) => `import ${module}\n`).join("");
  const fn = pythonFromText({ text, filename: "<pickled function>", name, pickled });
  if (map.searched !== undefined) importsFromKernel.set(pickled, map.searched);
  keepFormerMap(fn, map);
  return fn;
}
