// Reads input tables from CSV, TSV and Excel files.
export {
  type ReadTableOptions,
  readTable,
  readTableForPython,
  type TableRow,
} from "./read-table.js";
export { TableError } from "./table-cells.js";
