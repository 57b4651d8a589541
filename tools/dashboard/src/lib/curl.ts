// Requests as commands for a POSIX shell.
import { printJson } from "./json";
import { clientOrigin } from "./session";

const octal = (text: string) => [...new TextEncoder().encode(text)].map((byte) => `\\${byte.toString(8)}`).join("");

/** A terminal takes pasted control characters as keys, which can erase a quote. So printf makes them, except newlines. */
const quote = (text: string) =>
  `'${text.replaceAll("'", "'\\''").replace(/[^\P{Cc}\n]+/gu, (controls) => `'"$(printf '${octal(controls)}')"'`)}'`;

interface Options {
  key?: string; // without it, the command reads $TOLLGATE_KEY
  headers?: string[];
  upload?: boolean; // the body's members go in a form, with the file $FILE
}

export function asCurl(path: string, body: object, { key, headers = [], upload }: Options = {}): string {
  const content = upload
    ? [...Object.entries(body).map((field) => `--form-string ${quote(field.join("="))}`), '-F "file=@$FILE"']
    : ["-H 'Content-Type: application/json'", `--data-raw ${quote(printJson(body))}`];
  return [
    `curl ${quote(clientOrigin() + path)}`,
    `-H ${key ? quote(`Authorization: Bearer ${key}`) : '"Authorization: Bearer $TOLLGATE_KEY"'}`,
    ...headers.map((header) => `-H ${quote(header)}`),
    ...content,
  ].join(" \\\n  ");
}
