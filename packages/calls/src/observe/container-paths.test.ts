// The library's translation of a container's paths, on mount tables that one machine cannot have. The
// "container" is a real folder, so that links can be followed. The system tests use Apptainer itself.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  containerVariables,
  isContainerVariable,
  parseRecords,
  variableState,
} from "@acme/changes/records";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { hasCompiler, needsCompiler } from "./fixtures/needs-compiler.js";
import { RecordFile } from "./record-file.js";

let root: string;

/** Each line is: id, parent, device, root, mount point, type, and perhaps the source. */
function mountInfo(lines: readonly string[]): string {
  const full = lines.map((line) => {
    const [id, parent, device, top, point, type, source = "none"] = line.split(" ");
    return `${id} ${parent} ${device} ${top} ${point} rw shared:1 - ${type} ${source} rw\n`;
  });
  return full.join("").replaceAll("@", root);
}

const host = [
  "1 0 8:1 / / ext4",
  "2 1 0:40 / /gpfs gpfs",
  "3 1 0:40 /users /users gpfs",
  "4 1 0:41 / /nfs/a nfs4 server:/export/a",
  "5 1 0:41 / /nfs/b nfs4 server:/export/b",
];
const inner = [
  "10 9 0:50 / / overlay",
  "11 10 0:40 /users/lab/bids @/data gpfs",
  "12 11 8:1 /srv/my\\040atlas @/data/atlas ext4",
  "13 10 0:41 / @/lab nfs4 server:/export/b/lab",
  "14 10 0:51 / @/scratch tmpfs",
  "15 10 0:52 / @/remote fuse.sshfs",
  "16 10 8:1 /hidden @/site/old ext4",
  "17 10 8:1 /site @/site ext4",
  "18 10 8:1 /images/box/.singularity.d/env/99-base.sh /.singularity.d/env/99-base.sh ext4",
  "19 10 8:1 /images/box/opt @/opt ext4",
];

/** Takes and returns records as a kind and their strings, in which `@` is the container's root. */
function translated(record: string, cwd = "/"): string[] {
  const [kind = "", path = "", second = ""] = record.replaceAll("@", root).split(" ");
  const head = kind === "R" ? "R 1 1 1 1 1 1 1" : kind;
  const file = new RecordFile(root);
  const words = [mountInfo(inner), mountInfo(host), cwd, head, path, second];
  execFileSync(join(root, "translate"), words, { env: { ACME_FILE_RECORDS: file.path } });
  return [...parseRecords(file.close())].map((one) =>
    [one.kind, one.reason, one.path, one.otherPath].filter(Boolean).join(" ").replaceAll(root, "@"),
  );
}

describe("a record from a container", () => {
  beforeEach(needsCompiler);
  beforeAll(() => {
    root = realpathSync(mkdtempSync(join(tmpdir(), "acme-container-")));
    if (!hasCompiler) return;
    mkdirSync(join(root, "data"));
    symlinkSync("scan", join(root, "data/near"));
    symlinkSync(join(root, "lab/scan"), join(root, "data/far"));
    symlinkSync("data", join(root, "alias"));
    const source = fileURLToPath(new URL("./fixtures/container-paths.c", import.meta.url));
    const texts = ["LAUNCHERS", "OBSERVED_PROGRAMS", "CONTAINER_ENTRY", "CONTAINER_VARIABLES"];
    const defined = ["-DRECORD_BYTES=65536", ...texts.map((name) => `-D${name}=""`)];
    execFileSync("cc", ["-w", ...defined, source, "-o", join(root, "translate"), "-ldl"]);
  });
  afterAll(() => rmSync(root, { recursive: true, force: true }));

  it.each([
    ["in a bind", "N @/data/x", ["N /users/lab/bids/x"]],
    ["in a bind within it", "N @/data/atlas/x", ["N /srv/my atlas/x"]],
    ["on NFS", "N @/lab/x", ["N /nfs/b/lab/x"]],
    ["where a mount hides another", "N @/site/old/x", ["N /site/old/x"]],
    ["in the image", "N @/database", []],
    ["in a part of a sandbox", "N @/opt/x", []],
    ["in the container's memory", "W @/scratch/x", []],
    ["on an unknown mount", "N @/remote/x", ["G mount @/remote"]],
    ["above a mount", "N @/data/../lab/x", ["N /nfs/b/lab/x"]],
    ["through the image's link", "N @/alias/x", ["N /users/lab/bids/x"]],
    [
      "through a link that works on the host",
      "R @/data/near @/data/scan",
      ["R /users/lab/bids/near /users/lab/bids/scan"],
    ],
    [
      "through a link that does not",
      "R @/data/far @/lab/scan",
      ["K /users/lab/bids/far @/lab/scan", "R /nfs/b/lab/scan /nfs/b/lab/scan"],
    ],
    ["of a removed link", "D @/data/far", ["D /users/lab/bids/far"]],
    ["of a move", "M @/lab/new @/lab/old", ["M /nfs/b/lab/new /nfs/b/lab/old"]],
    ["of a pattern", "P @/lab/sub-*/x", ["P /nfs/b/lab/sub-*/x /nfs/b/lab"]],
    ["of a pattern that leads into mounts", "P @/l*/x", ["G pattern translate"]],
  ])("%s", (_, record, expected) => expect(translated(record)).toEqual(expected));

  it("has the name that the folder has from the working directory", () => {
    expect(translated("N @/data/x", "/gpfs/users/lab")).toEqual(["N /gpfs/users/lab/bids/x"]);
  });
});

it("a container is a gap until a program has started in it", () => {
  const text = "G container\0a.sif\0one\0G container\0b.sif\0two\0G entered\0\0one\0";
  expect([...parseRecords(text)].map(({ path }) => path)).toEqual(["b.sif"]);
});

it("the variables of containers count, also new ones, but not those of the job or the cache", () => {
  const counted = ["APPTAINERENV_FWHM", "SINGULARITYENV_PATH", "APPTAINER_BIND"];
  const others = ["APPTAINERENV_CUDA_VISIBLE_DEVICES", "APPTAINER_CACHEDIR", "FWHM"];
  expect([...counted, ...others].filter(isContainerVariable)).toEqual(counted);
  const stateWith = (name: string) => variableState(containerVariables, { [name]: "1" });
  expect([...counted, ...others].filter((name) => stateWith(name) !== "")).toEqual(counted);
});
