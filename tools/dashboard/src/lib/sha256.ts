// SHA-256, as in FIPS 180-4. A browser offers its own only to pages that came over https or from localhost.
const PRIMES: number[] = [];
for (let number = 2; PRIMES.length < 64; number++) if (PRIMES.every((prime) => number % prime)) PRIMES.push(number);

const fractionBits = (root: number) => ((root % 1) * 2 ** 32) | 0;
const FIRST_STATE = PRIMES.slice(0, 8).map((prime) => fractionBits(Math.sqrt(prime)));
const ROUND_CONSTANTS = PRIMES.map((prime) => fractionBits(Math.cbrt(prime)));
const BLOCK_BYTES = 64;

const rotate = (word: number, bits: number) => (word >>> bits) | (word << (32 - bits));

function padded(text: string) {
  const bytes = new TextEncoder().encode(text);
  const message = new Uint8Array(Math.ceil((bytes.length + 9) / BLOCK_BYTES) * BLOCK_BYTES);
  message.set([...bytes, 0x80]);
  const view = new DataView(message.buffer);
  view.setBigUint64(message.length - 8, BigInt(bytes.length * 8));
  return view;
}

function schedule(message: DataView, start: number) {
  const words = Array.from({ length: 16 }, (_, at) => message.getInt32(start + 4 * at));
  const back = (steps: number) => words.at(-steps) ?? 0;
  while (words.length < ROUND_CONSTANTS.length) {
    const low = rotate(back(15), 7) ^ rotate(back(15), 18) ^ (back(15) >>> 3);
    const high = rotate(back(2), 17) ^ rotate(back(2), 19) ^ (back(2) >>> 10);
    words.push((back(16) + low + back(7) + high) | 0);
  }
  return words;
}

function round([a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0]: number[], word: number, at: number) {
  const choice = (e & f) ^ (~e & g);
  const majority = (a & b) ^ (a & c) ^ (b & c);
  const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + choice + (ROUND_CONSTANTS[at] ?? 0) + word;
  const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + majority;
  return [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
}

/** Of the text's UTF-8, in hexadecimal digits. */
export function sha256(text: string): string {
  const message = padded(text);
  let state = FIRST_STATE;
  for (let start = 0; start < message.byteLength; start += BLOCK_BYTES) {
    const mixed = schedule(message, start).reduce(round, state);
    state = state.map((word, at) => (word + (mixed[at] ?? 0)) | 0);
  }
  return state.map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
}
