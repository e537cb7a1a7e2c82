// The published packages work on their own. Packs every package, inspects the tarballs, installs
// only them into an empty folder, imports each, and runs each command.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { expectNone } from "../code-rules/offences.js";
import { readManifest, repositoryRoot } from "../code-rules/repository.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";
import { firstInCi, isSoak } from "../soak-mode.js";
import { unpackOlderStudy } from "./older-runs.js";
import {
  installTarballs,
  isNetworkFailure,
  listTarball,
  mapWhenPacked,
  packAll,
  packedManifest,
  publishablePackages,
} from "./tarballs.js";

const packages = publishablePackages();
let tarballs: ReadonlyMap<string, string>;
let folder: string;
let installed: string;
/** What went wrong; undefined when all is well. */
let packing: unknown;
let installation: unknown;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "acme-pack-"));
  installed = join(folder, "installed");
  try {
    tarballs = await packAll(packages, join(folder, "tarballs"));
  } catch (error) {
    packing = error;
    return;
  }
  const compiler = ["@types/node@20", ...(isSoak ? ["typescript@5.9"] : [])];
  installation = await installTarballs(installed, [...tarballs.values(), ...compiler]).catch(
    (error) => error,
  );
}, 300_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Without a registry there is nothing to run pnpm or to install from; all else is a failure. */
function requireSuccess(context: SkippableContext, ...outcomes: unknown[]): void {
  const failure = outcomes.find((outcome) => outcome !== undefined);
  if (failure === undefined) return;
  if (!isNetworkFailure(failure)) throw failure;
  skipWithReason(context, "no package registry can be reached", failure);
}

it("finds packages to publish", () => {
  expect(packages.map((package_) => package_.manifest.name)).toContain("@acme/client");
});

describe.each(packages.map(({ manifest, folder: home }) => [manifest.name, home] as const))(
  "the tarball of %s",
  (name, home) => {
    it("contains the build and the licence, and no development files", async (context) => {
      requireSuccess(context, packing);
      const paths = await listTarball(tarballs.get(name)!);
      const entries = Object.values(readManifest(home).exports ?? {}).flatMap((entry) =>
        typeof entry === "string"
          ? [entry]
          : [
              entry.types,
              entry.require?.types,
              entry.require?.default,
              entry.module,
              entry.default,
            ],
      );
      const named = entries.flatMap((path) => path?.slice("./".length) ?? []);
      for (const needed of ["LICENSE", ...named]) {
        // `dist/page/*` is any file there.
        const [folder, ...rest] = needed.split("*");
        if (rest.length === 0) expect(paths).toContain(needed);
        else expect(paths.some((path) => path.startsWith(folder!))).toBe(true);
      }
      const workshop = /\.test\.|(?:^|\/)(?:fixtures|scenarios|src)\/|tsbuildinfo|vitest/;
      expectNone(
        paths.filter((path) => workshop.test(path)),
        `These files do not belong into ${name}:`,
      );
      const stale = paths.filter((path) => {
        const source = /^dist\/(.*)\.d\.ts$/.exec(path)?.[1];
        return source && !existsSync(join(repositoryRoot, home, "src", `${source}.ts`));
      });
      expectNone(stale, `Left from older builds; remove ${home}/dist and build again:`);
    });

    it("names versions that exist outside of this repository", async (context) => {
      requireSuccess(context, packing);
      const manifest = await packedManifest(tarballs.get(name)!);
      const ranges = Object.entries({ ...manifest.dependencies, ...manifest.peerDependencies });
      expectNone(
        ranges.filter(([, range]) => /^(?:workspace|catalog|file|link):/.test(range)).map(String),
        `Dependencies of ${name} that nobody else can install:`,
      );
    });
  },
);

it("the dashboard's tarball contains the page and the licences of its dependencies", async (context) => {
  requireSuccess(context, packing);
  const paths = await listTarball(tarballs.get("@acme/dashboard")!);
  for (const name of [
    "index.html",
    "dashboard.css",
    "dashboard.js",
    "results.html",
    "third-party.txt",
  ]) {
    expect(paths).toContain(`dist/page/${name}`);
  }
});

it("the tarball of @acme/calls holds the source of the observer library", async (context) => {
  requireSuccess(context, packing);
  const sources = ["native/observe.c", "native/records.h", "native/exec-checks.h"];
  expect(await listTarball(tarballs.get("@acme/calls")!)).toEqual(expect.arrayContaining(sources));
});

