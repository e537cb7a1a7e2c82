// Every link target in the docs exists: files, headings, and the functions that
// docs/internals/journey.md names.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { listPaths, readSource, repositoryRoot } from "../code-rules/repository.js";
import { anchorsFor } from "../reference/markdown.js";

const pages = listPaths().filter((path) => path.endsWith(".md"));

const withoutCode = (text: string): string => text.replace(/^```[\s\S]*?^```$/gm, "");

/** As GitHub names them. */
function anchorsOf(text: string): string[] {
  const headings = withoutCode(text).matchAll(/^#+ (.+)$/gm);
  return anchorsFor(Array.from(headings, ([, heading = ""]) => heading));
}

/** Cached, because the API reference has a thousand links to a few pages. */
const anchors = new Map<string, readonly string[]>();

function hasAnchor(path: string, anchor: string): boolean {
  if (!anchors.has(path)) anchors.set(path, anchorsOf(readSource(path).text));
  return anchors.get(path)?.includes(anchor) === true;
}

function deadLinks(path: string): string[] {
  const text = withoutCode(readSource(path).text);
  const links = text.matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/g);
  return Array.from(links).flatMap(([link, file = "", anchor]) => {
    const target = file === "" ? path : join(dirname(path), file);
    if (!existsSync(join(repositoryRoot, target))) return [`${path}: ${link}`];
    const isThere = anchor === undefined || hasAnchor(target, anchor);
    return isThere ? [] : [`${path}: ${link}`];
  });
}

it("the link checker finds headings and broken links", () => {
  expect(anchorsOf("# A `b`: c\n```sh\n# no\n```\n## d\n## D")).toEqual(["a-b-c", "d", "d-1"]);
  expect(pages.length).toBeGreaterThan(10);
});

it("every link in the docs has a target", () => {
  expect(pages.flatMap(deadLinks)).toEqual([]);
});

it("each function in journey.md exists in the file that it names", () => {
  const { text } = readSource("docs/internals/journey.md");
  const steps = Array.from(text.matchAll(/^\| \[.+?\]\(\.\.\/\.\.\/(\S+)\) +\| `([#\w]+)`/gm));
  const lost = steps.filter(
    ([, file = "", name = ""]) =>
      !new RegExp(`(?<![\\w.#])${name}\\b ?[(<=]`).test(readSource(file).text),
  );
  expect(steps.length).toBeGreaterThan(20);
  expect(lost.map(([row]) => row)).toEqual([]);
});
