// Docker and Podman keep their images in a store of their own, where a tag leads to an id. `engineImages` finds the
// images that a command line of theirs runs, and `askEngine` asks for the id. Such an image is named like
// `lab/tools:2 of /usr/bin/podman`, followed by ` in FOLDER` if the command chooses the store.
import { execFileSync } from "node:child_process";
import { basename } from "node:path";
import { statOf } from "@acme/runs/write";
import { isSameFile } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { imageLimits } from "../limits.js";
import { findProgram } from "./software.js";

const reference = /^[a-z\d][\w.:/@-]*$/;
const commonFlags = /^(?:-[dit]+|--(?:rm|init|interactive|tty|detach|privileged|read-only))$/;
const otherServer = /^(?:-[Hcr]|--(?:host|context|url|connection|remote))(?:=|$)/;

/**
 * Returns the names of the words that may be the image. That is the first word after the options, but only the engine
 * knows which of its options take a value. So there may be several, of which usually just one has an id.
 */
export function engineImages(program: string, args: readonly string[]): string[] {
  const start = args.findIndex((word) => word === "run" || word === "create");
  const globals = args.slice(0, start);
  if (start < 0 || globals.some((word) => otherServer.test(word) || word === "compose")) return [];
  const root = /^--root[=\n](\/.*)/m.exec(globals.join("\n"))?.[1];
  const names: string[] = [];
  let mayBeValue = false;
  for (const word of args.slice(start + 1)) {
    if (reference.test(word)) names.push(`${word} of ${program}${root ? ` in ${root}` : ""}`);
    if (!word.startsWith("-") && !mayBeValue) break;
    mayBeValue = word.startsWith("-") && !word.includes("=") && !commonFlags.test(word);
  }
  return names;
}

/** A name may come from another user's run, which must not choose a program or a store for us. */
const isTrusted = (path: string): boolean =>
  [0, process.getuid?.()].includes(statOf(path)?.uid ?? -1);

/** Returns undefined if this machine cannot tell: it lacks the engine or the image, or the engine does not answer. */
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
  return orElse(() => {
    const how = {
      env,
      stdio: "pipe",
      timeout: imageLimits.engineMs,
      killSignal: "SIGKILL",
    } as const;
    const [{ Id, Created }] = JSON.parse(String(execFileSync(program, args, how)));
    return { id: Id.replace("sha256:", ""), createdMs: Date.parse(Created) };
  }, undefined);
}
