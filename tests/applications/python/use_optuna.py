# SPDX-License-Identifier: Apache-2.0
"""Optuna: its schema under Alembic, and a study that four threads share."""

import os

import optuna

url = os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg2", 1)
storage = optuna.storages.RDBStorage(url, heartbeat_interval=60)
storage.upgrade()


def objective(trial: optuna.Trial) -> float:
    x = trial.suggest_float("x", -5, 5)
    trial.set_user_attr("kind", trial.suggest_categorical("kind", ["a", "b"]))
    trial.report(float("inf"), 0)
    return x * x


optuna.create_study(storage=storage, study_name="square", sampler=optuna.samplers.RandomSampler()).optimize(objective, 40, n_jobs=4)
study = optuna.load_study(storage=url, study_name="square")
assert sorted(trial.number for trial in study.trials) == list(range(40))
assert study.best_value == min(trial.value for trial in study.trials)
optuna.delete_study(storage=url, study_name="square")
assert optuna.get_all_study_names(url) == []
