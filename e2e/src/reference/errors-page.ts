// docs/reference/errors.md: every class in the product that has a `code`, exported or not.
// Reads syntax only, with TypeDoc's TypeScript: most of these classes are not in the API's model.
import { type DeclarationReflection as Declaration, TypeScript as ts } from "typedoc";
import type { SourceFile } from "../code-rules/repository.js";
import {
  type Context,
  commentOf,
  isPlainError,
  linkTo,
  propertiesOf,
  summaryOf,
} from "./api-entry.js";
import { errorAreaOf, errorAreas } from "./api-topics.js";
import { meanings } from "./error-meanings.js";
import { code, fenced, type Page, pageText, prose, table } from "./markdown.js";
import { matches } from "./product-source.js";

const introduction = `Errors that acme raises have a \`code\`. Test for the code, not for the message, which may change.
Classes in bold are exported by \`@acme/acme\`, and extend [\`AcmeError\`](api/errors.md#acmeerror).
Their further fields are in parentheses, and your editor describes them.`;

const example = `try {
  await map.compute();
} catch (error) {
  if (!isAcmeError(error, "MAP_FAILED")) throw error;
  console.error(error.message);
}`;

/** How a comment says that acme itself handles the error. */
const isInternal = /users never see it/i;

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
  const text = first.replace(/^Thrown (?:when|if) (.)/, (_, letter: string) =>
    letter.toUpperCase(),
  );
  return prose(text.replace(/\{@link ([^}]+?) ?\}/g, "`$1`"));
}

/** The cells for the class and the meaning. The fields of an exported class follow its name. */
function cellsOf(error: ErrorCode, entry: Declaration | undefined, context: Context): string[] {
  const { className, description } = error;
  if (entry === undefined) return [code(className), description];
  if (!isPlainError(entry)) return [`**${linkTo(className, context)}**`, description];
  const fields = propertiesOf(entry, context).map((field) => {
    if (summaryOf(commentOf(field), context) === "")
      context.undescribed.push(`${className}.${field.name}`);
    return code(field.name);
  });
  const list = fields.length === 0 ? "" : ` (${fields.join(", ")})`;
  return [`**${code(className)}**${list}`, description];
}

/** An area with a single class names it once, and not in each row. */
function areaBlocks(rows: readonly string[][]): string[] {
  const [only, ...others] = new Set(rows.map(([, errorClass]) => errorClass));
  if (only === undefined || others.length > 0) return [table(["Code", "Class", "Meaning"], rows)];
  const withoutClass = rows.map((row) => row.filter((_, column) => column !== 1));
  return [`All have the class ${only}.`, table(["Code", "Meaning"], withoutClass)];
}

/** @param exported - finds the export of a class; the path tells two of one name apart */
export function errorsPage(
  sources: readonly SourceFile[],
  context: Context,
  exported: (className: string, path: string) => Declaration | undefined,
): Page {
  const codes = sources.flatMap(codesIn).sort((a, b) => a.code.localeCompare(b.code, "en"));
  const sections = errorAreas.flatMap((area) => {
    const rows = codes
      .filter(
        ({ path, description }) => errorAreaOf(path) === area && !isInternal.test(description),
      )
      .map((one) => [code(one.code), ...cellsOf(one, exported(one.className, one.path), context)]);
    return [`## ${area}`, ...areaBlocks(rows)];
  });
  const text = pageText("the error classes in packages/*/src and error-meanings.ts", [
    "# Error codes",
    introduction,
    fenced("js", example),
    ...sections,
  ]);
  const undescribed = codes.filter(({ description }) => description === "");
  const gone = Object.keys(meanings).filter((one) => !codes.some(({ code }) => code === one));
  const problems = [
    ...undescribed.map((one) => `${one.code} (${one.className} in ${one.path}) has no description`),
    ...context.undescribed.map((name) => `${name} has no description`),
    ...gone.map((one) => `${one} is in error-meanings.ts, but no error has this code`),
  ];
  return { text, problems };
}
