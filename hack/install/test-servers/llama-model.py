"""Usage: llama-model.py FOLDER FILE. Downloads SmolLM2 into FOLDER, and writes it to FILE in llama.cpp's format.

The package of llama.cpp has no converter, and the one in its repository needs PyTorch.
"""

import hashlib
import json
import sys
from pathlib import Path

import gguf
import numpy
from huggingface_hub import snapshot_download

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
WEIGHTS_SHA256 = "5af571cbf074e6d21a03528d2330792e532ca608f24ac70a143f6b369968ab8c"


def main(folder, target):
    settings = ["config.json", "tokenizer.json", "tokenizer_config.json"]
    snapshot_download(MODEL, local_dir=folder, allow_patterns=[*settings, "model.safetensors"])
    config, tokenizer, chat = (json.loads((folder / name).read_bytes()) for name in settings)
    weights = (folder / "model.safetensors").read_bytes()
    digest = hashlib.sha256(weights).hexdigest()
    if digest != WEIGHTS_SHA256:
        sys.exit(f"the weights of {MODEL} have changed: their SHA-256 is {digest}")

    writer = gguf.GGUFWriter(target, "llama")
    add_dimensions(writer, config)
    add_tokenizer(writer, config, tokenizer)
    writer.add_chat_template(chat["chat_template"])
    add_weights(writer, config, weights)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def add_dimensions(writer, config):
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(config["num_attention_heads"])
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_rope_dimension_count(config["hidden_size"] // config["num_attention_heads"])
    writer.add_rope_freq_base(config["rope_theta"])


def add_tokenizer(writer, config, tokenizer):
    ids, merges = tokenizer["model"]["vocab"], tokenizer["model"]["merges"]
    tokens = sorted(ids, key=ids.get)
    special = {token["content"] for token in tokenizer["added_tokens"] if token["special"]}
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    writer.add_token_types([gguf.TokenType.CONTROL if token in special else gguf.TokenType.NORMAL for token in tokens])
    writer.add_token_merges([pair if isinstance(pair, str) else " ".join(pair) for pair in merges])
    writer.add_bos_token_id(config["bos_token_id"])
    writer.add_eos_token_id(config["eos_token_id"])
    writer.add_add_bos_token(False)


def add_weights(writer, config, weights):
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    for name, tensor in read_safetensors(weights):
        if "q_proj" in name:
            tensor = interleave_halves(tensor, config["num_attention_heads"])
        elif "k_proj" in name:
            tensor = interleave_halves(tensor, config["num_key_value_heads"])
        kind = gguf.GGMLQuantizationType.Q8_0 if tensor.ndim == 2 else gguf.GGMLQuantizationType.F32
        writer.add_tensor(names.get_name(name, try_suffixes=[".weight"]), gguf.quantize(tensor, kind), raw_dtype=kind)


def read_safetensors(file):
    """The file has the length of its index, the index as JSON, and then the numbers."""
    index_end = 8 + int.from_bytes(file[:8], "little")
    index = json.loads(file[8:index_end])
    index.pop("__metadata__", None)
    for name, entry in index.items():
        start, end = (index_end + offset for offset in entry["data_offsets"])
        # NumPy has no bfloat16, which is the upper half of a float32.
        widened = numpy.frombuffer(file[start:end], "<u2").astype("<u4") << 16
        yield name, widened.view("<f4").reshape(entry["shape"])


def interleave_halves(tensor, heads):
    """To encode positions, Transformers pairs the two halves of a head's rows, and llama.cpp pairs neighbours."""
    return tensor.reshape(heads, 2, -1, tensor.shape[1]).swapaxes(1, 2).reshape(tensor.shape)


main(Path(sys.argv[1]), sys.argv[2])
