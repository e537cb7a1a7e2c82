// `readSheet` reads the cells of one sheet of an .xlsx workbook (ECMA-376), which is a ZIP archive of XML "parts".
// Only non-empty cells are kept, so a stray cell far from the data costs little. sheet-table.ts converts the
// cells to a table.
//
// No workbook library is used, as they give wrong values. xlsx and read-excel-file garble characters above U+FFFF, and
// read a formula without a stored value as an empty cell. read-excel-file and exceljs read the duration 36:30
// as a day in 1899, and exceljs reads the ISO date 2024-02-01T09:30:00 as the number 2024.
import { posix } from "node:path";
import { TableError } from "./table-cells.js";
import { type Attributes, openArchive, type PartReader } from "./workbook-archive.js";
import { classifyTimeFormat, shortIsoText, type TimeKind, timeText } from "./workbook-dates.js";

/** Rows and columns count from 1. */
export interface CellPosition {
  readonly row: number;
  readonly column: number;
}

export interface SheetCell extends CellPosition {
  /** Dates and times are text. `uncomputed` is a formula without a stored value. */
  readonly kind: "text" | "number" | "boolean" | "error" | "uncomputed";
  readonly text: string;
}

export interface Sheet {
  readonly cells: readonly SheetCell[];
  /** The top left and the bottom right cell of each merged range. */
  readonly merges: readonly (readonly [CellPosition, CellPosition])[];
  readonly hiddenRows: ReadonlySet<number>;
  /** A warning that this sheet may be a cover page. Set if no sheet was named and a later sheet is larger. */
  readonly warning?: string;
}

/**
 * @param file - the file's path, for messages
 * @param name - the sheet's name; defaults to the first visible sheet
 * @throws TableError
 */
export function readSheet(bytes: Uint8Array, file: string, name: string | undefined): Sheet {
  try {
    const { read, sizeOf } = openArchive(bytes, file);
    const book = openWorkbook(read);
    const sheetEntry = chooseSheet(book.sheets, file, name);
    const sheet = readCells(book, sheetEntry.part);
    const advice = sheetAdvice(book.sheets);
    if (sheet.cells.length === 0) {
      throw new TableError(file, undefined, `the sheet ${sheetEntry.name} is empty; ${advice}`);
    }
    const largerSheet = book.sheets.find(
      (one) => one.isVisible && sizeOf(one.part) > sizeOf(sheetEntry.part),
    );
    if (name !== undefined || largerSheet === undefined) return sheet;
    const warning = `the sheet ${sheetEntry.name} is read, though ${largerSheet.name} is larger; ${advice}`;
    return { ...sheet, warning };
  } catch (cause) {
    if (cause instanceof TableError) throw cause;
    const reason = (cause as Error).message.split("\n")[0];
    const advice = "save it again as .xlsx without a password, or as CSV";
    throw new TableError(
      file,
      undefined,
      `this workbook cannot be read (${reason}): ${advice}`,
      cause,
    );
  }
}

interface SheetEntry {
  readonly name: string;
  readonly part: string;
  readonly isVisible: boolean;
}

interface Workbook {
  readonly read: PartReader;
  readonly sheets: readonly SheetEntry[];
  readonly sharedTexts: readonly string[];
  /** The kind of date or time that each cell style shows, by style index. */
  readonly timeKinds: readonly (TimeKind | undefined)[];
  readonly is1904: boolean;
  /** True if the file asks the spreadsheet program to recalculate all formulas on opening. */
  readonly needsCalculation: boolean;
}

const isTrue = (value: string | undefined): boolean => value === "1" || value === "true";

function openWorkbook(read: PartReader): Workbook {
  const main = readLinks(read, "").find(({ type }) => type === "officeDocument");
  if (main === undefined) throw new Error("it has no workbook part");
  const links = readLinks(read, main.part);
  const findPart = (linkType: string) => links.find(({ type }) => type === linkType)?.part;
  const sheets: SheetEntry[] = [];
  const settings = { is1904: false, needsCalculation: false };
  read(main.part, {
    open(element, attributes) {
      const { date1904, fullCalcOnLoad, name = "", id, state = "visible" } = attributes();
      // Excel writes a second workbookPr among its extensions.
      if (element === "workbookPr") settings.is1904 ||= isTrue(date1904);
      if (element === "calcPr") settings.needsCalculation = isTrue(fullCalcOnLoad);
      const link = element === "sheet" ? links.find((each) => each.id === id) : undefined;
      // A chart may have a sheet of its own, without cells.
      if (link?.type !== "worksheet") return;
      sheets.push({ name: unescapeText(name), part: link.part, isVisible: state === "visible" });
    },
  });
  const sharedTexts = readSharedTexts(read, findPart("sharedStrings"));
  const timeKinds = readTimeKinds(read, findPart("styles"));
  return { read, sheets, sharedTexts, timeKinds, ...settings };
}

