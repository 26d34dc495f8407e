#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Xenova/all-MiniLM-L6-v2 from the Hugging Face Hub: embed() against the same pipeline in Python, and the manual's examples.

    build/inference/bin/python tests/inference/minilm_test.py DBASPOT [TEST...]
"""

import json
import os
import re
import subprocess

os.environ["ORT_DISABLE_TELEMETRY"] = os.environ["HF_HUB_DISABLE_TELEMETRY"] = "1"

import numpy as np
import onnxruntime
import psycopg
from models import TESTS, runtime_flag
from tokenizers import Padding, Tokenizer, Truncation

from answers import equal  # isort: skip
from fixture import url
from huggingface_hub import hf_hub_download
from label_test import tool
from wire import Server, expect, main

MODEL = "Xenova/all-MiniLM-L6-v2"
ROOT = TESTS.parent
TEXTS = ["", " ", "Hello, world!", "Crème brûlée à Zürich", "数据库里的向量搜索", "emoji 🙂 and\ttabs\n", "[SEP] [MASK]", "x" * 300,
         "a long text " * 400, *(ROOT / "ARCHITECTURE.md").read_text().split("\n\n")[:12], *(f"row number {i}" for i in range(40))]


def with_model(program):
    server = Server(program, runtime_flag())
    added = subprocess.run([program, "model", "add", MODEL, "--name", "minilm", "--truncate", "--url", url(server)], check=False)
    if added.returncode:
        server.stop()
        server.clean()
        raise SystemExit(f"could not add {MODEL}")
    return server


def in_python(texts):
    """In padded batches, as sentence-transformers runs it."""
    tokenizer_file, model_file = (hf_hub_download(MODEL, name, cache_dir=ROOT / "build/models") for name in ("tokenizer.json", "onnx/model.onnx"))
    tokenizer, session = Tokenizer.from_file(tokenizer_file), onnxruntime.InferenceSession(model_file)
    tokenizer.truncation, tokenizer.padding = Truncation(256), Padding()  # max_seq_length of the original model
    encoder = tokenizer.compile()
    for first in range(0, len(texts), 4):
        encodings = encoder.encode_batch(texts[first:first + 4])
        ids, mask, types = (np.array([getattr(e, name) for e in encodings], dtype=np.int64) for name in ("ids", "attention_mask", "type_ids"))
        states = session.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": types})[0]
        means = (states * mask[:, :, None]).sum(axis=1) / mask.sum(axis=1, keepdims=True)
        yield from means / np.linalg.norm(means, axis=1, keepdims=True)


def test_embeddings_equal_those_of_python(server):
    with psycopg.connect(url(server)) as db:
        db.execute("CREATE EXTENSION IF NOT EXISTS vector")
        rows = db.execute("SELECT embed('minilm', body)::text FROM unnest(%s::text[]) WITH ORDINALITY t (body, at) ORDER BY at", [TEXTS])
        found = np.array([json.loads(row[0]) for row in rows])
    difference = np.abs(found - np.array(list(in_python(TEXTS)))).max(axis=1)
    expect(difference.max() < 1e-5, f"{TEXTS[difference.argmax()]!r} differs by {difference.max()}")


def test_a_quantized_model_embeds_each_text_by_itself(server):
    subprocess.run([server.program, "model", "add", MODEL, "--name", "small", "--file", "onnx/model_quantized.onnx", "--url", url(server)], check=True)
    texts = ["The cat sleeps", "Interest rates rose", "inflation is high"]  # equally many tokens
    with psycopg.connect(url(server)) as db:
        db.execute("CREATE EXTENSION IF NOT EXISTS vector")
        together = db.execute("SELECT embed('small', body)::text FROM unnest(%s::text[]) body", [texts]).fetchall()
        equal(together, [db.execute("SELECT embed('small', %s)::text", [text]).fetchone() for text in texts])


def test_the_hybrid_search_example(server):
    output = tool("psql", server, "-qAt", "-v", "ON_ERROR_STOP=1", "-f", ROOT / "examples/search.sql").stdout.decode()
    # The first question shares no word with its answer, which is first in one list; the second is first in both.
    equal(output.splitlines(), [f"5|You can get your money back for thirty days.|{1 / 61:.4f}",
                                f"3|Error E4012 means that the card was declined.|{2 / 61:.4f}"])


def test_the_first_example_of_the_manual(server):
    script, shown = re.search(r"```sql\n(.*?)```\s*```text\n(.*?)```", (ROOT / "docs/vectors.md").read_text(), re.S).groups()
    output = tool("psql", server, "-q", "-v", "ON_ERROR_STOP=1", script=script.encode()).stdout.decode()
    equal(output.split(), shown.split())


if __name__ == "__main__":
    main(with_model)
