// A PDF in the shape that writers give it, as a data URL. Its pages have no meaningful content.
import { randomBytes } from "node:crypto";
import { deflateSync } from "node:zlib";

const stream = (members, bytes) =>
  `<< ${members} /Length ${bytes.length} >>\nstream\n${bytes.toString("latin1")}\nendstream`;

// With `compressed`, the pages' objects lie in an object stream, as in PDF 1.5 and later.
// A chart may bring a font that has a stream for each of its `glyphCount` letters.
export function pdfOf(pageCount, { pageBytes = 200, compressed = false, glyphCount = 0 } = {}) {
  const numbers = Array.from({ length: pageCount }, (_, i) => i + 3),
    pages = numbers.map((number) => `<< /Type /Page /Parent 2 0 R /Contents ${number + pageCount} 0 R >>`),
    tree = `<< /Type /Pages /Count ${pageCount} /Kids [${numbers.map((number) => `${number} 0 R`).join(" ")}] >>`,
    structure = ["<< /Type /Catalog /Pages 2 0 R >>", tree, ...pages];
  const objects = [
    ...(compressed ? [stream("/Type /ObjStm /Filter /FlateDecode", deflateSync(structure.join("\n")))] : structure),
    ...pages.map(() => stream("/Filter /FlateDecode", deflateSync(randomBytes(pageBytes)))),
    ...Array.from({ length: glyphCount }, () => stream("/Filter /FlateDecode", deflateSync(randomBytes(200)))),
  ];
  const text = `%PDF-1.5\n${objects.map((object, i) => `${i + 1} 0 obj\n${object}\nendobj\n`).join("")}%%EOF\n`;
  return `data:application/pdf;base64,${Buffer.from(text, "latin1").toString("base64")}`;
}