interface Link {
  readonly id: string | undefined;
  readonly type: string;
  readonly part: string;
}

/** Returns the parts that `source` refers to. An empty `source` means the archive's root. */
function readLinks(read: PartReader, source: string): Link[] {
  const { dir, base } = posix.parse(source);
  const links: Link[] = [];
  read(posix.join(dir, "_rels", `${base}.rels`), {
    open(element, attributes) {
      if (element !== "Relationship") return;
      const { Id: id, Type: type = "", Target: target = "" } = attributes();
      const part = posix.resolve("/", dir, target.replaceAll("\\", "/")).slice(1);
      // Use only the last segment of the type URL, which is the same in strict and transitional workbooks.
      links.push({ id, type: posix.basename(type), part });
    },
  });
  return links;
}

function chooseSheet(sheets: readonly SheetEntry[], file: string, name?: string): SheetEntry {
  if (sheets.length === 0) throw new Error("it has no sheet with cells");
  // As in Excel, names of sheets ignore case.
  const foldCase = (text: string) => text.normalize().toLowerCase().trim();
  const match =
    name === undefined
      ? sheets.find(({ isVisible }) => isVisible)
      : (sheets.find((each) => each.name === name) ??
        sheets.find((each) => foldCase(each.name) === foldCase(name)));
  if (match !== undefined) return match;
  const reason = name === undefined ? "no sheet is visible" : `no sheet is named "${name}"`;
  throw new TableError(file, undefined, `${reason}; ${sheetAdvice(sheets)}`);
}

function sheetAdvice(sheets: readonly SheetEntry[]): string {
  const names = sheets.map(({ name, isVisible }) => `#${name}${isVisible ? "" : " (hidden)"}`);
  return `choose one by ending the file name with ${names.join(", ")}`;
}

/** Control characters are written as `_x000D_`. */
const unescapeText = (text: string): string =>
  text.replaceAll(/_x([\da-fA-F]{4})_/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );

/** Collects the text of a cell or shared string: its value, or its rich-text runs without phonetic hints. */
class TextCollector {
  #text = "";
  #isInText = false;
  #isInHint = false;

  open(element: string): void {
    // Some programs write both a value and an inline string. The cell shows the inline string.
    if (element === "is") this.#text = "";
    this.#isInText = element === "t" || element === "v";
    this.#isInHint ||= element === "rPh";
  }

  close(element: string): void {
    this.#isInText = false;
    if (element === "rPh") this.#isInHint = false;
  }

