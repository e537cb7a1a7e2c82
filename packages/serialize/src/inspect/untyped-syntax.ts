// Parses JavaScript and TypeScript into trees that have neither types nor comments, and that are equal whenever
// the texts differ only in those and in layout.
import { createRequire } from "node:module";
import { orElse } from "@acme/runtime/values";
import type { Program } from "acorn";
import { lenientOptions } from "./syntax.js";

const require = createRequire(import.meta.url);

/** Returns undefined if the text cannot be parsed, or has decorators, which may be given its types. */
export function parseWithoutTypes(
  text: string,
  { isTypeScript }: { readonly isTypeScript: boolean },
): Program | undefined {
  const { Parser } = require("acorn") as typeof import("acorn");
  const plugin = () =>
    require("@sveltejs/acorn-typescript") as typeof import("@sveltejs/acorn-typescript");
  const parser = isTypeScript ? Parser.extend(plugin().tsPlugin()) : Parser;
  const parse = (sourceType: "module" | "script") =>
    withoutTypes(parser.parse(text, { ...lenientOptions, sourceType, locations: true })) as Program;
  return orElse(() => parse("module"), undefined) ?? orElse(() => parse("script"), undefined);
}

/** Serializes a tree from `parseWithoutTypes`, for hashing or comparison. */
export const syntaxText = (node: object): string =>
  JSON.stringify(node, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value));

const droppedFields = new Set([
  ...["start", "end", "loc", "extra", "trailingComma", "importKind", "exportKind"],
  ...["typeAnnotation", "returnType", "typeParameters", "typeArguments", "superTypeParameters"],
  ...["implements", "accessibility", "readonly", "definite", "override", "abstract"],
]);

const typeWrapper =
  /^TS(?:AsExpression|SatisfiesExpression|NonNullExpression|TypeAssertion|InstantiationExpression)$/;
const typeDeclaration =
  /^TS(?:InterfaceDeclaration|TypeAliasDeclaration|DeclareFunction|IndexSignature)$/;

type Fields = Readonly<Record<string, unknown>>;

function isOnlyType(value: unknown): boolean {
  const { type, declare, importKind, exportKind, declaration }: Fields = Object(value);
  if (declare === true || importKind === "type" || exportKind === "type") return true;
  return typeDeclaration.test(`${type}`) || (!!declaration && isOnlyType(declaration));
}

function withoutTypes(value: unknown): unknown {
  if (Array.isArray(value)) return value.filter((one) => !isOnlyType(one)).map(withoutTypes);
  if (typeof value !== "object" || value === null) return value;
  const node = value as Fields;
  if (node.type === "Decorator") throw new SyntaxError("decorators may read types");
  if (typeWrapper.test(`${node.type}`)) return withoutTypes(node.expression);
  const isDropped = (field: string) =>
    droppedFields.has(field) ||
    // Quotes and digit separators are layout. JSON could not tell some values apart.
    (field === "raw" && (typeof node.value === "string" || Number.isFinite(node.value))) ||
    (field === "optional" && !/^(?:Member|Call)Expression$/.test(`${node.type}`));
  const fields = Object.keys(node).filter((field) => !isDropped(field));
  return Object.fromEntries(fields.sort().map((field) => [field, withoutTypes(node[field])]));
}
