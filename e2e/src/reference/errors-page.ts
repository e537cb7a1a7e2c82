// docs/reference/errors.md: every class in the product that has a `code`, exported or not.
// Reads syntax only, with TypeDoc's TypeScript: most of these classes are not in the API's model.
import { TypeScript as ts } from "typedoc";
import type { SourceFile } from "../code-rules/repository.js";
import { type Context, linkTo } from "./api-entry.js";
import { meanings } from "./error-meanings.js";
import { anchorOf, code, fenced, type Page, pageText, prose, table } from "./markdown.js";
import { matches } from "./product-source.js";

/** In the order of the page; the first pattern that matches the path below `packages` counts. */
const areas: readonly (readonly [title: string, files: RegExp])[] = [
  [
    "Maps and run folders",
    /^(runs\/|tables\/|calls\/src\/(map|errors)|client\/src\/parallel-map\/)/,
  ],
  ["External programs", /^(client|calls)\/src\/command\//],
  ["Clients and tasks", /^client\//],
  ["Sending functions to workers", /^serialize\//],
  ["Python", /^python\//],
  ["Clusters and batch systems", /^(cluster|jobqueue)\//],
  ["MPI and backends", /^(mpi|backend)\//],
  ["Connections and credentials", /^(comm|credentials)\//],
  ["Command line and configuration", /^(acme|config)\//],
  ["Scheduler and workers", /^(scheduler|worker)\//],
  ["HDF5 files", /^hdf5\//],
  ["General", /^/],
];

const introduction = `Errors that acme raises have a \`code\`. Test for the code, not for the message, which may change.
Classes with a link are exported by \`@acme/acme\`.`;

const example = `try {
  await map.compute();
} catch (error) {
  if (!isAcmeError(error, "MAP_FAILED")) throw error;
  console.error(error.message);
}`;

interface ErrorCode {
  readonly code: string;
  readonly className: string;
  readonly description: string;
  readonly path: string;
}

function codesIn({ path, text }: SourceFile): ErrorCode[] {
  if (!/\breadonly code\b/.test(text)) return [];
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  return file.statements.filter(ts.isClassDeclaration).flatMap((node) => {
    const field = node.members
      .filter(ts.isPropertyDeclaration)
      .find(({ name }) => name.getText() === "code");
    const value = (field?.initializer ?? field?.type)?.getText();
    if (value === undefined) return [];
    const alias = file.statements
      .filter(ts.isTypeAliasDeclaration)
      .find(({ name }) => name.text === value);
    const codes = matches(alias?.type.getText() ?? value, /"([\w-]+)"/g);
    const className = node.name?.text ?? "";
    return codes.map((one) => {
      const description = codes.length === 1 ? firstParagraph(node) : (meanings[one] ?? "");
      return { code: one, className, description, path };
    });
  });
}

function firstParagraph(node: ts.Node): string {
  const comment = ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc)?.comment;
  const [first = ""] = (ts.getTextOfJSDocComment(comment) ?? "").split("\n\n");
  return prose(first.replace(/\{@link ([^}]+?) ?\}/g, "`$1`"));
}

/** @param exported - says which classes the API page has, where two share a name */
export function errorsPage(
  sources: readonly SourceFile[],
  context: Context,
  exported: (className: string, path: string) => boolean,
): Page {
  const codes = sources.flatMap(codesIn).sort((a, b) => a.code.localeCompare(b.code, "en"));
  const areaOf = (path: string) =>
    areas.find(([, files]) => files.test(path.replace(/^.*?\//, "")));
  const sections = areas.flatMap((area) => {
    const rows = codes
      .filter(({ path }) => areaOf(path) === area)
      .map(({ code: one, className, description, path }) => [
        code(one),
        exported(className, path) ? linkTo(className, context) : code(className),
        description,
      ]);
    return [`## ${area[0]}`, table(["Code", "Class", "Meaning"], rows)];
  });
  const text = pageText("the error classes in packages/*/src and error-meanings.ts", [
    "# Error codes",
    introduction,
    fenced("js", example),
    areas.map(([title]) => `- [${title}](#${anchorOf(title)})`).join("\n"),
    ...sections,
  ]);
  const undescribed = codes.filter(({ description }) => description === "");
  const gone = Object.keys(meanings).filter((one) => !codes.some(({ code }) => code === one));
  const problems = [
    ...undescribed.map((one) => `${one.code} (${one.className} in ${one.path}) has no description`),
    ...gone.map((one) => `${one} is in error-meanings.ts, but no error has this code`),
  ];
  return { text, problems };
}
