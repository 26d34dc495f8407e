// SPDX-License-Identifier: Apache-2.0
//
// The SQL console and its schema browser.
import { sql } from "dbaspot";
import { useState } from "preact/hooks";
import { Panel, Problem } from "../components/panel";
import { Workbench } from "../components/workbench";
import { useRows, useSession, useStored } from "../session";

interface Relation {
    path: string;
    /** As it is written in SQL. */
    name: string;
    columns: string[];
    types: string[];
}

const RELATIONS = sql`
  SELECT nspname || '.' || relname AS path, c.oid::regclass::text AS name,
    array_agg(attname::text ORDER BY attnum) AS columns,
    array_agg(format_type(atttypid, atttypmod) ORDER BY attnum) AS types
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND attnum > 0 AND NOT attisdropped
    AND nspname !~ '^(pg_|information_schema$)'
  GROUP BY 1, 2 ORDER BY 1`;

export function Console() {
    const { database, user } = useSession();
    const [script, setScript] = useStored(`script of ${user}`, "SELECT version();");
    const [filter, setFilter] = useState("");
    const [revision, setRevision] = useState(0);
    const { data, error } = useRows<Relation>(RELATIONS, { database, revision, everyMs: 30_000 });
    const shown = data?.filter(({ path }) => path.toLowerCase().includes(filter.toLowerCase()));

    return (
        <div class="split">
            <Panel title="Schema">
                <input
                    type="search"
                    placeholder="Filter"
                    aria-label="Filter"
                    onInput={(event) => setFilter(event.currentTarget.value)}
                />
                <Problem error={error} />
                {shown?.length === 0 && <p class="empty">No tables.</p>}
                <div class="scroll">
                    {shown?.map(({ name, columns, types }) => (
                        <details key={name}>
                            <summary>{name}</summary>
                            {columns.map((column, at) => (
                                <div class="column">
                                    {column} <small>{types[at]}</small>
                                </div>
                            ))}
                            <button onClick={() => setScript(`SELECT * FROM ${name} LIMIT 100;`)}>Select rows</button>
                        </details>
                    ))}
                </div>
            </Panel>
            <Workbench
                database={database}
                value={script}
                onChange={setScript}
                onResults={() => setRevision(revision + 1)}
                schema={Object.fromEntries((data ?? []).map(({ path, columns }) => [path, columns]))}
            />
        </div>
    );
}
