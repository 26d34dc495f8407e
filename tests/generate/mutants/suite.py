# SPDX-License-Identifier: Apache-2.0
"""The statements of the SQL suite that are safe to change at random."""

import pathlib
import re

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "sql"
LENGTH_MAX = 3000
RECORD = re.compile(r"^(?:statement|query)\b.*\n((?:(?!----$).+\n?)+)", re.MULTILINE)
# A changed path, address or process id could name something that is not the test's own.
REACHES_OUTSIDE = re.compile(
    r"__TEST_DIR__|://|\.(csv|parquet)|\b(copy|program|subscription|connection|server|wrapper|system|load|backup|restore|tablespace|model|store"
    r"|location|filename|language\s+'?(c|internal))\b|dblink|lo_(im|ex)port|\bread_|pg_read|pg_ls_|_backend|dbaspot\s*\.\s*\w+\s*\(",
    re.IGNORECASE)


def is_safe(text):
    return len(text) <= LENGTH_MAX and not REACHES_OUTSIDE.search(text)


def read():
    """The statements of each file, by its name. Those of all its connections are in one list."""
    files = {str(path.relative_to(FOLDER)): [text.strip() for text in RECORD.findall(path.read_text()) if is_safe(text)]
             for path in sorted(FOLDER.glob("*/*.slt"))}
    return {name: texts for name, texts in files.items() if texts}