describe("installed from the tarballs alone", () => {
  it("our packages come from the tarballs, each once", (context) => {
    requireSuccess(context, packing, installation);
    const lock = JSON.parse(readFileSync(join(installed, "package-lock.json"), "utf8"));
    const ours = Object.entries<{ resolved?: string }>(lock.packages).filter(([path]) =>
      path.includes("node_modules/@acme/"),
    );
    expect(ours.map(([path]) => path).sort()).toEqual(
      packages.map(({ manifest }) => `node_modules/${manifest.name}`).sort(),
    );
    for (const [path, { resolved }] of ours) expect(resolved, path).toMatch(/^file:/);
  });

  const names = packages.flatMap(({ manifest }) =>
    Object.entries(manifest.exports ?? {}).flatMap(([subpath, entry]) =>
      // Without a source for others to read, it is a program.
      typeof entry === "object" && entry["@acme/source"] !== undefined
        ? [`${manifest.name}${subpath.slice(1)}`]
        : [],
    ),
  );
  it.for(names)("%s can be imported", async (name, context) => {
    requireSuccess(context, packing, installation);
    const program = `
      const found = await import("${name}");
      console.log(JSON.stringify({ names: Object.keys(found), at: import.meta.resolve("${name}") }));
    `;
    const { stdout } = await execa(process.execPath, ["--input-type=module", "--eval", program], {
      cwd: installed,
    });
    const found = JSON.parse(stdout) as { names: string[]; at: string };
    expect(found.at).toContain("/installed/node_modules/@acme/");
    expect(found.names.length).toBeGreaterThan(0);
  });

  const typescripts = {
    "5.9": () => join(installed, "node_modules/typescript"),
    "of this repository": () => join(repositoryRoot, "node_modules/typescript"),
  };
  it.for(
    firstInCi(1, [
      { typescript: "of this repository", type: "module", module: "nodenext" },
      { typescript: "5.9", type: "commonjs", module: "commonjs" },
      { typescript: "5.9", type: "commonjs", module: "node16" },
      { typescript: "5.9", type: "module", module: "node16" },
      { typescript: "5.9", type: "module", module: "esnext", moduleResolution: "bundler" },
      { typescript: "of this repository", type: "commonjs", module: "commonjs" },
    ] as const),
  )(
    "TypeScript $typescript finds all types in a $type package with module $module",
    {
      timeout: 120_000,
    },
    async ({ typescript, type, ...resolution }, context) => {
      requireSuccess(context, packing, installation);
      const project = mkdtempSync(join(installed, "typed-"));
      const lines = names.map((name, i) => `import * as m${i} from "${name}";\nvoid m${i};`);
      // Were everything `any`, this would be no error.
      lines.push("// @ts-expect-error", "m0.nothingOfThisName;");
      writeFileSync(join(project, "main.ts"), lines.join("\n"));
      writeFileSync(join(project, "package.json"), JSON.stringify({ type }));
      const compilerOptions = { ...resolution, target: "es2022", types: ["node"], noEmit: true };
      // Our declarations and all that they import are checked too; by 5.9 only once, since it is slow.
      const skipLibCheck = typescript === "5.9" && resolution.module !== "esnext";
      const config = { compilerOptions: { ...compilerOptions, strict: true, skipLibCheck } };
      writeFileSync(join(project, "tsconfig.json"), JSON.stringify(config));
      const tsc = join(typescripts[typescript](), "bin/tsc");
      const { stdout } = await execa(process.execPath, [tsc, "-p", project], { reject: false });
      expect(stdout).toBe("");
    },
  );

  const commands = packages.flatMap(({ manifest }) => Object.keys(manifest.bin ?? {}));
  it.for(commands)("%s answers --help", async (command, context) => {
    requireSuccess(context, packing, installation);
    const { stdout } = await execa(join(installed, "node_modules/.bin", command), ["--help"], {
      cwd: installed,
      timeout: 30_000,
    });
    expect(stdout).toContain("Usage");
    expect(stdout).toContain(command);
  });

  it("acme map runs a function, and acme results describes the run", async (context) => {
    requireSuccess(context, packing, installation);
    writeFileSync(join(installed, "analysis.mjs"), "export const double = (x) => 2 * x;\n");
    const acme = (...words: string[]) =>
      execa(join(installed, "node_modules/.bin/acme"), words, {
        cwd: installed,
        timeout: 60_000,
        env: { ACME_HOME: join(folder, "home") },
      });
    const memory = ["--output", "memory", "--quiet"];
    const values = await acme("map", "./analysis.mjs#double", "-i", "0:4", "-w", "1", ...memory);
    expect(values.stdout).toBe("0\n2\n4\n6");
    await acme("map", "./analysis.mjs#double", "-i", "0:4", "-w", "1", "-o", "out", "--quiet");
    const { stderr } = await acme("results", "out", "--verify");
    expect(stderr).toMatch(/done +4 \(100 %\)[\s\S]*verified: 4 files, 0 problems/);
  });

  const acme = "../node_modules/.bin/acme";
  it.for(
    firstInCi(1, [
      ["by its script", [["main.mjs", "true"]]],
      ["by its script, with update", [["main.mjs", '{ "update": true }']]],
      [
        "by acme resume",
        [
          [acme, "resume", "score", "--update", "-w", "1"],
          [acme, "resume", "closure", "-w", "1"],
        ],
      ],
    ] as const),
  )("a run of 0.1.0 is resumed %s, with only the failed calls", async ([, lines], context) => {
    requireSuccess(context, packing, installation);
    const cwd = unpackOlderStudy(installed);
    for (const words of lines) await execa(process.execPath, words, { cwd, timeout: 60_000 });
    const calls = readFileSync(join(cwd, "calls.txt"), "utf8").trim().split("\n");
    const ofProgram = lines[0][0] === acme ? [] : ["program 2"];
    expect(calls).toEqual(["score 2", "closure 2", ...ofProgram]);
  });

  it("acme spark pack includes everything that a map needs", {
    timeout: 300_000,
  }, async (context) => {
    requireSuccess(context, packing, installation);
    expect(await mapWhenPacked(installed)).toBe("[ 2, 4 ]");
  });

  const service = `
    import { Client, LocalCluster } from "@acme/acme";
    const rate = 3;
    export async function answer() {
      const cluster = await LocalCluster.start({ nWorkers: 1 });
      const client = await Client.connect(cluster);
      const value = await client.submit((x) => rate * x, [2]).result();
      await client.close();
      await cluster.close();
      return value;
    }
  `;

  it.for(firstInCi(1, ["cjs", "esm"] as const))(
    "a service bundled as %s answers",
    async (format, context) => {
      requireSuccess(context, packing, installation);
      const bundle = async (outfile: string) => {
        const contents = `${service} answer().then((value) => console.log("answer", value));`;
        const stdin = { contents, resolveDir: installed };
        await build({ stdin, bundle: true, minify: true, platform: "node", format, outfile });
        // pnpm sets NODE_PATH, by which node would find what no installation has.
        const env = { NODE_PATH: "" };
        return execa(process.execPath, [outfile], { cwd: folder, env, reject: false });
      };
      const name = format === "cjs" ? "service.cjs" : "service.mjs";
      expect((await bundle(join(installed, "built", name))).stdout).toBe("answer 6");
      const { stderr } = await bundle(join(folder, name));
      expect(stderr).toContain("@acme/acme is not installed beside");
      expect(stderr).toContain("what to do: npm install @acme/acme");
    },
  );

  it("require and import give the same exports", async (context) => {
    requireSuccess(context, packing, installation);
    const program = `import("@acme/acme").then((found) => console.log(found === require("@acme/acme")))`;
    const { stdout } = await execa(process.execPath, ["--eval", program], { cwd: installed });
    expect(stdout).toBe("true");
  });

  it.for(firstInCi(1, ["threads", "vmThreads"]))(
    "maps functions from tests in vitest's pool %s",
    async (pool, context) => {
      requireSuccess(context, packing, installation);
      const home = join(installed, pool);
      const vitest = join(repositoryRoot, "node_modules/vitest");
      mkdirSync(join(home, "node_modules"), { recursive: true });
      symlinkSync(vitest, join(home, "node_modules/vitest"));
      const test = `test("answers", async () => expect(await answer()).toBe(6), 60_000);`;
      writeFileSync(join(home, "service.test.js"), `${service} ${test}`);
      const words = [join(vitest, "vitest.mjs"), "run", "--globals", "--pool", pool];
      await execa(process.execPath, words, { cwd: home, env: { VITEST: undefined } });
    },
  );
});
