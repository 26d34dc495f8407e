# SPDX-License-Identifier: Apache-2.0
"""The embedded dbaspot database, with a DB-API 2.0 and Arrow interface through ADBC. See docs/python.md."""

import ctypes
import functools
from typing import Any

from adbc_driver_manager import dbapi as dbapi
from adbc_driver_manager.dbapi import BINARY as BINARY
from adbc_driver_manager.dbapi import DATETIME as DATETIME
from adbc_driver_manager.dbapi import ROWID as ROWID
from adbc_driver_manager.dbapi import STRING as STRING
from adbc_driver_manager.dbapi import DatabaseError as DatabaseError
from adbc_driver_manager.dbapi import DataError as DataError
from adbc_driver_manager.dbapi import Date as Date
from adbc_driver_manager.dbapi import DateFromTicks as DateFromTicks
from adbc_driver_manager.dbapi import Error as Error
from adbc_driver_manager.dbapi import IntegrityError as IntegrityError
from adbc_driver_manager.dbapi import InterfaceError as InterfaceError
from adbc_driver_manager.dbapi import InternalError as InternalError
from adbc_driver_manager.dbapi import NotSupportedError as NotSupportedError
from adbc_driver_manager.dbapi import OperationalError as OperationalError
from adbc_driver_manager.dbapi import ProgrammingError as ProgrammingError
from adbc_driver_manager.dbapi import Time as Time
from adbc_driver_manager.dbapi import TimeFromTicks as TimeFromTicks
from adbc_driver_manager.dbapi import Timestamp as Timestamp
from adbc_driver_manager.dbapi import TimestampFromTicks as TimestampFromTicks
from adbc_driver_manager.dbapi import Warning as Warning
from adbc_driver_manager.dbapi import apilevel as apilevel
from adbc_driver_manager.dbapi import threadsafety as threadsafety

from . import _connection
from ._connection import Connection as Connection
from ._connection import connect as connect
from ._cursor import NUMBER as NUMBER
from ._cursor import Cursor as Cursor
from ._result import Result as Result
from ._values import Parameters

paramstyle = "qmark"
Binary = bytes
__version__: str


def __getattr__(name: str) -> str:
    """Loads the library only on demand, since `dbaspot.encryption` works without it."""
    if name != "__version__":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    version = ctypes.CDLL(_connection.LIBRARY).dbaspot_version
    version.restype = ctypes.c_char_p
    return str(version().decode())


@functools.cache
def default_connection() -> Connection:
    """The database in memory that the functions of this module use."""
    return connect(autocommit=True)


def sql(query: str, params: Parameters | None = None) -> Result:
    """`Connection.sql` on the default connection."""
    return default_connection().sql(query, params)


def execute(query: str, parameters: Parameters | None = None) -> Cursor:
    """`Connection.execute` on the default connection."""
    return default_connection().execute(query, parameters)


def register(name: str, frame: Any) -> Connection:
    """`Connection.register` on the default connection."""
    return default_connection().register(name, frame)


def unregister(name: str) -> Connection:
    """`Connection.unregister` on the default connection."""
    return default_connection().unregister(name)
