/** Compares an asserted row type with the values that `pg` makes of a statement's columns. */
import { type Checker, SymbolFlags, type Type, TypeFlags } from "typescript/unstable/sync";

export type Column = { name: string; type: string };

/**
 * The PostgreSQL types (`pg_type.typname`) that decode to each JavaScript type. src/store/database.ts parses int8, but
 * not int8 arrays.
 */
const DECODED: Readonly<Record<string, readonly string[]>> = {
  string: ["text", "varchar", "bpchar", "char", "name", "uuid", "numeric", "xid", "xid8", "pg_lsn", "inet"],
  number: ["int2", "int4", "float4", "float8", "oid"],
  bigint: ["int8"],
  boolean: ["bool"],
  Date: ["timestamptz", "timestamp", "date"],
  Buffer: ["bytea"],
  JSON: ["json", "jsonb"],
  "string[]": ["_text", "_varchar", "_uuid", "_int8"],
  "number[]": ["_int2", "_int4", "_float4", "_float8", "_numeric"],
  "boolean[]": ["_bool"],
  "Date[]": ["_timestamptz"],
  "Buffer[]": ["_bytea"],
  "JSON[]": ["_json", "_jsonb"],
};

export type Mismatch = { code: "missing_column" | "wrong_type"; message: string };

export function compareRow(checker: Checker, row: Type, columns: readonly Column[]): Mismatch[] {
  if (row.isUnionType()) return row.getTypes().flatMap((member) => compareRow(checker, member, columns));
  const properties = checker
    .getPropertiesOfType(row)
    .filter(({ name }) => !checker.isArrayLikeType(row) || /^\d+$/.test(name));
  if (properties.length === 0 || row.isTypeParameter())
    return [{ code: "wrong_type", message: `the row type ${checker.typeToString(row)} does not name its columns` }];
  return properties.flatMap((property): Mismatch[] => {
    const column = columns.findLast(({ name }) => name === property.name);
    if (column === undefined)
      return (property.flags & SymbolFlags.Optional) === 0
        ? [{ code: "missing_column", message: `the statement returns no column ${property.name}` }]
        : [];
    const asserted = checker.getTypeOfSymbol(property) ?? checker.getNeverType();
    const decoded =
      Object.keys(DECODED).find((key) => DECODED[key]?.includes(column.type)) ?? "not listed in row-types.ts";
    if (fits(checker, asserted, decoded)) return [];
    return [
      {
        code: "wrong_type",
        message: `${column.name} is ${column.type} (${decoded}), but is typed ${checker.typeToString(asserted)}`,
      },
    ];
  });
}

function fits(checker: Checker, type: Type, decoded: string): boolean {
  if ((type.flags & (TypeFlags.Unknown | TypeFlags.Null | TypeFlags.Undefined)) !== 0) return true;
  if (type.isUnionType()) return type.getTypes().every((member) => fits(checker, member, decoded));
  if (decoded.endsWith("[]"))
    return (
      checker.isArrayLikeType(type) &&
      type.isTypeReference() &&
      checker.getTypeArguments(type).every((element) => fits(checker, element, decoded.slice(0, -2)))
    );
  const kind = kindOf(type);
  return decoded === "JSON" ? !["bigint", "Date", "Buffer"].includes(kind) : kind === decoded;
}

function kindOf(type: Type): string {
  if ((type.flags & TypeFlags.StringLike) !== 0) return "string";
  if ((type.flags & TypeFlags.NumberLike) !== 0) return "number";
  if ((type.flags & TypeFlags.BigIntLike) !== 0) return "bigint";
  if ((type.flags & TypeFlags.BooleanLike) !== 0) return "boolean";
  if (type.isIntersectionType())
    return (
      type
        .getTypes()
        .map(kindOf)
        .find((kind) => kind in DECODED) ?? "object"
    );
  const name = type.getSymbol()?.name ?? "object";
  return name === "Uint8Array" ? "Buffer" : name;
}
