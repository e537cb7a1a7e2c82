// Reads input tables from CSV, TSV and Excel files.
export { tableAmbiguities } from "./ambiguities.js";
export {
  type ReadTableOptions,
  readInputTable,
  readTable,
  type TableRow,
} from "./read-table.js";
export { type Ambiguity, TableError } from "./table-cells.js";
