// The image of a container counts as code, and stands for all its files. `imageState` reads the present state of a
// dependency of the kind `image`.
//
// A state starts with a word that identifies the version. That of a file or folder goes on with a stamp, so that an
// untouched image need not be read.
import { readFileSync } from "node:fs";
import { orElse } from "@acme/runtime/values";
import { ownImage } from "../model/dependency.js";
import { askEngine } from "./engine-images.js";
import { statOf } from "./file-stamp.js";
import { ImageFiles, shortHash } from "./image-files.js";

const identityIn = (state: string | undefined) => state?.split(" ", 1)[0];

/** The image in which this process runs: its path on the host, and a hash of the labels that date its build. */
export function surroundingImage(): { path: string; labels: string } | undefined {
  const path = process.env.APPTAINER_CONTAINER ?? process.env.SINGULARITY_CONTAINER;
  // A job inherits the variable from a container that has submitted it.
  const labels = path && orElse(() => readFileSync("/.singularity.d/labels.json", "utf8"), "");
  return path && labels ? { path, labels: shortHash(labels) } : undefined;
}

export function stateOf(files: ImageFiles, before: string | undefined): string {
  const stamp = files.stamp();
  return before?.endsWith(` ${stamp}`) ? before : `${files.identity()} ${stamp}`;
}

function readState(name: string, before: string | undefined): string | undefined {
  const around = surroundingImage();
  if (name === ownImage) return around ? `${around.labels} ${around.path}` : "";
  if (!name.startsWith("/")) return askEngine(name)?.id;
  const stats = statOf(name);
  // A container need not see the folder that holds an image.
  if (stats === undefined) return around ? undefined : "";
  return stateOf(new ImageFiles(name, stats), before);
}

/** Returns `before` if the image is still that version, "" if it is gone, and undefined if this machine cannot tell. */
export function imageState(name: string, before?: string): string | undefined {
  const now = readState(name, before);
  return identityIn(now) === identityIn(before) ? before : now;
}
