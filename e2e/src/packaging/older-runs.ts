// A project with run folders that release 0.1.0 has written, in which call 2 of each map has failed.
// It is unpacked below a newer installation; what must happen there is the test's to say.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inflateRawSync } from "node:zlib";
import { repositoryRoot } from "../code-rules/repository.js";

const fixtures = join(repositoryRoot, "e2e/src/packaging/fixtures");

/** @returns the project's folder */
export function unpackOlderStudy(installation: string): string {
  const study = mkdtempSync(join(installation, "study-"));
  cpSync(join(fixtures, "older-study"), study, { recursive: true });
  const deflated: Record<string, string> = JSON.parse(
    readFileSync(join(fixtures, "older-runs.json"), "utf8"),
  );
  for (const [path, content] of Object.entries(deflated)) {
    mkdirSync(dirname(join(study, path)), { recursive: true });
    writeFileSync(join(study, path), inflateRawSync(Buffer.from(content, "base64")));
  }
  return study;
}
