// Packages depend in one direction, cores are pure with all that they load, and the client loads no server.
// What a pure file must not contain is in biome.json.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { execa } from "execa";
import { expect, it } from "vitest";
import { allowedPackages, findDirectionOffences, folderOrders } from "./direction.js";
import { expectNone } from "./offences.js";
import { fromRoot, listPackages, listPaths, readSource, repositoryRoot } from "./repository.js";

it("the table of package layers has no cycle", () => {
  const done = new Set<string>();
  let rest = Object.keys(allowedPackages);
  while (rest.length > 0) {
    const free = rest.filter((name) => allowedPackages[name]!.every((used) => done.has(used)));
    expect(free, `these use each other: ${rest.join(", ")}`).not.toEqual([]);
    for (const name of free) done.add(name);
    rest = rest.filter((name) => !done.has(name));
  }
});

it("package dependencies follow the table of layers", () => {
  const [worker] = listPackages().filter(({ shortName }) => shortName === "worker");
  const manifest = { ...worker!.manifest, dependencies: { "@acme/hdf5": "*", yaml: "*" } };
  expect(findDirectionOffences([{ ...worker!, manifest }])).toEqual([
    "packages/worker/package.json: depends on @acme/hdf5, which it must not know",
  ]);
  const offences = findDirectionOffences(listPackages());
  expectNone(offences, "Dependencies go against docs/internals/architecture.md, section 1:");
});

it.each(Object.entries(folderOrders))("has no cycle among the folders of %s", (top, order) => {
  const offences = listPaths(top).flatMap((path) => {
    const [folder = "", file] = path.slice(top.length + 1).split("/");
    if (file === undefined || /\/fixtures\/|\.test\.ts$/.test(path)) return [];
    const allowed = order.slice(0, order.indexOf(folder) + 1);
    if (allowed.length === 0) return [`${path}: its folder is missing in direction.ts`];
    const imports = readSource(path).text.matchAll(/(?:from |import\()"(\.\.\/[^"]+)"/g);
    const others = Array.from(imports, ([, specifier = ""]) => join(path, "..", specifier))
      .map((target) => target.slice(top.length + 1).split("/"))
      .flatMap(([name = "", file]) => (file === undefined ? [] : name));
    return others.flatMap((name) => (allowed.includes(name) ? [] : `${path}: imports ${name}/`));
  });
  expectNone(offences, "These imports go against e2e/src/code-rules/direction.ts:");
});

it("has no crowded folder", () => {
  const mostFiles = 20;
  const sources = [...listPaths("packages"), ...listPaths("python/src")].filter(
    (path) => /\.(?:tsx?|py|c|h)$/.test(path) && !/\/fixtures\/|\.test\.ts$/.test(path),
  );
  const folders = sources.map((path) => dirname(path));
  const offences = [...new Set(folders)].filter(
    (folder) => folders.filter((one) => one === folder).length > mostFiles,
  );
  expectNone(
    offences,
    `These folders have more than ${mostFiles} source files; group them by topic:`,
  );
});

