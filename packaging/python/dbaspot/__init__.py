# SPDX-License-Identifier: Apache-2.0
"""The embedded dbaspot database, with a DB-API 2.0 and Arrow interface through ADBC."""

import os
import pathlib

from adbc_driver_manager import dbapi
from adbc_driver_manager.dbapi import *  # noqa: F403 -- PEP 249's exceptions and type constructors

paramstyle = "numeric_dollar"
Binary = bytes


def connect(  # type: ignore[no-redef]
        path: str | os.PathLike[str] = ":memory:", *, autocommit: bool = False, **settings: object) -> dbapi.Connection:
    """Opens or creates a data directory. Keywords are settings, such as memory_limit="1GB"."""
    options = {name: str(value) for name, value in settings.items()}
    return dbapi.connect(driver=str(pathlib.Path(__file__).with_name("libdbaspot.so")), entrypoint="dbaspot_adbc_init",
                         db_kwargs={**options, "uri": os.fspath(path)}, autocommit=autocommit)
