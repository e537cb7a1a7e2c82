// Converts a docstring to Markdown. It knows what ours use: paragraphs, examples, indented code, and those
// sections of NumPy's style that list names, such as Parameters and Raises.
import { posix } from "node:path";
import { code, fenced, prose } from "./markdown.js";

/** The anchor of each public name, such as `Run` or `Run.wait`. */
export type Anchors = ReadonlyMap<string, string>;

export function docstringBlocks(doc: string, anchors: Anchors): string[] {
  return doc.split(/\n{2,}/).map((block) => {
    if (block.startsWith(">>> ")) return fenced("pycon", block.replace(/ +# doctest:.*/g, ""));
    if (block.startsWith("    ")) return fenced("python", block.replace(/^ {4}/gm, ""));
    const [, title, body = ""] = /^(\w+)\n-+\n([\s\S]*)/.exec(block) ?? [];
    return title === undefined ? inlineText(block, anchors) : section(title, body, anchors);
  });
}

/** Each item is a line of names, followed by an indented description. */
function section(title: string, body: string, anchors: Anchors): string {
  const items = body.split(/\n(?=\S)/).map((item) => {
    const [head = "", ...description] = item.split("\n");
    const names = head.replace(/:$/, "").split(", ");
    const shown = names.map((name) => (title === "Raises" ? nameLink(name, anchors) : code(name)));
    const label = `${title === "Raises" ? "Raises " : ""}${shown.join(", ")}`;
    return `- ${label}: ${inlineText(description.join("\n"), anchors)}`;
  });
  return items.join("\n");
}

/** Plain code if the name is not on the page. */
export function nameLink(name: string, anchors: Anchors, text = name): string {
  const anchor = anchors.get(name.replace(/^acme_js\./, ""));
  return anchor === undefined ? code(text) : `[${code(text)}](#${anchor})`;
}

/** Links references such as :class:`Run`, and the paths of pages. */
export function inlineText(text: string, anchors: Anchors): string {
  const markup = /:(class|func|meth):`([\w.]+)`|``(.+?)``/g;
  const line = text.replace(/\s*\n\s*/g, " ").trim();
  return prose(
    line.replace(markup, (_, role?: string, name = "", literal = "") => {
      if (role !== undefined) return nameLink(name, anchors, role === "class" ? name : `${name}()`);
      const isPage = /^docs\/\S+\.md$/.test(literal);
      return isPage ? `[${literal}](${posix.relative("docs/reference", literal)})` : code(literal);
    }),
  );
}
