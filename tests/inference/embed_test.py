#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""embed() and `dbaspot model add`, with a model whose vectors can be worked out by hand, and a hub on loopback.

    build/venv/bin/python tests/inference/embed_test.py DBASPOT [TEST...]
"""

import json
import os
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest import mock

from models import FLOAT, INT64, create, field, linear, model, node, port, runtime_flag, tensor

from answers import column, equal, fails  # isort: skip
from fixture import case, sql, url
from label_test import tool
from wire import Client, Server, expect, main

RUNTIME = runtime_flag()
WORDS = {"[UNK]": (0, 0), "[CLS]": (0, 6), "red": (3, 0), "green": (9, 6), "##ish": (0, 12)}
TOKENIZER = json.dumps({
    "normalizer": {"type": "Lowercase"}, "pre_tokenizer": {"type": "Whitespace"},
    "padding": {"strategy": {"Fixed": 8}, "direction": "Right", "pad_id": 0, "pad_type_id": 0, "pad_token": "[UNK]"},
    "post_processor": {"type": "TemplateProcessing", "pair": [{"Sequence": {"id": name, "type_id": 0}} for name in "AB"],
                       "single": [{"SpecialToken": {"id": "[CLS]", "type_id": 0}}, {"Sequence": {"id": "A", "type_id": 0}}],
                       "special_tokens": {"[CLS]": {"id": "[CLS]", "ids": [1], "tokens": ["[CLS]"]}}},
    "model": {"type": "WordPiece", "unk_token": "[UNK]", "continuing_subword_prefix": "##", "max_input_chars_per_word": 100,
              "vocab": {word: at for at, word in enumerate(WORDS)}}})
TABLE = tensor("table", FLOAT, [len(WORDS), 2], [x for pair in WORDS.values() for x in pair])
IDS = port("input_ids", INT64, None, None)
LOOKUP = model([node("Gather", "table,input_ids", "y")], [port("attention_mask", INT64, None, None), IDS],
               [port("y", FLOAT, None, None, 2)], [TABLE])


def text_model(content=LOOKUP, **settings):
    return content + field(14, *(field(1, f"dbaspot.{key}") + field(2, value)
                                 for key, value in {"tokenizer": TOKENIZER, "normalize": "false", **settings}.items()))


def test_texts_are_tokenized_and_pooled(program):
    with Server(program, RUNTIME) as server, Client(server) as c:
        for name, settings in {"mean": {}, "cls": {"pooling": "cls"}, "last": {"pooling": "last", "max_tokens": "8", "truncate": "true"},
                               "short": {"max_tokens": "8"},
                               "unit": {"normalize": "true"}}.items():
            c.rows(create(name, text_model(**settings)))
        fails(c, "SELECT embed('mean', 'red')", "42704")
        c.rows("CREATE EXTENSION vector; CREATE TABLE t (id int, body varchar)")
        c.rows("INSERT INTO t VALUES (1, 'RED green'), (2, NULL), (3, ''), (4, 'greenish'), (5, 'größe'), (6, 'red')")
        equal([row[0] for row in c.rows("SELECT embed('mean', body) FROM t ORDER BY id")],
              ["[4,4]", None, "[0,6]", "[3,8]", "[0,3]", "[1.5,3]"])
        equal(c.rows("SELECT embed('cls', 'red'), embed('last', 'red green'), embed('unit', 'green')"), [["[0,6]", "[9,6]", "[0.6,0.8]"]])
        equal(c.value("SELECT embed('last', repeat('red ', 6) || 'green red' || repeat(' é', 1000000))"), "[9,6]")
        equal(c.value("SELECT embed('short', repeat('red ', 7))"), "[2.625,0.75]")
        for text in ("repeat('red ', 8)", "repeat(' ', 1000) || 'red'"):
            fails(c, f"SELECT embed('short', {text})", "22001")
        equal(column(c, "SELECT id FROM t ORDER BY embed('mean', body) <-> embed('mean', 'red') LIMIT 2"), ["5", "6"])
        c.rows("CREATE TABLE stored AS SELECT embed('mean', body) AS v FROM t; CREATE INDEX ON stored USING hnsw (v vector_l2_ops)")
        c.rows("CREATE VIEW v AS SELECT embed('cls', body) FROM t")
        fails(c, "SELECT dbaspot.drop_model('cls')", "2BP01")
        with Server(program, RUNTIME) as target:
            tool("psql", target, "-v", "ON_ERROR_STOP=1", script=tool("pg_dump", server).stdout)
            equal(sql(target, "TABLE v"), c.rows("TABLE v"))
        c.rows("CREATE ROLE ann; SELECT dbaspot.grant_model('cls', 'ann'); SET ROLE ann")
        equal(c.value("SELECT embed('cls', 'red')"), "[0,6]")
        fails(c, "SELECT embed('mean', 'red')", "42501")


def test_bad_text_models_are_refused(program):
    with Server(program, RUNTIME) as server, Client(server) as c:
        c.rows("CREATE EXTENSION vector")
        for settings in ({"tokenizer": "{"}, {"tokenizer": b"\xff"}, {"tokenizer": '{"model": {"type": "é"}}'}, {"pooling": "max"},
                         {"normalize": "yes"}, {"truncate": "1"}, {"max_tokens": "7"}, {"max_tokens": "9" * 30}, {"max_tokens": "x"}):
            fails(c, create("m", text_model(**settings)), "22023")
        fails(c, create("m", text_model(linear(1, 2))), "22023")
        c.rows(create("plain", linear(1, 2)) + ";" + create("m", text_model()))
        fails(c, "SELECT embed('plain', 'red')", "42809")
        fails(c, "SELECT embed('m')", "42883")
        fails(c, "SELECT embed('m', 'a', 'b')", "42883")
        # A token beyond the model's table, and a template that makes the library panic.
        for old, new in (('"red": 2', '"red": 99'), ('"special_tokens": {"[CLS]"', '"special_tokens": {"other"')):
            version = c.value(create("m", text_model(tokenizer=TOKENIZER.replace(old, new))))
            fails(c, f"SELECT embed('m@{version}', 'red')", "39000")


def test_batches_shrink_to_fit(program):
    """Each token or row needs 256 kB inside the model, so a full batch needs far more than model_memory."""
    def wasteful(source, shape):
        return ([node("Mul", f"{source},wide", "big"), node("ReduceSum", "big,axes", "y")],
                [tensor("wide", FLOAT, [65536], [2 ** -16] * 65536), tensor("axes", INT64, [1], [shape])])
    nodes, constants = wasteful("x", 1)
    rows = model(nodes, [port("x", FLOAT, None, 1)], [port("y", FLOAT, None, 1)], constants)
    nodes, constants = wasteful("x", 2)
    tokens = model([node("Gather", "table,input_ids", "x"), *nodes], [IDS], [port("y", FLOAT, None, None, 1)],
                   [tensor("table", FLOAT, [len(WORDS), 1], [0, 0, 4, 0, 0]), *constants])
    with Server(program, RUNTIME, "--model-memory=16MB") as server, Client(server) as c:
        c.rows("CREATE EXTENSION vector;" + create("rows", rows) + ";" + create("tokens", text_model(tokens)))
        equal(c.value("SELECT sum(predict('rows', i % 2)) FROM generate_series(1, 300) i"), "150")
        equal(c.value("SELECT sum(embed('tokens', 'red' || repeat(' ', i))) FROM generate_series(1, 200) i"), "[400]")
        fails(c, "SELECT embed('tokens', repeat('red ', 500))", "53200")


@contextmanager
def hub(answer):
    """A server whose answer(path) is a status and a body or a location. Gives its URL and the tokens that it saw."""
    tokens = set()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):  # noqa: N802
            tokens.add(self.headers["Authorization"])
            status, body = answer(self.path)
            self.send_response(status)
            if status // 100 == 3:
                self.send_header("Location", body)
            self.end_headers()
            self.wfile.write(body if status == 200 else b"")

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", tokens
        server.shutdown()


def modules(*stages):
    return json.dumps([{"path": f"{at}_{stage}", "type": f"sentence_transformers.models.{stage}"} for at, stage in enumerate(stages)])


@case
def test_models_are_added_from_folders(site):
    server = site.start("a", RUNTIME)
    folder = site.root / "Tiny-1.5"
    (folder / "1_Pooling").mkdir(parents=True)
    add = ("model", "add", f"{folder}/", "--url", url(server))
    site.run(*add, fails="has no tokenizer.json")
    (folder / "tokenizer.json").write_text(TOKENIZER)
    site.run(*add, fails="has no model.onnx")
    (folder / "model.onnx").write_bytes(LOOKUP)
    site.run(*add, fails="choose with --pooling")
    equal(site.run(*add, "--pooling", "mean"), "added tiny_1_5, version 1: mean pooling, up to 512 tokens\n")
    (folder / "1_Pooling/config.json").write_text('{"pooling_mode_cls_token": true, "pooling_mode_mean_tokens": false}')
    (folder / "tokenizer_config.json").write_text('{"model_max_length": 1000000000000000019884624838656}')
    (folder / "sentence_bert_config.json").write_text('{"max_seq_length": 77}')
    equal(site.run(*add, "--no-normalize").splitlines()[0], "added tiny_1_5, version 2: cls pooling, up to 77 tokens")
    equal(sql(server, "CREATE EXTENSION vector", "SELECT embed('tiny_1_5', 'green'), embed('tiny_1_5@2', 'green')"), [["[0.6,0.8]", "[0,6]"]])
    (folder / "modules.json").write_text(modules("Transformer", "Pooling"))
    site.run(*add)
    equal(sql(server, "SELECT dbaspot.set_current_model('tiny_1_5@3')", "SELECT embed('tiny_1_5', 'green')"), [["[0,6]"]])
    (folder / "modules.json").write_text(modules("Transformer", "Pooling", "Dense", "Normalize"))
    site.run(*add, fails="has the stage sentence_transformers.models.Dense")
    (folder / "modules.json").write_text(modules("Transformer", "Pooling"))
    (folder / "1_Pooling/config.json").write_text('{"pooling_mode_cls_token": true, "pooling_mode_max_tokens": true}')
    site.run(*add, fails="is not one of mean, cls or last")
    site.run(*add, "--pooling", "sum", fails="the pooling must be")
    (folder / "1_Pooling/config.json").write_text("{")
    site.run(*add, fails="1_Pooling/config.json")
    site.run("model", "list", fails="expected add", code=2)


@case
def test_models_are_added_from_a_hub(site):
    server = site.start("a", RUNTIME)
    with hub(lambda _: (200, LOOKUP)) as (storage, leaked):
        answers = {"/a/tiny/resolve/v1/tokenizer.json": (307, "/cache/t"), "/cache/t": (200, TOKENIZER.encode()),
                   "/a/tiny/resolve/v1/onnx/model.onnx": (302, storage + "/blob"), "/a/gated/resolve/main/tokenizer.json": (401, None),
                   "/a/tiny/resolve/v1/config.json": (200, b'{"_name_or_path": "b/base"}'),
                   "/b/base/resolve/main/modules.json": (200, modules("Transformer", "Pooling", "Normalize").encode()),
                   "/b/base/resolve/main/1_Pooling/config.json": (200, b'{"pooling_mode_lasttoken": true}'),
                   "/a/loop/resolve/main/tokenizer.json": (302, "/a/loop/resolve/main/tokenizer.json")}
        with hub(lambda path: answers.get(path, (404, None))) as (endpoint, tokens), \
                mock.patch.dict(os.environ, HF_ENDPOINT=endpoint, HF_TOKEN="test", no_proxy="127.0.0.1"):
            add = ("model", "add", "--url", url(server))
            expect("added m, version 1" in site.run(*add, "a/tiny", "--revision", "v1", "--name", "m"), "not added")
            for name, message in {"a/tiny": "has no tokenizer.json", "a/gated": "HF_TOKEN", "a/loop": "status 302",
                                  "a/../b": "neither a folder", "tiny": "neither a folder"}.items():
                site.run(*add, name, fails=message)
    equal((tokens, leaked), ({"Bearer test"}, {None}))
    equal(sql(server, "CREATE EXTENSION vector", "SELECT embed('m', 'green red')"), [["[1,0]"]])


if __name__ == "__main__":
    main()
