// SPDX-License-Identifier: Apache-2.0
//
// The indexes that dbaspot_suggest_indexes proposes for a statement. They are built in the console.
import { type Row, sql } from "dbaspot";
import { count, percent } from "../format";
import { useOpenInConsole, useRows } from "../session";
import { code } from "./panel";
import { Table } from "./table";

/** Each poll plans the statement many times. */
const EVERY_MS = 60_000;

export function SuggestedIndexes({ query, database }: { query: string; database: string }) {
    const openInConsole = useOpenInConsole();
    const suggestions = useRows<Row & { definition: string }>(sql`SELECT * FROM dbaspot_suggest_indexes(${query})`, {
        database,
        everyMs: EVERY_MS,
    });

    const open = (definition: string) =>
        openInConsole(`${definition.replace("CREATE INDEX", "$& CONCURRENTLY")};`, database);
    return (
        <Table
            title={`Suggested indexes in ${database}`}
            rows={suggestions}
            empty="No index was found that lowers the estimated cost by a tenth."
            columns={[
                { key: "definition", title: "Index", render: ({ definition }) => code(definition) },
                { key: "gain", title: "Estimated gain", format: percent },
                { key: "cost_before", title: "Cost before", format: count },
                { key: "cost_after", title: "Cost after", format: count },
                {
                    key: "action",
                    title: "Action",
                    render: ({ definition }) => <button onClick={() => open(definition)}>Prepare in console</button>,
                },
            ]}
        >
            <small>
                The planner's estimates for average values. Each row assumes the indexes above it. Indexes slow down
                writes. Names are looked up in your search_path, so check that the statement means the same tables.
            </small>
        </Table>
    );
}
