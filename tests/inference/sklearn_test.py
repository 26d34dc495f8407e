#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scikit-learn models give the outputs of onnxruntime in Python; pgvector's Python package works; the example runs.

    build/inference/bin/python tests/inference/sklearn_test.py DBASPOT [TEST...]
"""

import os
import subprocess
import sys
import warnings
from contextlib import contextmanager

os.environ["ORT_DISABLE_TELEMETRY"] = "1"

import numpy as np
import onnxruntime
import psycopg
from models import TESTS, runtime_flag
from pgvector.psycopg import register_vector
from skl2onnx import to_onnx
from skl2onnx.common.data_types import FloatTensorType, Int64TensorType, StringTensorType
from sklearn import cluster, compose, decomposition, ensemble, impute, linear_model, naive_bayes, neighbors, neural_network
from sklearn import preprocessing, svm, tree
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.pipeline import make_pipeline
from wire import Server, expect, main

ROWS = 2500  # more than a batch
RANDOM = np.random.default_rng(1)
X = RANDOM.normal(size=(ROWS, 6)).astype(np.float32)
Y = X @ RANDOM.normal(size=6) + np.sin(X[:, 0])
CLASSES = np.digitize(Y, [-0.5, 0.5])
NAMES = np.array(["low", "middle", "très haut"])[CLASSES]
FEATURES = "a, b, c, d, e, f"
warnings.simplefilter("ignore")
onnxruntime.set_default_logger_severity(4)


@contextmanager
def database(program):
    with Server(program, runtime_flag()) as server:
        with psycopg.connect(host="127.0.0.1", port=server.port, user="postgres", autocommit=True, prepare_threshold=None) as db:
            yield db


def load(db, columns, rows):
    db.execute(f"CREATE TABLE t (id int PRIMARY KEY, {columns})")
    with db.cursor().copy("COPY t FROM STDIN") as copy:
        for at, row in enumerate(rows):
            copy.write_row([at, *row])


def fetch(db, expression):
    return [row[0] for row in db.execute(f"SELECT {expression} FROM t ORDER BY id", binary=True)]


def same(found, wanted, what):
    found = np.array(found, dtype=wanted.dtype).reshape(wanted.shape)
    expect(np.array_equal(found, wanted), f"{what}: {found[:3]}, wanted {wanted[:3]}")


def compare(db, exported, feed, arguments):
    content = exported.SerializeToString()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1  # as in dbaspot: with more, it adds up the trees of a forest in another order
    session = onnxruntime.InferenceSession(content, options, providers=["CPUExecutionProvider"])
    outputs = dict(zip([output.name for output in session.get_outputs()], session.run(None, feed), strict=True))
    what = f"{[node.op_type for node in exported.graph.node]}"
    db.execute("SELECT dbaspot.create_model('m', %s)", [content])
    first = next(iter(outputs.values()))
    same(fetch(db, f"predict_array('m', {arguments})"), first, what)
    if first.size == ROWS:
        same(fetch(db, f"predict('m', {arguments})"), first, what)
    for name, wanted in list(outputs.items())[1:]:
        found = fetch(db, f"predict_output('m', '{name}', {arguments})")
        if isinstance(wanted, list):  # ZipMap
            labels = sorted(wanted[0])
            expect(set(found[0]) == {str(label) for label in labels}, f"{what}: {found[0]}")
            found, wanted = [[row[str(k)] for k in labels] for row in found], np.float32([[row[k] for k in labels] for row in wanted])
        same(found, wanted, what)
        if "probabilit" in name:
            same(fetch(db, f"predict_proba('m', {arguments})"), wanted, what)
    db.execute("SELECT dbaspot.drop_model('m')")


def test_estimators_match_onnxruntime(program):
    forest = {"n_estimators": 10, "max_depth": 6, "random_state": 0}
    with database(program) as db:
        load(db, ", ".join(f"{name} real" for name in "abcdef"), X.tolist())
        for estimator, target in [
                *((e, Y) for e in (linear_model.LinearRegression(), ensemble.RandomForestRegressor(**forest), svm.SVR(),
                                   ensemble.GradientBoostingRegressor(**forest), neighbors.KNeighborsRegressor(),
                                   neural_network.MLPRegressor(max_iter=20, random_state=0), preprocessing.StandardScaler(),
                                   decomposition.PCA(3), cluster.KMeans(3, random_state=0))),
                *((e, np.c_[Y, -Y]) for e in (linear_model.Ridge(), tree.DecisionTreeRegressor(max_depth=4)))]:
            compare(db, to_onnx(estimator.fit(X[:400], target[:400]), X[:1]), {"X": X}, FEATURES)
        for classifier in (linear_model.LogisticRegression(), ensemble.RandomForestClassifier(**forest), naive_bayes.GaussianNB(),
                           ensemble.GradientBoostingClassifier(**forest), neural_network.MLPClassifier(max_iter=20, random_state=0)):
            for labels, zipmap in ((CLASSES, True), (NAMES, True), (CLASSES > 0, False), (NAMES, False)):
                classifier.fit(X[:400], labels[:400].astype(int) if labels.dtype == bool else labels[:400])
                compare(db, to_onnx(classifier, X[:1], options={"zipmap": zipmap}), {"X": X}, f"ARRAY[{FEATURES}]")
        doubles = X.astype(np.float64)
        compare(db, to_onnx(linear_model.Ridge().fit(doubles, Y), doubles[:1]), {"X": doubles}, FEATURES)


def test_pipelines_match_onnxruntime(program):
    age = np.where(X[:, 1] > 1, np.nan, X[:, 0]).astype(np.float32)
    city = np.array(["Oslo", "São Paulo", "", "a rather long name of a city"], dtype=object)[RANDOM.integers(4, size=ROWS)]
    notes = np.array([" ".join(RANDOM.choice(["red", "green", "blue", "fast"], 3)) for _ in range(ROWS)], dtype=object)
    table = np.array([age, city, CLASSES], dtype=object).T
    columns = compose.ColumnTransformer([("age", make_pipeline(impute.SimpleImputer(), preprocessing.StandardScaler()), [0]),
                                         ("city", preprocessing.OneHotEncoder(handle_unknown="ignore"), [1]),
                                         ("visits", preprocessing.StandardScaler(), [2])])
    exported = to_onnx(make_pipeline(columns, linear_model.LogisticRegression()).fit(table, NAMES), initial_types=[
        ("age", FloatTensorType([None, 1])), ("city", StringTensorType([None, 1])), ("visits", Int64TensorType([None, 1]))])
    feed = {"age": age[:, None], "city": city[:, None], "visits": CLASSES[:, None]}
    with database(program) as db:
        load(db, "age real, city text, visits int, note text",
             zip([None if np.isnan(a) else a for a in age.tolist()], city, CLASSES.tolist(), notes, strict=True))
        compare(db, exported, feed, "coalesce(age, 'NaN'), city, visits")
        compare(db, exported, feed, "visits => visits, age => coalesce(age, 'NaN'), city => city")
        text = make_pipeline(TfidfVectorizer(lowercase=False), linear_model.LogisticRegression()).fit(notes, CLASSES)
        compare(db, to_onnx(text, initial_types=[("note", StringTensorType([None, 1]))]), {"note": notes[:, None]}, "note")


def test_the_pgvector_package_works(program):
    vectors = RANDOM.normal(size=(ROWS, 70)).astype(np.float32)
    wanted = vectors[0] + np.float32(0.5)
    with database(program) as db:
        db.execute("CREATE EXTENSION vector; CREATE TABLE t (id int PRIMARY KEY, v vector(70))")
        register_vector(db)
        with db.cursor().copy("COPY t FROM STDIN (FORMAT binary)") as copy:
            copy.set_types(["int4", "vector"])
            for row in enumerate(vectors):
                copy.write_row(row)
        db.execute("VACUUM t")
        for binary in (False, True):
            found = [v.to_numpy() if hasattr(v, "to_numpy") else v for v, in db.execute("SELECT v FROM t ORDER BY id", binary=binary)]
            expect(np.array_equal(found, vectors), "the vectors changed")
        exact = vectors.astype(np.float64)
        for operator, distances in {"<->": np.linalg.norm(exact - wanted, axis=1), "<#>": -exact @ wanted, "<+>": abs(exact - wanted).sum(1),
                                    "<=>": 1 - exact @ wanted / np.linalg.norm(exact, axis=1) / np.linalg.norm(wanted)}.items():
            for style in ("%t", "%b"):
                ids, found = zip(*db.execute(f"SELECT id, v {operator} {style} AS d FROM t ORDER BY d LIMIT 10", [wanted]), strict=True)
                expect(list(ids) == np.argsort(distances)[:10].tolist(), f"{operator}: {ids}")
                expect(np.allclose(found, np.sort(distances)[:10], rtol=1e-5), f"{operator}: {found}")


def test_the_example_runs(program):
    with Server(program, runtime_flag()) as server:
        output = subprocess.run([sys.executable, TESTS.parent / "examples/inference.py", f"postgresql://postgres@127.0.0.1:{server.port}"],
                                check=True, stdout=subprocess.PIPE, text=True).stdout
    expect("agrees with scikit-learn on 150 of 150" in output and output.count("setosa") >= 3, output)


if __name__ == "__main__":
    main()
