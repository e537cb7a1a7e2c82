// Provides the table fields of a result that is an object. Besides the container's fields, these include
// scalars that Python has converted for the table, such as a `Decimal`.
import { PythonObject } from "@acme/python";
import { asFloat } from "@acme/runtime/values";
import { type Field, fieldKey, toScalar } from "../container/fields.js";
import type { StoredFields } from "../container/object-files.js";

export interface TableField extends Field {
  /** If true, this column is the one to be renamed when names collide. */
  readonly isExtra?: boolean;
  /** True if Python returned a float, even if its value is a whole number. */
  readonly isFloat?: boolean;
  /** True for a non-array value that the table cannot show. A warning lists such fields. */
  readonly isUnshown?: boolean;
}

/** Merges a result's stored fields with Python's notes, which mark floats and add converted or unshown values. */
export function resultFields({ fields, notes }: StoredFields): readonly TableField[] {
  const markedFields = fields.map((field) => {
    const { value } = field;
    const hidesValues =
      notes.length === 0 && value instanceof Map && [...value.values()].some(isScalar);
    return hidesValues ? { ...field, isUnshown: true } : field;
  });
  if (notes.length === 0) return markedFields;
  const byKey = new Map<string, TableField>(
    markedFields.map((field) => [fieldKey(field.path), field]),
  );
  for (const [path, kind, value] of notes) {
    const key = fieldKey(path);
    const storedField = byKey.get(key);
    const isFloat = kind === "float";
    // A `Date` lacks Python's offset and microseconds, and would claim UTC for a naive time.
    if (kind === "value" && storedField?.value instanceof Date) byKey.set(key, { path, value });
    else if (storedField !== undefined && isScalar(storedField.value))
      byKey.set(key, { ...storedField, isFloat });
    else if (kind === "unshown")
      byKey.set(key, { path, value: storedField?.value, isUnshown: true });
    else byKey.set(key, { path, value, isFloat, isExtra: true });
  }
  return [...byKey.values()];
}

/** Whether the cell stays empty, even in a column in which other calls have single values. */
export const hasNoCell = ({ value, isUnshown }: TableField): boolean =>
  isUnshown === true || value instanceof PythonObject;

const isScalar = (value: unknown): boolean => toScalar(value) !== undefined;

/** Returns the value in a form that distinguishes `2.0` from `2`. */
export const exactValue = ({ value, isFloat }: TableField): unknown =>
  isFloat && typeof value === "number" ? asFloat(value) : value;

/** Restores a member of a tuple that was stored in one array with numbers of other types. */
export function memberField(path: Field["path"], stored: unknown, type: string): TableField {
  // The members of a complex array are pairs.
  const realPart = ArrayBuffer.isView(stored) ? (stored as Float64Array)[0] : stored;
  if (type === "bool") return { path, value: Boolean(realPart) };
  if (/^-?\d+$/.test(type)) return { path, value: BigInt(type) };
  return { path, value: type === "complex" ? stored : realPart, isFloat: type === "float" };
}
