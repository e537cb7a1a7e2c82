// Docker and Podman keep their images in a store of their own, where a tag leads to an id. `engineImage` names an
// image that a call may have run, and `askEngine` asks for the id. Such an image is named like
// `lab/tools:2 of /usr/bin/podman`, followed by ` in FOLDER` if the command chooses the store.
import { spawnSync } from "node:child_process";
import { basename } from "node:path";
import { isSameFile } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { imageLimits } from "../limits.js";
import { unansweredImage } from "../model/dependency.js";
import type { FileRecord } from "../model/record-format.js";
import { statOf } from "./file-stamp.js";
import { findProgram } from "./software.js";

const reference = /^[a-z\d][\w.:/@-]*$/;

/** Returns the name of the image in a record of the kind `E`, unless its word cannot be one. */
export function engineImage({ path, otherPath }: FileRecord): string | undefined {
  const [word = "", store = ""] = otherPath.split("\n");
  if (!reference.test(word)) return undefined;
  return `${word} of ${path}${store.startsWith("/") ? ` in ${store}` : ""}`;
}

/** A name may come from another user's run, which must not choose a program or a store for us. */
const isTrusted = (path: string): boolean =>
  [0, process.getuid?.()].includes(statOf(path)?.uid ?? -1);

/** Returns undefined if this machine cannot tell: it lacks the engine, its service or the image. */
export function askEngine(name: string): { id: string; createdMs: number } | undefined {
  const [, image = "", program = "", root] = /^(\S+) of (\/.*?)(?: in (\/.*))?$/.exec(name) ?? [];
  if (!reference.test(image) || !/^(?:docker|podman)$/.test(basename(program))) return undefined;
  const isOnPath = isSameFile(
    program,
    findProgram(basename(program), process.env.PATH ?? "") ?? "",
  );
  if (!(isOnPath || isTrusted(program)) || (root !== undefined && !isTrusted(root)))
    return undefined;
  const args = [...(root ? ["--root", root] : []), "image", "inspect", image];
  const { LD_PRELOAD: _, ...env } = process.env;
  const how = { env, timeout: imageLimits.engineMs, killSignal: "SIGKILL" } as const;
  const { stdout, signal } = spawnSync(program, args, how);
  if (signal !== null) return { id: unansweredImage, createdMs: 0 };
  return orElse(() => {
    const [{ Id, Created }] = JSON.parse(String(stdout));
    return { id: Id.replace("sha256:", ""), createdMs: Date.parse(Created) };
  }, undefined);
}
