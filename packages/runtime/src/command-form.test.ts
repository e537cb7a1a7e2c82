// The form of a command in messages, for the folders that each way of installing leaves behind.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type CommandContext, type CommandName, commandFor } from "./command-form.js";

let root = "";
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "acme-command-")));
});
afterEach(() => rmSync(root, { recursive: true }));

function file(name: string, text = ""): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

function link(name: string, target: string): void {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  symlinkSync(target, join(root, name));
}

function packagesIn(folder: string) {
  file(`${folder}/worker/bin/acme-worker.js`);
  const script = file(`${folder}/acme/bin/acme.js`);
  return { script, ownPath: file(`${folder}/runtime/dist/bundle/index.js`) };
}

function typed(
  given: Partial<CommandContext> & { ownPath: string; path?: string },
  name: CommandName = "acme",
): string {
  const node = file("usr/bin/node");
  const searchPath = `${join(root, given.path ?? "none")}:${dirname(node)}`;
  return commandFor(name, { program: undefined, node, searchPath, folder: root, ...given });
}

test("pip: uses the name while its environment is active, and the path otherwise", () => {
  const { ownPath } = packagesIn("env/lib/python3.12/site-packages/acme_js/node_modules/@acme");
  const command = file("env/bin/acme");
  expect(typed({ ownPath, path: "env/bin" })).toBe("acme");
  expect(typed({ ownPath })).toBe(command);
});

test("npm project: uses npx only inside it, although npx has put the command on the PATH", () => {
  const { ownPath, script } = packagesIn("app/node_modules/@acme/acme/dist/node_modules/@acme");
  link("app/node_modules/.bin/acme", script);
  const place = { ownPath, path: "app/node_modules/.bin" };
  expect(typed({ ...place, folder: join(root, "app/data") })).toBe("npx @acme/acme");
  expect(typed(place)).toBe(`node ${script}`);
  expect(typed({ ...place, folder: undefined })).toBe(`node ${script}`);
  file("app/other/package.json");
  expect(typed({ ...place, folder: join(root, "app/other") })).toBe(`node ${script}`);
});

test("npx is not suggested for a command that the project has not linked", () => {
  const { ownPath } = packagesIn("app/node_modules/@acme");
  const place = { ownPath, folder: join(root, "app") };
  const script = join(root, "app/node_modules/@acme/worker/bin/acme-worker.js");
  expect(typed(place, "acme-worker")).toBe(`node ${script}`);
  link("app/node_modules/.bin/acme-worker", script);
  expect(typed(place, "acme-worker")).toBe("npx --no-install acme-worker");
});

test("global installation: uses the name, unless another program shadows it", () => {
  const { ownPath, script } = packagesIn("global/lib/node_modules/@acme");
  link("global/bin/acme", script);
  expect(typed({ ownPath, path: "global/bin" })).toBe("acme");
  file("editor/acme");
  expect(typed({ ownPath, path: "editor" })).toBe(`node ${script}`);
});

test("pnpm: its shell scripts count as the command, also for a program that only imports us", () => {
  const store = "app/node_modules/.pnpm";
  const ownPath = file(`${store}/runtime/node_modules/@acme/runtime/dist/bundle/index.js`);
  const script = file(`${store}/acme/node_modules/@acme/acme/bin/acme.js`);
  link("app/node_modules/@acme/acme", dirname(dirname(script)));
  file("app/node_modules/.bin/acme", 'exec node  "$basedir/../@acme/acme/bin/acme.js" "$@"');
  expect(typed({ ownPath, folder: join(root, "app") })).toBe("npx @acme/acme");
  expect(typed({ ownPath, program: script })).toBe(`node ${script}`);
  file("home/acme", 'exec node  "$basedir/../app/node_modules/@acme/acme/bin/acme.js" "$@"');
  expect(typed({ ownPath, program: script, path: "home" })).toBe("acme");
});

test("clone: uses the script, with Node's path if the PATH has another Node", () => {
  const { ownPath, script } = packagesIn("my src/acme/packages");
  expect(typed({ ownPath })).toBe(`node '${script}'`);
  const node = file("opt/node");
  expect(typed({ ownPath, node })).toBe(`${node} '${script}'`);
});
