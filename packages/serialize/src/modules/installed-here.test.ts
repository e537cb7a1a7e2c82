// A function of ours that an earlier release has stored is found after it has moved to another package.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { findAcmeModule } from "./installed-here.js";
import { pinAcmeVersion } from "./versions.js";

it("follows runCommand from the client into calls, without a change of the code's identity", () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "installed-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const ours = join(root, "node_modules/@acme");
  for (const name of ["map", "calls"])
    mkdirSync(join(ours, name, "dist/bundle"), { recursive: true });
  writeFileSync(join(ours, "map/package.json"), '{"dependencies":{"@acme/calls":"*"}}');
  writeFileSync(join(ours, "calls/package.json"), "{}");
  writeFileSync(
    join(ours, "calls/dist/bundle/part-B.js"),
    "function runCommand() {}\nexport {\n  runCommand\n};\n",
  );
  expect(findAcmeModule(`file://${ours}/client/dist/bundle/part-A.js`, "runCommand")).toBe(
    `file://${ours}/calls/dist/bundle/part-B.js`,
  );
  for (const name of ["calls", "futures", "map"])
    expect(pinAcmeVersion(`@acme/${name}@0.7.0`)).toBe("@acme/client@0.1.0");
});
