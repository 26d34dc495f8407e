// SPDX-License-Identifier: Apache-2.0
//
// The chosen database's tables and views, for the console and the row editor.
import { sql } from "dbaspot";
import { useRows } from "./session";

export interface Relation {
    path: string;
    schema: string;
    table: string;
    /** As it is written in SQL. */
    name: string;
    columns: string[];
    types: string[];
    /** The columns of the primary key, and those that only the server may set. */
    keys: string[] | null;
    generated: string[] | null;
    /** Other tables inherit from it. */
    hasChildren: boolean;
}

const RELATIONS = sql`
  SELECT nspname || '.' || relname AS path, nspname AS schema, relname AS "table", c.oid::regclass::text AS name,
    array_agg(attname::text ORDER BY attnum) AS columns,
    array_agg(format_type(atttypid, atttypmod) ORDER BY attnum) AS types,
    array_agg(attname::text ORDER BY array_position(conkey, attnum)) FILTER (WHERE attnum = ANY (conkey)) AS keys,
    array_agg(attname::text) FILTER (WHERE attgenerated <> '' OR attidentity = 'a') AS generated,
    bool_or(relhassubclass AND relkind = 'r') AS "hasChildren"
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
    LEFT JOIN pg_constraint ON conrelid = c.oid AND contype = 'p'
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND attnum > 0 AND NOT attisdropped
    AND nspname !~ '^(pg_|information_schema$)'
  GROUP BY 1, 2, 3, 4 ORDER BY 1`;

export const useRelations = (revision = 0) => useRows<Relation>(RELATIONS, { revision, everyMs: 30_000 });
