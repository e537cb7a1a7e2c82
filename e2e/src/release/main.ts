// `pnpm release:check`: a dry run of publishing the npm packages and the Python distributions.
// Uploads nothing and needs no account. What the packages hold is tested in e2e/src/packaging and e2e/src/python.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { readManifest, repositoryRoot } from "../code-rules/repository.js";
import { install } from "../harness/python-environments.js";
import { npmEnvironment } from "../npm.js";
import { pnpmCommand, publishablePackages } from "../packaging/tarballs.js";

const { version } = readManifest("packages/acme");
const print = (line: string) => process.stdout.write(`${line}\n`);

async function checkNpmPackages(): Promise<void> {
  const [file = "", ...pnpm] = pnpmCommand();
  // Without --force, pnpm asks the registry for each package and skips the versions that it has.
  const publish = ["-r", "publish", "--dry-run", "--no-git-checks", "--force"];
  const options = { cwd: repositoryRoot, env: npmEnvironment(), all: true } as const;
  const { all } = await execa(file, [...pnpm, ...publish], options);
  // npm corrects a faulty manifest by itself, and only warns.
  if (all.includes("auto-corrected")) throw new Error(`npm has corrected a manifest:\n${all}`);
  for (const { manifest } of publishablePackages()) {
    const release = `${manifest.name}@${version}`;
    if (!all.includes(`+ ${release}`))
      throw new Error(`${release} would not be published:\n${all}`);
    print(`would publish ${release}`);
  }
}

async function checkPythonDistributions(folder: string): Promise<void> {
  const { python } = install("release", ["build", "twine"]);
  // Builds the source distribution, and the wheel from that.
  await execa(python, ["-m", "build", "--outdir", folder, join(repositoryRoot, "python")]);
  const files = [`acme_js-${version}-py3-none-any.whl`, `acme_js-${version}.tar.gz`];
  const built = readdirSync(folder).sort();
  if (built.join() !== files.join()) throw new Error(`expected ${files}, but ${built} were built`);
  await execa(python, ["-m", "twine", "check", "--strict", ...files], { cwd: folder });
  for (const file of files) print(`would publish ${file}`);
}

const folder = mkdtempSync(join(tmpdir(), "acme-release-"));
try {
  await checkNpmPackages();
  await checkPythonDistributions(folder);
  print(`${version} is ready to publish; nothing was uploaded`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
