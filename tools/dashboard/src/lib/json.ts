// JSON that loses no digits: members named *_usd, and a cost item's usd, become nano-USD, and long integers stay as they were written.
import { decimalUsd, parseUsd } from "./money";

declare global {
  interface JSON {
    rawJSON(text: string): unknown;
  }
}

export type JsonObject = Record<string, unknown>;

export const browserKeepsDigits = "rawJSON" in JSON;

function revive(this: JsonObject, name: string, value: unknown, context?: { source?: string }) {
  if (typeof value !== "number" || !context?.source) return value;
  // A recommendation's figures are { metric, value }, and what is in force for a person is { field, value }.
  const named = this.metric ?? this.field;
  const unit = name === "value" && typeof named === "string" ? named : name;
  if (unit.endsWith("_usd") || (unit === "usd" && "kind" in this)) return parseUsd(context.source) ?? value;
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? JSON.rawJSON(context.source) : value;
}

/** A double keeps 15 digits, so shorter numbers can be written out again. */
const LONG_NUMBER = /\d[\d.]{15}/;

function reviveShort(holder: JsonObject) {
  for (const name in holder) {
    const value = holder[name];
    if (typeof value === "object" && value) reviveShort(value as JsonObject);
    if (typeof value !== "number") continue;
    const isTiny = value !== 0 && Math.abs(value) < 1e-6 && Number(value.toFixed(9)) === value; // String() would give an exponent
    holder[name] = revive.call(holder, name, value, { source: isTiny ? value.toFixed(9) : String(value) });
  }
  return holder;
}

/** A reviver makes JSON.parse several times slower, so only a text that needs the digits gets one. */
export const parseJson = (text: string): unknown =>
  LONG_NUMBER.test(text) ? JSON.parse(text, revive) : reviveShort({ "": JSON.parse(text) as unknown })[""];

export const printJson = (value: unknown, indent = 0): string =>
  JSON.stringify(
    value,
    (_, each: unknown) => (typeof each === "bigint" ? JSON.rawJSON(decimalUsd(each)) : each),
    indent,
  );

export const isObject = (value: unknown): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export const getPath = (object: unknown, path: string): unknown =>
  path.split(".").reduce((at, name) => (isObject(at) ? at[name] : undefined), object);

/** A copy of the object with that member set. */
export function withPath(object: unknown, path: string, value: unknown): JsonObject {
  const [name = "", ...rest] = path.split(".");
  const members = isObject(object) ? object : {};
  return { ...members, [name]: rest.length ? withPath(members[name], rest.join("."), value) : value };
}

/** The members that are set, at any depth, by their dotted paths. */
export function leaves(value: unknown, path = ""): [string, unknown][] {
  if (!isObject(value)) return value == null ? [] : [[path, value]];
  return Object.entries(value).flatMap(([name, member]) => leaves(member, path ? `${path}.${name}` : name));
}
