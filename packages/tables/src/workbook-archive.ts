// Opens a workbook's ZIP archive and streams the XML of its parts. Building a tree would take many times
// their size in memory.
import { createRequire } from "node:module";
import { tableLimits } from "./limits.js";
import { TableError } from "./table-cells.js";

// The libraries are loaded on demand: most programs read no workbook.
const require = createRequire(import.meta.url);

/** Attributes by name, without namespace prefixes. */
export type Attributes = Readonly<Record<string, string | undefined>>;

/** Receives a part in document order. Names have no namespace prefix, since writers choose their own. */
export interface XmlVisitor {
  open(name: string, attributes: () => Attributes): void;
  close?(name: string): void;
  text?(text: string): void;
}

/**
 * Streams the part with this path to a visitor.
 *
 * @throws if the part is missing, too large or malformed
 */
export type PartReader = (part: string, visitor: XmlVisitor) => void;

/** What we use of saxen, which has no type declarations. */
interface SaxParser {
  on(event: "openTag", handle: (name: string, attributes: () => Attributes) => void): void;
  on(event: "closeTag" | "text" | "cdata", handle: (text: string) => void): void;
  write(xml: string): void;
  end(): void;
}

/** The parts of a workbook, by their paths. */
export interface Archive {
  readonly read: PartReader;
  /** Returns a part's uncompressed size, or 0 if it does not exist. */
  readonly sizeOf: (part: string) => number;
}

/** Part names ignore case, and some Windows libraries write them with backslashes. */
const normalizePartName = (part: string): string => part.replaceAll("\\", "/").toLowerCase();

/** @param file - the file's path, for messages */
export function openArchive(bytes: Uint8Array, file: string): Archive {
  const { unzipSync } = require("fflate") as typeof import("fflate");
  const sizes = new Map<string, number>();
  unzipSync(bytes, {
    filter({ name, originalSize }) {
      if (sizes.has(normalizePartName(name))) throw new Error(`it has the part ${name} twice`);
      sizes.set(normalizePartName(name), originalSize);
      return false;
    },
  });
  const sizeOf = (part: string) => sizes.get(normalizePartName(part)) ?? 0;
  const read: PartReader = (part, visitor) => {
    if (sizeOf(part) > tableLimits.unpackedBytes) {
      const limit = `${tableLimits.unpackedBytes / 2 ** 20} MiB`;
      const reason = `a sheet may have ${limit} at most when unpacked: split it, or save it as CSV`;
      throw new TableError(file, undefined, reason);
    }
    const files = unzipSync(bytes, {
      filter: ({ name }) => normalizePartName(name) === normalizePartName(part),
    });
    const [xml] = Object.values(files);
    if (xml === undefined) throw new Error(`it has no part ${part}`);
    streamXml(xml, visitor);
  };
  return { read, sizeOf };
}

function streamXml(bytes: Uint8Array, visitor: XmlVisitor): void {
  const { Parser } = require("saxen") as { Parser: new () => SaxParser };
  const parser = new Parser();
  parser.on("openTag", (name, attributes) => {
    visitor.open(localName(name), () => decodeAttributes(attributes()));
  });
  parser.on("closeTag", (name) => visitor.close?.(localName(name)));
  parser.on("text", (text) => visitor.text?.(decodeEntities(text)));
  parser.on("cdata", (text) => visitor.text?.(text));
  // `decodeText` cannot decode in chunks, and a whole sheet may be too long for a string.
  // A first byte of 255 or 254 starts a UTF-16 byte order mark.
  const encoding = { 255: "utf-16le", 254: "utf-16be" }[bytes[0] ?? 0] ?? "utf-8";
  const decoder = new TextDecoder(encoding);
  for (let at = 0; at < bytes.length; at += tableLimits.xmlChunkBytes) {
    const chunk = bytes.subarray(at, at + tableLimits.xmlChunkBytes);
    parser.write(decoder.decode(chunk, { stream: true }));
  }
  parser.end();
}

const localName = (name: string): string => name.slice(name.indexOf(":") + 1);

function decodeAttributes(rawAttributes: Attributes): Attributes {
  const decoded: Record<string, string> = {};
  for (const name of Object.keys(rawAttributes)) {
    decoded[localName(name)] = decodeEntities(rawAttributes[name] ?? "");
  }
  return decoded;
}

const entities: Attributes = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

/** Decodes XML entities. saxen's decoder truncates characters above U+FFFF, which openpyxl writes as references. */
function decodeEntities(text: string): string {
  if (!text.includes("&")) return text;
  return text.replaceAll(/&(amp|lt|gt|quot|apos|#\d+|#x[\da-fA-F]+);/g, (_, name: string) => {
    return entities[name] ?? String.fromCodePoint(Number(`0${name.slice(1)}`));
  });
}
