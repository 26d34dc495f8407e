// SPDX-License-Identifier: Apache-2.0
//
// The SQL console with its schema browser and saved queries.
import { useEffect, useState } from "preact/hooks";
import { Panel, Problem } from "../components/panel";
import { SavedQueries } from "../components/saved";
import { Workbench } from "../components/workbench";
import { useRelations } from "../relations";
import { useRuns } from "../runs";
import { linkTo, useScript, useSession } from "../session";

export function Console() {
    const { database } = useSession();
    const [script, setScript] = useScript();
    const [filter, setFilter] = useState("");
    const [revision, setRevision] = useState(0);
    const { data, error } = useRelations(revision);
    const outcome = useRuns().latest.Console?.outcome;
    useEffect(() => outcome && setRevision(revision + 1), [outcome]);
    const shown = data?.filter(({ path }) => path.toLowerCase().includes(filter.toLowerCase()));

    return (
        <div class="split">
            <div class="stack">
                <SavedQueries script={script} onOpen={setScript} />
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
                                <button onClick={() => setScript(`SELECT * FROM ${name} LIMIT 100;`)}>
                                    Select rows
                                </button>
                                <a href={linkTo("tables", name)}>Edit</a>
                            </details>
                        ))}
                    </div>
                </Panel>
            </div>
            <Workbench
                name="Console"
                database={database}
                value={script}
                onChange={setScript}
                schema={Object.fromEntries((data ?? []).map(({ path, columns }) => [path, columns]))}
            />
        </div>
    );
}
