// Goal: the helper runs no module of the folder where the scheduler was started, but finds those that
// Python's path names. Method: modules of both kinds, and stand-ins for the packages of dask.
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { pythonIn } from "./fixtures/python-in.js";
import { PythonProcess } from "./materializing-process.js";

let home: string;
let started: PythonProcess | undefined;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "helper-path-"));
});
afterEach(() => {
  started?.stop();
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

function folder(name: string, modules: Readonly<Record<string, string>>): string {
  const path = join(home, name);
  mkdirSync(path);
  for (const [module, text] of Object.entries(modules)) {
    writeFileSync(join(path, `${module}.py`), text);
  }
  return path;
}

it.for(["", ":/nowhere:"])(
  "imports nothing from the working directory where PYTHONPATH is %j",
  async (path, context) => {
    vi.stubEnv("PYTHONPATH", path);
    const ran = join(home, "ran");
    const plant = `open(${JSON.stringify(ran)}, "a").write(__name__)\nraise SystemExit(3)\n`;
    const planted = ["struct", "types", "pickle", "cloudpickle", "msgpack", "dask"];
    const here = folder("here", Object.fromEntries(planted.map((name) => [name, plant])));
    const version = '__version__ = "1"\n';
    const packages = folder("packages", {
      cloudpickle: version,
      dask: version,
      distributed: version,
      // An empty map.
      msgpack: 'def packb(value):\n    return b"\\x80"\n',
    });
    started = new PythonProcess(pythonIn(context, home, here), [packages]);
    await expect(started.ready).resolves.toEqual(new Map());
    expect(existsSync(ran)).toBe(false);
  },
);

it("imports from a folder that the path names, be it the working directory", async (context) => {
  const here = folder("here", { cloudpickle: 'raise SystemExit("found it")\n' });
  vi.stubEnv("PYTHONPATH", here);
  started = new PythonProcess(pythonIn(context, home, here));
  await expect(started.ready).rejects.toThrow("found it");
});
