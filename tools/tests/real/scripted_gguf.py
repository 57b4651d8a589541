"""Writes a Llama model of one layer that follows a script, so that a real engine can lead an agent in little time.

Each step's cue and each step's answer is one token, and all other text is unknown to the tokenizer. Attention spreads
evenly, and so finds the cues in the prompt. The last step whose cue is there outweighs the others. The end follows it.
"""

import argparse
import json
from pathlib import Path
from typing import Any

import gguf  # type: ignore[import-not-found, unused-ignore]
import numpy as np  # type: ignore[import-not-found, unused-ignore]

WIDTH = 64
STEP_RATIO = 300.0  # more than a prompt has tokens
SHARPNESS = 10.0  # so that no temperature changes the answer
UNKNOWN, END, FIRST_CUE = 0, 1, 2  # tokens
HAS_SPOKEN, ANY_TEXT = WIDTH - 1, WIDTH - 2  # dimensions; the first ones stand for the steps


def add_weights(writer: Any, step_count: int) -> None:
    embedding, output = np.zeros((2, FIRST_CUE + 2 * step_count, WIDTH), np.float32)
    value, weight, zero = np.zeros((3, WIDTH, WIDTH), np.float32)
    embedding[:, ANY_TEXT] = 1
    output[END, HAS_SPOKEN] = SHARPNESS
    for step in range(step_count):
        answer = FIRST_CUE + step_count + step
        embedding[FIRST_CUE + step, step] = value[step, step] = 1
        weight[step, step] = STEP_RATIO ** (step + 1)
        output[answer, step] = SHARPNESS
        embedding[answer, HAS_SPOKEN] = STEP_RATIO ** (step_count + 2)
    tensors = {"token_embd": embedding, "output": output, "blk.0.attn_v": value, "blk.0.attn_output": weight}
    tensors |= {f"blk.0.{name}": zero for name in ("attn_q", "attn_k", "ffn_gate", "ffn_up", "ffn_down")}
    tensors |= {name: np.ones(WIDTH, np.float32) for name in ("blk.0.attn_norm", "blk.0.ffn_norm", "output_norm")}
    for name, tensor in tensors.items():
        writer.add_tensor(f"{name}.weight", tensor)


def write_model(steps: list[dict[str, str]], target: Path) -> None:
    phrases = [step["when"] for step in steps] + [step["says"] for step in steps]
    writer = gguf.GGUFWriter(target, "llama")
    writer.add_block_count(1)
    writer.add_context_length(131072)
    writer.add_embedding_length(WIDTH)
    writer.add_feed_forward_length(WIDTH)
    writer.add_head_count(1)
    writer.add_layer_norm_rms_eps(1e-6)
    writer.add_tokenizer_model("t5")  # which makes one token of a run of unknown characters
    writer.add_token_list(["<unk>", "</s>", *phrases])
    kinds = gguf.TokenType
    writer.add_token_types([kinds.UNKNOWN, kinds.CONTROL] + [kinds.USER_DEFINED] * len(phrases))
    writer.add_unk_token_id(UNKNOWN)
    writer.add_eos_token_id(END)
    writer.add_add_eos_token(False)
    add_weights(writer, len(steps))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", type=json.loads, help='at most four, as in [{"when": "Hi", "says": "Hello"}]')
    parser.add_argument("target", type=Path, help="the GGUF file to write")
    arguments = parser.parse_args()
    write_model(arguments.steps, arguments.target)


if __name__ == "__main__":
    main()
