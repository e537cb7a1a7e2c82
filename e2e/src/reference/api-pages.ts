// docs/reference/api: an index of the exports of @acme/acme, and a page for each topic.
// How a single export is written is the job of api-entry.ts.
import { posix } from "node:path";
import { type DeclarationReflection as Declaration, ReflectionKind as Kind } from "typedoc";
import { fromRoot } from "../code-rules/repository.js";
import {
  type Context,
  entryBlocks,
  headingOf,
  identityOf,
  isErrorClass,
  isMinor,
  isPlainError,
  linkTo,
  minorRow,
  propertiesOf,
} from "./api-entry.js";
import type { Api } from "./api-model.js";
import { errorAreaOf, errorCodesPath, type Topic, topicOf, topics } from "./api-topics.js";
import { anchorOf, anchorsFor, type Page, pageText, table } from "./markdown.js";

const source = "the TSDoc comments in packages/*/src";
const indexPath = "docs/reference/api/README.md";
const introduction = `Everything that \`@acme/acme\` exports. Each page ends with the types that programs
seldom name, whose members your editor describes. The examples are excerpts and leave out their imports:
\`import { ParallelMap } from "@acme/acme"\`. See also [commands](../commands.md),
[configuration](../configuration.md) and [error codes](../errors.md).`;

const minorTitle = "Further types";

const pathOf = ({ name }: Topic): string => `docs/reference/api/${name}.md`;

/** The file that declares an export, from the root. */
export const sourceOf = (entry: Declaration): string =>
  fromRoot(entry.sources?.[0]?.fullFileName ?? "");

const topicOfEntry = (entry: Declaration): Topic | undefined =>
  topicOf(sourceOf(entry), isErrorClass(entry));

const isValue = ({ kind }: Declaration): boolean =>
  kind === Kind.Class || kind === Kind.Function || kind === Kind.Variable;

const hasSection = (entry: Declaration): boolean => !isPlainError(entry) && !isMinor(entry);

/** What users look for first in a topic. */
const leading = ["ParallelMap", "Client", "Future", "LocalCluster", "SLURMCluster", "AcmeError"];

function rank(entry: Declaration): number {
  if (leading.includes(entry.name)) return leading.indexOf(entry.name) - leading.length;
  if (entry.kind === Kind.Function) return 0;
  return isValue(entry) ? 1 : 2;
}

/** The exports of a topic in the order of its page, or those that have no topic. */
function entriesOf({ project }: Api, topic: Topic | undefined): Declaration[] {
  return (project.children ?? [])
    .filter((entry) => topicOfEntry(entry) === topic)
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, "en"));
}

/** For writing links to exports. @param from - the page that has the links, from the root */
export function contextOf(api: Api, from: string): Context {
  const relative = (path: string) =>
    path === from ? "" : posix.relative(posix.dirname(from), path);
  const links = topics.flatMap((topic) => {
    const entries = entriesOf(api, topic);
    const headed = entries.filter(hasSection);
    const [, ...anchors] = anchorsFor([topic.title, ...headed.map(headingOf)]);
    return entries.map((entry) => {
      const link = isPlainError(entry)
        ? `${relative(errorCodesPath)}#${anchorOf(errorAreaOf(sourceOf(entry)))}`
        : `${relative(pathOf(topic))}#${anchors[headed.indexOf(entry)] ?? anchorOf(minorTitle)}`;
      return [entry.name, link] as const;
    });
  });
  const linked = { links: new Map(links) };
  return { ...linked, homes: homesOf(api, linked), undescribed: [] };
}

/**
 * Each property is described once: with the options that users look up most, else where it is declared, else
 * under the first export that has it.
 */
function homesOf(api: Api, linked: Pick<Context, "links">): Map<string, string> {
  const all = topics
    .flatMap((topic) => entriesOf(api, topic))
    .filter((entry) => entry.kind !== Kind.Function && !isErrorClass(entry) && !isMinor(entry))
    .flatMap((entry) => propertiesOf(entry, linked).map((property) => ({ entry, property })));
  const main = all.filter(({ entry }) => entry.name === "ComputeMapOptions");
  const declared = all.filter(({ property }) => !property.flags.isInherited);
  const homes = new Map<string, string>();
  for (const { entry, property } of [...main, ...declared, ...all]) {
    if (!homes.has(identityOf(property))) homes.set(identityOf(property), entry.name);
  }
  return homes;
}

/** The index and the topics, by their path from the root. */
export const apiPages = (api: Api): [string, Page][] => [
  [indexPath, indexPage(api)],
  ...topics.map((topic): [string, Page] => [pathOf(topic), topicPage(api, topic)]),
];

const linkList = (entries: readonly Declaration[], context: Context): string =>
  entries.map((entry) => linkTo(entry.name, context, headingOf(entry))).join(", ");

function indexPage(api: Api): Page {
  const context = contextOf(api, indexPath);
  const isListed = (one: Declaration) =>
    isValue(one) && !isMinor(one) && (!isErrorClass(one) || rank(one) < 0);
  const rows = topics.map((topic) => [
    `[${topic.title}](${topic.name}.md)`,
    linkList(entriesOf(api, topic).filter(isListed), context),
  ]);
  const text = pageText(source, [
    "# JavaScript API",
    introduction,
    table(["Topic", "Classes and functions"], rows),
  ]);
  const found = new Set((api.project.children ?? []).map(({ name }) => name));
  const lost = api.names.filter((name) => !found.has(name));
  const unsorted = entriesOf(api, undefined);
  const problems = [
    ...unsorted.map(({ name }) => `${name} has no topic in e2e/src/reference/api-topics.ts`),
    ...lost.map((name) => `${name} is exported but @internal`),
  ];
  return { text, problems };
}

function topicPage(api: Api, topic: Topic): Page {
  const context = contextOf(api, pathOf(topic));
  const all = entriesOf(api, topic);
  const minor = all.filter(isMinor).map((entry) => minorRow(entry, context));
  const text = pageText(source, [
    `# ${topic.title}`,
    "Part of the [JavaScript API](README.md).",
    all.some(isPlainError) ? "[Error codes](../errors.md) has the other error classes." : "",
    ...all.filter(hasSection).flatMap((entry) => entryBlocks(entry, context)),
    minor.length === 0 ? "" : `## ${minorTitle}`,
    table(["Type", "Description", "Members"], minor),
  ]);
  return { text, problems: context.undescribed.map((name) => `${name} has no description`) };
}
