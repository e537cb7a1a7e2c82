// XML that commands print, as elements. Loaded when it is needed: few have a system that prints it, and
// all import this package.
import { createRequire } from "node:module";
import type { XmlElement } from "@rgrove/parse-xml";
import { BatchOutputError } from "../errors.js";

const require = createRequire(import.meta.url);
const library = () => require("@rgrove/parse-xml") as typeof import("@rgrove/parse-xml");

/**
 * The outermost element.
 *
 * @throws BatchOutputError also when the text was cut, which would let jobs look as if they were over
 */
export function rootOf(command: string, stdout: string, name: string): XmlElement {
  const xml = library();
  try {
    const { root } = xml.parseXml(stdout.trim());
    if (root?.name === name) return root;
  } catch (error) {
    if (!(error instanceof xml.XmlError)) throw error;
    throw new BatchOutputError(command, stdout, "it is not complete XML");
  }
  throw new BatchOutputError(command, stdout, `it is not ${name}`);
}

export const childrenOf = ({ children }: XmlElement): XmlElement[] =>
  children.filter((child) => child instanceof library().XmlElement);
