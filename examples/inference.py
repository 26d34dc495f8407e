#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Trains a classifier, runs it in SQL, and searches for similar rows. See docs/inference.md.

    pip install scikit-learn skl2onnx 'psycopg[binary]'
    examples/inference.py postgresql://postgres@127.0.0.1:5432

The server needs the setting `onnxruntime`. Everything is rolled back at the end.
"""

import sys

import psycopg
from skl2onnx import to_onnx
from sklearn.datasets import load_iris
from sklearn.ensemble import RandomForestClassifier


def main(url: str) -> None:
    iris = load_iris()
    features = iris.data.astype("float32")
    forest = RandomForestClassifier(random_state=0).fit(features, iris.target_names[iris.target])

    with psycopg.connect(url) as db:
        db.execute("CREATE EXTENSION IF NOT EXISTS vector")
        db.execute("CREATE TABLE flower (id int PRIMARY KEY, size vector(4))")
        db.cursor().executemany("INSERT INTO flower VALUES (%s, %s)", list(enumerate(features.tolist())))
        db.execute("SELECT dbaspot.create_model('species', %s)", [to_onnx(forest, features[:1]).SerializeToString()])

        labels = [row[0] for row in db.execute("SELECT predict('species', size) FROM flower ORDER BY id")]
        print(f"predict() agrees with scikit-learn on {sum(labels == forest.predict(features))} of {len(labels)} flowers")

        print("The nearest flowers to [5, 3.4, 1.5, 0.2]:")
        for row in db.execute("""SELECT id, size, predict('species', size), predict_proba('species', size)
                                 FROM flower ORDER BY size <-> '[5,3.4,1.5,0.2]' LIMIT 3"""):
            print(*row)
        db.rollback()


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "postgresql://postgres@127.0.0.1:5432")
