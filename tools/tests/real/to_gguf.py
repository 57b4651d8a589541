"""Converts a Llama chat model or a BERT embedding model from safetensors to GGUF, without torch."""

import argparse
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import gguf  # type: ignore[import-not-found, unused-ignore]
import numpy as np  # type: ignore[import-not-found, unused-ignore]


def read_json(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8"))


def read_tensors(path: Path) -> Iterator[tuple[str, Any]]:
    """Yields the tensors of floats, each as 32 bits."""
    raw = path.read_bytes()
    start = 8 + int.from_bytes(raw[:8], "little")
    for name, tensor in json.loads(raw[8:start]).items():
        if tensor.get("dtype") not in ("BF16", "F32"):
            continue
        begin, end = tensor["data_offsets"]
        part = raw[start + begin : start + end]
        if tensor["dtype"] == "BF16":  # the upper half of a float
            part = (np.frombuffer(part, np.uint16).astype(np.uint32) << 16).tobytes()
        yield name, np.frombuffer(part, np.float32).reshape(tensor["shape"])


def interleave_halves(tensor: Any, heads: int) -> Any:
    """llama.cpp rotates neighbouring rows of a head, where the original rotates its two halves."""
    return tensor.reshape(heads, 2, -1, tensor.shape[1]).swapaxes(1, 2).reshape(tensor.shape)


def add_llama(writer: Any, folder: Path, config: Any, tokens: list[str]) -> None:
    merges = read_json(folder / "tokenizer.json")["model"]["merges"]
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_rope_freq_base(config["rope_theta"])
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    writer.add_token_merges([merge if isinstance(merge, str) else " ".join(merge) for merge in merges])
    writer.add_bos_token_id(config["bos_token_id"])
    writer.add_eos_token_id(config["eos_token_id"])
    writer.add_add_bos_token(False)
    writer.add_chat_template(read_json(folder / "tokenizer_config.json")["chat_template"])

    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    heads = {"q_proj": config["num_attention_heads"], "k_proj": config["num_key_value_heads"]}
    eight_bits = gguf.GGMLQuantizationType.Q8_0
    for name, tensor in read_tensors(folder / "model.safetensors"):
        layer = name.split(".")[-2]
        weights = interleave_halves(tensor, heads[layer]) if layer in heads else tensor
        target = names.get_name(name, try_suffixes=(".weight",))
        if weights.ndim == 2:
            writer.add_tensor(target, gguf.quants.quantize(weights, eight_bits), raw_dtype=eight_bits)
        else:
            writer.add_tensor(target, weights)


def mark_word_start(token: str) -> str:
    """llama.cpp marks the start of a word, where WordPiece marks its continuation."""
    if token.startswith("[") and token.endswith("]"):
        return token
    return token[2:] if token.startswith("##") else "\u2581" + token


def add_bert(writer: Any, folder: Path, config: Any, tokens: list[str]) -> None:
    writer.add_layer_norm_eps(config["layer_norm_eps"])
    writer.add_causal_attention(False)
    writer.add_pooling_type(gguf.PoolingType.MEAN)
    writer.add_tokenizer_model("bert")
    writer.add_token_type_count(2)
    writer.add_token_list([mark_word_start(token) for token in tokens])
    writer.add_bos_token_id(tokens.index("[CLS]"))
    writer.add_eos_token_id(tokens.index("[SEP]"))
    writer.add_sep_token_id(tokens.index("[SEP]"))
    writer.add_unk_token_id(tokens.index("[UNK]"))
    writer.add_pad_token_id(tokens.index("[PAD]"))

    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.BERT, config["num_hidden_layers"])
    for name, tensor in read_tensors(folder / "model.safetensors"):
        if not name.startswith("pooler."):  # mean pooling does not use it
            writer.add_tensor(names.get_name(name, try_suffixes=(".weight", ".bias")), tensor)


def convert(folder: Path, target: Path) -> None:
    config, tokenizer = read_json(folder / "config.json"), read_json(folder / "tokenizer.json")
    vocabulary = tokenizer["model"]["vocab"]
    tokens = sorted(vocabulary, key=vocabulary.get)
    added = {token["content"] for token in tokenizer["added_tokens"]}

    writer = gguf.GGUFWriter(target, config["model_type"])
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(config["num_attention_heads"])
    writer.add_token_types([gguf.TokenType.CONTROL if token in added else gguf.TokenType.NORMAL for token in tokens])
    {"llama": add_llama, "bert": add_bert}[config["model_type"]](writer, folder, config, tokens)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="has the model's configuration, tokenizer and weights")
    parser.add_argument("target", type=Path, help="the GGUF file to write")
    arguments = parser.parse_args()
    convert(arguments.folder, arguments.target)


if __name__ == "__main__":
    main()
