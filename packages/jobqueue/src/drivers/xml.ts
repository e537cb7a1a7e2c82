// Parses the XML output of commands. The parser is loaded on demand, since few batch systems need it.
import { createRequire } from "node:module";
import type { XmlElement } from "@rgrove/parse-xml";
import { BatchOutputError } from "../errors.js";

const require = createRequire(import.meta.url);
const loadXmlParser = () => require("@rgrove/parse-xml") as typeof import("@rgrove/parse-xml");

/**
 * Parses a command's output and returns the root element.
 *
 * @throws BatchOutputError if it is invalid or truncated. Truncation would otherwise make jobs seem to have
 *   ended.
 */
export function parseXmlRoot(command: string, stdout: string, name: string): XmlElement {
  const xml = loadXmlParser();
  try {
    const { root } = xml.parseXml(stdout.trim());
    if (root?.name === name) return root;
  } catch (error) {
    if (!(error instanceof xml.XmlError)) throw error;
    throw new BatchOutputError(command, stdout, "it is not complete XML");
  }
  throw new BatchOutputError(command, stdout, `it is not ${name}`);
}

export const childElements = ({ children }: XmlElement): XmlElement[] =>
  children.filter((child) => child instanceof loadXmlParser().XmlElement);
