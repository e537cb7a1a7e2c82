// The least that a map of matrices can cost: two processes make the matrices and write a file for each,
// then one writes the container from memory. Files and folder are synced as a map syncs them.
import { fork } from "node:child_process";
import { once } from "node:events";
import { closeSync, fsyncSync, mkdtempSync, openSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { answer, parametersOf } from "./serve.js";

const { calls, side, folder, options } = parametersOf<{
  calls: number;
  side: number;
  folder: string;
  options: { fsync?: boolean; container?: string };
}>();
const { fsync = true, container } = options;
/** Files that are synced together hold this much. */
const batchBytes = 2 ** 22;

function sync(path: string): void {
  const fd = openSync(path, "r");
  if (fsync) fsyncSync(fd);
  closeSync(fd);
}

function publish(place: string, names: readonly string[]): void {
  for (const name of names) sync(join(place, `${name}.part`));
  for (const name of names) renameSync(join(place, `${name}.part`), join(place, name));
  sync(place);
}

/** Writes every second file. */
function writeResults(place: string, first: number): void {
  const names: string[] = [];
  for (let i = first; i < calls; i += 2) {
    writeFileSync(join(place, `f_${i}.part`), new Float64Array(side * side).fill(i));
    if (names.push(`f_${i}`) * side * side * 8 >= batchBytes) publish(place, names.splice(0));
  }
  publish(place, names);
}

function writeContainer(place: string, matrix: Float64Array): void {
  const fd = openSync(join(place, "f.part"), "wx");
  for (let i = 0; i < calls; i++) writeFileSync(fd, matrix);
  closeSync(fd);
  publish(place, ["f"]);
}

const first = process.argv[3];
if (first === undefined) {
  const start = (one: string) => fork(fileURLToPath(import.meta.url), [process.argv[2]!, one]);
  const writers = ["0", "1"].map(start);
  const answers = () => Promise.all(writers.map((writer) => once(writer, "message")));
  await answers();
  const matrix = new Float64Array(side * side).fill(1);
  await answer(async () => {
    const place = mkdtempSync(join(folder, "map-"));
    const startMs = performance.now();
    for (const writer of writers) writer.send(place);
    await answers();
    if (container !== "linked") writeContainer(place, matrix);
    return { milliseconds: performance.now() - startMs };
  });
  for (const writer of writers) writer.kill();
} else {
  process.on("message", (place: string) => {
    writeResults(place, Number(first));
    process.send?.(0);
  });
  process.send?.(0);
}
