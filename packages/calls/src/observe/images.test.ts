// Which changes make an image another version, and which words of Docker and Podman name one. The files are real.
import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  engineImage,
  fileActivity,
  imageState,
  parseRecords,
  SeenFolders,
  UserFiles,
} from "@acme/changes/records";
import { expect, it, onTestFinished } from "vitest";
import { needsCompiler } from "./fixtures/needs-compiler.js";
import { ObservedStart } from "./observed-start.js";

/** Writes a sparse SIF file of 10 GB with one partition, whose file system is squashfs (1) or ext3 (2). */
function writeSif(path: string, id: string, fileSystem = 1): void {
  const start = Buffer.alloc(8_192);
  start.write("SIF_MAGIC", 32);
  start.write(id, 48);
  start.writeBigInt64LE(4_096n, 96);
  start.writeBigInt64LE(585n, 104);
  start.writeInt32LE(0x4004, 4_096);
  start.writeInt32LE(fileSystem, 4_096 + 201);
  writeFileSync(path, start);
  truncateSync(path, 10e9);
}

function makeImages() {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-images-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const run = (script: string) => execFileSync("sh", ["-ec", script], { cwd: folder });
  writeSif(join(folder, "a.sif"), "a");
  writeSif(join(folder, "b.sif"), "b");
  writeSif(join(folder, "reproducible.sif"), "");
  writeSif(join(folder, "writable.sif"), "a", 2);
  run(`ln -s a.sif latest.sif; mkdir -p small/bin; echo 1 > small/bin/fit; ln -s fit small/bin/run
    cp -a small large; truncate -s 1G large/atlas; touch -t 202001010000 *.sif */bin/fit; sleep 0.02`);
  return { folder, run };
}

it.each([
  ["a.sif", "touch a.sif; cp a.sif copy; mv copy a.sif", true],
  ["a.sif", "touch -r a.sif b.sif; mv b.sif a.sif", false],
  ["latest.sif", "cp a.sif c.sif; ln -sf c.sif latest.sif", true],
  ["latest.sif", "ln -sf b.sif latest.sif", false],
  ["reproducible.sif", "cp -p reproducible.sif copy; mv copy reproducible.sif", true],
  ["reproducible.sif", "touch reproducible.sif", false],
  ["writable.sif", "touch writable.sif", false],
  [
    "small",
    "touch small/bin/fit; mkdir small/mount small/__pycache__; touch small/__pycache__/a",
    true,
  ],
  ["small", "echo 2 > small/bin/fit", false],
  ["small", "ln -sf fat small/bin/run", false],
  ["large", "cp -a large copy; rm -r large; mv copy large", true],
  ["large", "echo 2 > large/bin/fit", false],
  ["large", "touch large/bin/more", false],
])("%s after `%s` is the same: %s", (name, script, isSame) => {
  const { folder, run } = makeImages();
  const before = imageState(join(folder, name));
  run(script);
  expect(imageState(join(folder, name), before) === before).toBe(isSame);
});

it("an image stands for its files, and has no version if it has changed during the call", () => {
  const { folder, run } = makeImages();
  const record = (kind: string, name: string) => {
    const path = join(folder, name);
    const { size, mtimeNs, ino } = statSync(path, { bigint: true });
    const time = `${mtimeNs / 10n ** 9n} ${mtimeNs % 10n ** 9n}`;
    return `${kind} ${size} ${time} ${ino} ${time} 0\0${path}\0${realpathSync(path)}\0`;
  };
  const images = ["latest.sif", "small", "large", "writable.sif"];
  const text = [
    ...[record("X", "latest.sif"), record("R", "small/bin/fit"), record("R", "b.sif")],
    ...images.map((name) => record("B", name)),
  ].join("");
  const startMs = Date.now() - 10;
  run("echo 2 > large/bin/fit; touch writable.sif");
  const { used } = fileActivity(text, {
    userFiles: new UserFiles([folder], {}, { folder, lookedMs: startMs }),
    ...{ folders: new SeenFolders(), startMs, isExcluded: () => false },
  });
  const shown = used.map(([kind, path, state]) => `${kind} ${path} ${state === imageState(path)}`);
  expect(shown.join().replaceAll(`${folder}/`, "")).toBe(
    "image b.sif true,image latest.sif true,image small true,image large false,image writable.sif false",
  );
});

it.for<[string, string[]]>([
  ["run --rm -it lab/fit:2 python a.py", ["lab/fit:2 of podman"]],
  ["container run -v /a:/b -e A=secret --env=B=secret fit sh", ["fit of podman"]],
  ["run --rm fit --token secret", ["fit of podman"]],
  ["run --entrypoint sh fit a", ["sh of podman", "fit of podman"]],
  ["--root /store run fit", ["fit of podman in /store"]],
  ["--root=/store create fit", ["fit of podman in /store"]],
  ["--url ssh://other run fit", []],
  ["login -p secret", []],
  ["run", []],
])("podman %s may start %j, and no secret is recorded", ([line, names], context) => {
  needsCompiler(context);
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-engine-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  copyFileSync("/bin/true", join(folder, "podman"));
  const itself = { program: "podman", args: line.split(" "), folder, env: { PATH: folder } };
  const observed = new ObservedStart({ program: "/bin/sh", folder, env: {} }, true);
  execFileSync("/bin/sh", ["-c", `${folder}/podman ${line}`], { env: observed.variables });
  for (const { text } of [observed.close(), new ObservedStart(itself, true).close()]) {
    const found = [...parseRecords(text)].flatMap(
      (one) => (one.kind === "E" && engineImage(one)) || [],
    );
    expect([...new Set(found)].map((one) => one.replace(`${folder}/`, ""))).toEqual(names);
    expect(text).not.toContain("secret");
  }
});
