// Checks that each package.json is either complete enough to publish or private, and what its
// bundles contain.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { expectNone } from "./offences.js";
import {
  listPackages,
  type Package,
  readManifest,
  readSource,
  repositoryRoot,
} from "./repository.js";

const packages = listPackages();

function judge({ folder, shortName, manifest }: Package): string[] {
  const faults: string[] = [];
  const demand = (holds: boolean, fault: string) => {
    if (!holds) faults.push(`${folder}/package.json: ${fault}`);
  };
  demand(manifest.type === "module", 'type is not "module"');
  demand(Boolean(manifest.license), "has no license");
  if (!folder.startsWith("packages/")) {
    demand(manifest.private === true, "is not private");
    demand(manifest.version === undefined, "has a version, so it would be packed");
    return faults;
  }
  demand(manifest.name === `@acme/${shortName}`, `is not named @acme/${shortName}`);
  demand(/^\d+\.\d+\.\d+/.test(manifest.version ?? ""), "has no version");
  demand((manifest.description ?? "").length >= 20, "has no description of a sentence");
  demand(manifest.publishConfig?.access === "public", 'publishConfig.access is not "public"');
  demand(manifest.engines?.node === ">=20.19", 'engines.node is not ">=20.19"');
  const built = shortName === "dashboard" ? "dist/page" : "dist/bundle";
  demand(manifest.files?.includes(built) === true, `files does not list ${built}`);
  for (const [subpath, entry] of Object.entries(manifest.exports ?? {})) {
    if (typeof entry === "string") continue;
    const { module: outside, require, types = "", default: built } = entry;
    const conditions = Object.keys(entry).filter((name) => !/^(@acme\/source|module)$/.test(name));
    demand(
      conditions.join() === "require,types,default",
      `exports["${subpath}"] must hold require, types, default, in this order`,
    );
    // Bundlers and sandboxes leave such a package where it is: scripts/bundle.mjs.
    const loader = outside === undefined ? built : "./dist/bundle/outside.cjs";
    const forCommonJs = { types: types.replace(/\.ts$/, ".cts"), default: loader };
    demand(
      JSON.stringify(require) === JSON.stringify(forCommonJs),
      `exports["${subpath}"].require must be ${JSON.stringify(forCommonJs)}`,
    );
    // TypeScript's older resolution knows no exports.
    const old =
      subpath === "." ? manifest.types : manifest.typesVersions?.["*"]?.[subpath.slice(2)]?.[0];
    demand(old === types, `types or typesVersions must give ${types} for ${subpath}`);
  }
  for (const [name, path] of Object.entries(manifest.bin ?? {})) {
    demand(existsSync(join(repositoryRoot, folder, path)), `bin ${name}: ${path} is not in git`);
    demand(manifest.files?.includes("bin") === true, "files does not list bin");
  }
  return faults;
}

it("every package can be published, and nothing else can", () => {
  expect(packages.length).toBeGreaterThan(9);
  expectNone(packages.flatMap(judge), "Correct these manifests:");
});

it("the npm packages and the Python package have one version", () => {
  const inFile = (path: string) =>
    [
      path,
      /^(?:_*version_*|export const release) = "(.*)";?$/m.exec(readSource(path).text)?.[1],
    ] as const;
  const versions = [
    ...packages
      .filter(({ folder }) => folder.startsWith("packages/"))
      .map(({ folder, manifest }) => [`${folder}/package.json`, manifest.version] as const),
    inFile("packages/protocol/src/release.ts"),
    inFile("python/pyproject.toml"),
    inFile("python/src/acme_js/__init__.py"),
  ];
  const { version } = readManifest("packages/acme");
  expectNone(
    versions.filter(([, own]) => own !== version).map(([path, own]) => `${path}: ${own}`),
    `@acme/acme has version ${version}; set it here too:`,
  );
});

it("the Python package has the project's licence", () => {
  expect(readSource("python/LICENSE").text).toBe(readSource("LICENSE").text);
});

it("the root package is private, has no version, and pins no package manager", () => {
  const root = readManifest("") as unknown as Record<string, unknown>;
  expect(root.private).toBe(true);
  expect(root.version).toBeUndefined();
  expect(root.packageManager).toBeUndefined();
});
