// No logger is created for disabled levels, and a failure to create one does no harm.
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { type Logger, lazyLogger } from "./logger.js";

function recorded(level: string) {
  const lines: unknown[] = [];
  const note =
    (at: string) =>
    (...line: unknown[]) =>
      void lines.push([at, ...line]);
  let made = 0;
  const logger = lazyLogger(level, () => {
    made += 1;
    const levels = ["debug", "info", "warn", "error", "fatal"];
    return Object.fromEntries(levels.map((at) => [at, note(at)])) as unknown as Logger;
  });
  return { logger, lines, made: () => made };
}

it("creates the logger once, for the first enabled message", () => {
  const { logger, lines, made } = recorded("warn");
  logger.debug("no");
  logger.info({ a: 1 }, "no");
  expect(made()).toBe(0);
  logger.warn({ a: 1 }, "yes");
  logger.fatal("also");
  expect(made()).toBe(1);
  expect(lines).toEqual([
    ["warn", { a: 1 }, "yes"],
    ["fatal", "also"],
  ]);
});

it("creates no logger when silent", () => {
  const { logger, made } = recorded("silent");
  logger.fatal("no");
  expect(made()).toBe(0);
});

it("writes plain text while the logger cannot be created, and retries", () => {
  // In a process of its own, whose standard error can be read.
  const bundle = new URL("../dist/bundle/index.js", import.meta.url);
  const program = `
    import { lazyLogger } from "${bundle}";
    let tries = 0;
    const logger = lazyLogger("warn", () => {
      tries += 1;
      if (tries < 3) throw new Error("EMFILE: too many open files");
      return { warn: (text) => console.error("made: " + text) };
    });
    logger.warn({ event: "x" }, "one");
    for (const text of ["two", "three", "four"]) logger.warn(text);
    console.error(tries);`;
  const { stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program]);
  expect(String(stderr)).toBe("acme warn: one\nacme warn: two\nmade: three\nmade: four\n3\n");
});