it("stats, lists and deletes the files of runs only through @acme/runtime/files", () => {
  // It has to fail where the folder is gone.
  const exception = "packages/runs/src/records/owner-files.ts";
  const call = /(?<![.\w])(?:l?stat|readdir|opendir|rm|rmdir|unlink)(?:Sync)?\(/;
  const offences = [
    "packages/runs/src",
    "packages/calls/src/map",
    "packages/calls/src/watch",
    "packages/changes/src/today",
    "packages/map/src",
  ]
    .flatMap((folder) => listPaths(folder).map((path) => readSource(path)))
    .filter(({ path, text, isTest }) => !isTest && path !== exception && call.test(text))
    .map(({ path }) => path);
  expectNone(offences, "These files ignore what shared file systems do differently:");
});

it("deletes the files of runs only after a check of ownership", () => {
  const exceptions = {
    "records/run-owner.ts": "implements the check",
    "files/result-files.ts": "a worker removes an unusable file under the name of its own result",
    "packs/pack-writer.ts": "a writer removes its own empty pack",
    "state/replaced-results.ts": "a cache, which is verified before it is used",
    "upkeep/make-room.ts": "that cache, when there is no room for an owner's token",
    "control/cleanup.ts": "deletes a folder that it has renamed as its owner",
    "block/arrange-step.ts": "deletes a folder that it has renamed as its owner",
    "control/end-run.ts": "private files, and the report that it has just written",
    "status/records.ts": "the reserved space, which holds no data",
    "status/run-index.ts": "not in a run folder",
    "status/waiting-submissions.ts": "not in a run folder",
    "planning/objects-folder.ts": "not in a run folder",
  };
  const deletion = /\b(?:cleanUp|removeFile)(?:Sync)?\(/;
  // A synchronous deletion may follow the check within the same few statements.
  const checked = /refuseUnlessHeld\(\);(?:(?!await)[^}]){0,300}?removeFileSync\(/g;
  const offences = ["packages/runs/src", "packages/map/src"]
    .flatMap((folder) => listPaths(folder).map((path) => readSource(path)))
    .filter(
      ({ path, isTest }) => !isTest && !Object.keys(exceptions).some((end) => path.endsWith(end)),
    )
    .filter(({ text }) => deletion.test(text.replaceAll(checked, "")))
    .map(({ path }) => path);
  expectNone(offences, "These files should delete through OwnerToken.delete:");
});

/** The files in which biome.json allows nothing impure. */
const isPure = (() => {
  const { overrides } = JSON.parse(readFileSync(join(repositoryRoot, "biome.json"), "utf8"));
  const { includes } = overrides.at(-1) as { includes: string[] };
  const patterns = includes
    .filter((glob) => !glob.startsWith("!"))
    .map((glob) => glob.replaceAll("**/", "(?:.+/)?").replaceAll(/\*(?!\))/g, "[^/]*"));
  const pure = new RegExp(`^(?:${patterns.join("|")})$`);
  return (path: string) => pure.test(path) && !/\.test\.ts$|\/fixtures\//.test(path);
})();

/** What files load when they run, as far as it need not be pure. */
async function impureOf(entryPoints: string[]): Promise<string[]> {
  const { metafile } = await build({
    absWorkingDir: repositoryRoot,
    entryPoints,
    bundle: true,
    write: false,
    metafile: true,
    outdir: "dist",
    format: "esm",
    conditions: ["@acme/source"],
    external: ["node:*"],
  });
  return Object.keys(metafile.inputs).filter((path) => !isPure(path));
}

it("cores import only pure modules", async () => {
  expect(await impureOf(["packages/config/src/index.ts"])).toContain("packages/config/src/load.ts");
  const cores = listPaths("packages").filter(isPure);
  expect(cores).toContain("packages/scheduler/src/core/index.ts");
  expectNone(await impureOf(cores), "Cores load these files, which biome.json lets do anything:");
});

it("loads no scheduler and no worker with the client", async () => {
  // The debugger names every script that V8 compiles, without a loader of our own in between.
  const program = `
    import { Session } from "node:inspector";
    const urls = [];
    const session = new Session();
    session.connect();
    session.on("Debugger.scriptParsed", ({ params }) => urls.push(params.url));
    session.post("Debugger.enable");
    await import("@acme/client");
    session.disconnect();
    console.log(JSON.stringify(urls.filter((url) => url.startsWith("file:"))));
  `;
  const { stdout } = await execa(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: `${repositoryRoot}/e2e`,
  });
  const loaded = (JSON.parse(stdout) as string[]).map((url) => fromRoot(new URL(url).pathname));
  expect(loaded).toContain("packages/client/dist/bundle/index.js");
  expectNone(
    loaded.filter((path) => /^packages\/(?:scheduler|worker)\//.test(path)),
    "Importing @acme/client loads these files; import them lazily where they are needed:",
  );
});
