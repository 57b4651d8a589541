"""Prints the cases of encoder_test.c, as Hugging Face's tokenizer and the unquantised model in ONNX Runtime see them.

usage: python encoder_cases.py DRAWN [FILE] >encoder_cases.txt    (pip install huggingface_hub onnxruntime tokenizers)

DRAWN texts are random, and FILE has further ones, one a line. A line of output has the text and its vector in hexadecimal,
then its tokens. A vector is a byte for each dimension, or - for a drawn text.
"""

import random
import sys
from pathlib import Path

import numpy  # type: ignore[import-not-found]
import onnxruntime  # type: ignore[import-not-found]
from huggingface_hub import hf_hub_download  # type: ignore[import-not-found]
from tokenizers import Tokenizer  # type: ignore[import-not-found]

AWKWARD = [
    "What is the capital of France?",
    "What's France's capital city?",
    "Où est l'ÉGLISE? Größe, İstanbul, ΟΔΟΣ, e\u0301\u0323, \ufb01n",
    "北京是中国的首都。東京タワーはどこ? 한국어 질문",
    "I ❤️ pizza🍕 👨‍👩‍👧 so\u00adft zero\u200bwidth\u00a0a\u2028b\x00c\x0bd\x85e\tf",
    "a[SEP]b [sep] [MASK] [UNK][CLS][PAD] ##ing x<=$3.50^2",
    "a" * 100 + " " + "é" * 101 + " " + "𐐀" * 120 + " end",
    "unaffable " * 90,
    "a " * 253 + "unaffable🍕",
]
NOT_UTF8 = b"caf\xc3 \xff\xfe ab\xed\xa0\x80cd \xc0\xaf \xf4\x90\x80\x80 end\xe2\x82"
# Blocks whose characters are older than the tokenizer's tables of Unicode.
BLOCKS = [(0, 0x80), (0x80, 0x530), (0x900, 0x980), (0x1E00, 0x20C0), (0x3000, 0x3100), (0x4E00, 0x5000)]
BLOCKS += [(0xAC00, 0xD7A4), (0xF8F0, 0xFB07), (0xFF00, 0x10000), (0x1F300, 0x1F650), (0x2B800, 0x2B930)]


def draw(rand: random.Random, pieces: list[str]) -> bytes:
    def part() -> bytes:
        piece = rand.choice(pieces).removeprefix("##")
        character = chr(rand.randrange(*rand.choice(BLOCKS)))
        return rand.choice([*(text.encode() for text in (" ", " ", piece, piece.upper(), character)), rand.randbytes(1)])

    return b"".join(part() for _ in range(rand.randrange(1, 16)))


def main() -> None:
    tokenizer = Tokenizer.from_file(hf_hub_download("sentence-transformers/all-MiniLM-L6-v2", "tokenizer.json"))
    tokenizer.no_padding()
    tokenizer.enable_truncation(256)
    model = onnxruntime.InferenceSession(hf_hub_download("Xenova/all-MiniLM-L6-v2", "onnx/model.onnx"))
    rand, pieces = random.Random(1), sorted(tokenizer.get_vocab())
    written = [*(text.encode() for text in AWKWARD), NOT_UTF8]
    written += Path(sys.argv[2]).read_bytes().splitlines() if sys.argv[2:] else []
    for number, text in enumerate(written + [draw(rand, pieces) for _ in range(int(sys.argv[1]))]):
        tokens, vector = tokenizer.encode(text.decode(errors="replace")).ids, "-"
        if number < len(written):
            ids = numpy.array([tokens])
            inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
            mean = model.run(None, inputs)[0][0].mean(0)
            vector = (mean / abs(mean).max() * 127).round().astype("int8").tobytes().hex()
        print(text.hex(), vector, *tokens, sep="\t")


if __name__ == "__main__":
    main()