  add(text: string): void {
    if (this.#isInText && !this.#isInHint) this.#text += text;
  }

  take(): string {
    const text = unescapeText(this.#text.replaceAll("\r\n", "\n")).trim();
    this.#text = "";
    return text;
  }
}

function readSharedTexts(read: PartReader, part: string | undefined): string[] {
  if (part === undefined) return [];
  const texts: string[] = [];
  const collector = new TextCollector();
  read(part, {
    open: (element) => collector.open(element),
    text: (text) => collector.add(text),
    close(element) {
      collector.close(element);
      if (element === "si") texts.push(collector.take());
    },
  });
  return texts;
}

function readTimeKinds(read: PartReader, part: string | undefined): (TimeKind | undefined)[] {
  if (part === undefined) return [];
  const codes = new Map<number, string | undefined>();
  const formatIds: number[] = [];
  // Track the enclosing list, because named styles and conditional formats use the same elements.
  let list = "";
  read(part, {
    open(element, attributes) {
      if (["numFmts", "cellStyleXfs", "cellXfs", "dxfs"].includes(element)) list = element;
      const { numFmtId = "0", formatCode } = attributes();
      if (list === "numFmts" && element === "numFmt") codes.set(Number(numFmtId), formatCode);
      if (list === "cellXfs" && element === "xf") formatIds.push(Number(numFmtId));
    },
  });
  return formatIds.map((id) => classifyTimeFormat(id, codes.get(id)));
}

/** A cell as it is stored in the file. */
interface StoredCell {
  readonly attributes: Attributes;
  hasFormula: boolean;
  hasValue: boolean;
}

function readCells(book: Workbook, part: string): Sheet {
  const cells: SheetCell[] = [];
  const merges: [CellPosition, CellPosition][] = [];
  const hiddenRows = new Set<number>();
  const formulaIndexes: number[] = [];
  const collector = new TextCollector();
  // Addresses are optional: a row or cell without one follows the previous one.
  let location: CellPosition = { row: 0, column: 0 };
  let currentCell: StoredCell | undefined;
  book.read(part, {
    open(element, attributes) {
      if (currentCell !== undefined) {
        collector.open(element);
        currentCell.hasFormula ||= element === "f";
        currentCell.hasValue ||= element === "v" || element === "is";
      } else if (element === "c") {
        currentCell = { attributes: attributes(), hasFormula: false, hasValue: false };
        const { r: address } = currentCell.attributes;
        location = address
          ? parseCellAddress(address)
          : { row: location.row, column: location.column + 1 };
      } else if (element === "row") {
        const { r: row = location.row + 1, hidden } = attributes();
        location = { row: Number(row), column: 0 };
        if (isTrue(hidden)) hiddenRows.add(location.row);
      } else if (element === "mergeCell") {
        const [first = "", last = first] = (attributes().ref ?? "").split(":");
        merges.push([parseCellAddress(first), parseCellAddress(last)]);
      }
    },
    text: (text) => collector.add(text),
    close(element) {
      collector.close(element);
      if (element !== "c" || currentCell === undefined) return;
      const { kind, text } = decodeCell(currentCell, collector.take(), book);
      if (text !== "" || kind === "uncomputed") {
        if (currentCell.hasFormula) formulaIndexes.push(cells.length);
        cells.push({ row: location.row, column: location.column, kind, text });
      }
      currentCell = undefined;
    },
  });
  if (book.needsCalculation) markPlaceholders(cells, formulaIndexes);
  return { cells, merges, hiddenRows };
}

/**
 * Marks formulas as uncomputed if all their results are 0. XlsxWriter, which pandas prefers, does not
 * compute formulas and stores 0 instead.
 *
 * @param formulaIndexes - indexes into `cells`
 */
function markPlaceholders(cells: SheetCell[], formulaIndexes: readonly number[]): void {
  // How a stored 0 reads as a number, a time or a date.
  const zeros = ["0", "00:00:00", "1904-01-01", ""];
  if (!formulaIndexes.every((at) => zeros.includes((cells[at] as SheetCell).text))) return;
  for (const at of formulaIndexes) cells[at] = { ...(cells[at] as SheetCell), kind: "uncomputed" };
}

/** Interprets a cell by its type: `b` boolean, `e` error, `d` ISO date, `s` index of a shared text, `n` number. */
function decodeCell(
  { attributes, hasFormula, hasValue }: StoredCell,
  text: string,
  book: Workbook,
): Pick<SheetCell, "kind" | "text"> {
  const { t: type = "n", s: style = "0" } = attributes;
  if (text === "") {
    const isEmptyResult = hasValue && (type === "str" || type === "inlineStr");
    return { kind: hasFormula && !isEmptyResult ? "uncomputed" : "text", text };
  }
  if (type === "b") return { kind: "boolean", text: isTrue(text) ? "TRUE" : "FALSE" };
  if (type === "e") return { kind: "error", text };
  if (type === "d") return { kind: "text", text: shortIsoText(text) };
  if (type === "s") {
    const sharedText = book.sharedTexts[Number(text)];
    if (sharedText === undefined) throw new Error(`its shared text ${text} is missing`);
    return { kind: "text", text: sharedText };
  }
  const number = Number(text);
  if (type !== "n" || !Number.isFinite(number)) return { kind: "text", text };
  const timeKind = book.timeKinds[Number(style)];
  const time = timeKind && timeText(number, timeKind, book.is1904);
  return time ? { kind: "text", text: time } : { kind: "number", text: String(number) };
}

function parseCellAddress(address: string): CellPosition {
  const [, letters, row] = /^\$?([A-Z]{1,3})\$?(\d{1,7})$/.exec(address.toUpperCase()) ?? [];
  if (letters === undefined) throw new Error(`${JSON.stringify(address)} is not a cell address`);
  let column = 0;
  for (const letter of letters) column = column * 26 + letter.charCodeAt(0) - 64;
  return { row: Number(row), column };
}

/** Returns a cell's address, such as `B7` for row 7 of column 2. */
export function formatCellAddress({ row, column }: CellPosition): string {
  let letters = "";
  for (let rest = column; rest > 0; rest = Math.floor((rest - 1) / 26)) {
    letters = String.fromCharCode(65 + ((rest - 1) % 26)) + letters;
  }
  return `${letters}${row}`;
}
