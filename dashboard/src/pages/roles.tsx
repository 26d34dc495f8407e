// SPDX-License-Identifier: Apache-2.0
//
// Roles, and what applies to one in the chosen database: row policies, privileges and attributes.
import { type Row, sql } from "dbaspot";
import { Badge, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { linkTo, useRows } from "../session";

interface Role extends Row {
    name: string;
    powers: string[];
}

const EVERY_MS = 10_000;
const code = (value: unknown) => <code>{wrapped(value)}</code>;

function Policies({ role }: { role: string }) {
    const applies = sql`'public' = ANY (roles) OR EXISTS (SELECT FROM pg_roles r
        WHERE r.rolname = ANY (roles) AND pg_has_role(${role}::name, r.oid, 'USAGE'))`;
    const policies = useRows<Row>(
        sql`SELECT c.oid::regclass::text AS name, policyname, cmd, permissive, qual, with_check, relrowsecurity,
              array_to_string(roles, ', ') AS targets
            FROM pg_policies JOIN pg_namespace n ON nspname = schemaname
              JOIN pg_class c ON relnamespace = n.oid AND relname = tablename
            WHERE ${role ? applies : sql`true`} ORDER BY 1, 2`,
        { everyMs: EVERY_MS },
    );
    return (
        <Table
            title="Row policies"
            rows={policies}
            empty="No row policy applies in this database."
            columns={[
                { key: "name", title: "Table" },
                {
                    key: "policyname",
                    title: "Policy",
                    render: ({ policyname, permissive, relrowsecurity }) => (
                        <>
                            {policyname} {permissive === "RESTRICTIVE" && <Badge tone="accent">restrictive</Badge>}
                            {!relrowsecurity && <Badge tone="warning">not enabled</Badge>}
                        </>
                    ),
                },
                { key: "cmd", title: "For" },
                { key: "targets", title: "To" },
                { key: "qual", title: "Using", render: ({ qual }) => code(qual) },
                { key: "with_check", title: "With check", render: ({ with_check }) => code(with_check) },
            ]}
        />
    );
}

function Access({ role }: { role: string }) {
    const options = { everyMs: EVERY_MS };
    // A privilege on the table, or else on some of its columns, as GRANT writes it.
    const held = sql`CASE WHEN has_table_privilege(r.oid, c.oid, privilege) THEN privilege
        ELSE privilege || ' (' ||
          (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
           WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
             AND has_column_privilege(r.oid, c.oid, attnum, for_columns)) || ')' END`;
    const privileges = useRows<Row>(
        sql`SELECT name, string_agg(held, ', ' ORDER BY place) AS privileges, nspname, usable, policies
            FROM (SELECT c.oid::regclass::text AS name, ${held} AS held, place, nspname,
                    has_schema_privilege(r.oid, n.oid, 'USAGE') AS usable,
                    CASE WHEN NOT relrowsecurity THEN 'off' WHEN rolsuper OR rolbypassrls
                      OR (pg_has_role(r.oid, relowner, 'USAGE') AND NOT relforcerowsecurity) THEN 'bypassed'
                      ELSE 'applied' END AS policies
                  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, pg_roles r,
                    unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'REFERENCES', 'DELETE', 'TRUNCATE', 'TRIGGER'],
                      ARRAY['SELECT', 'INSERT', 'UPDATE', 'REFERENCES']) WITH ORDINALITY p (privilege, for_columns, place)
                  WHERE rolname = ${role} AND relkind IN ('r', 'p', 'v', 'm', 'f') AND c.oid >= 16384
                    AND nspname !~ '^pg_') each
            WHERE held IS NOT NULL GROUP BY name, nspname, usable, policies ORDER BY name LIMIT 1000`,
        options,
    );
    const attributes = useRows<Row>(
        sql`SELECT name, value FROM dbaspot.user_attributes WHERE role_name = ${role} ORDER BY 1`,
        options,
    );
    return (
        <>
            <Table
                title="Privileges on tables"
                rows={privileges}
                empty="None in this database."
                columns={[
                    { key: "name", title: "Table" },
                    { key: "privileges", title: "Privileges", render: (row) => wrapped(row.privileges) },
                    {
                        key: "usable",
                        title: "Schema",
                        render: ({ usable, nspname }) =>
                            usable ? "USAGE" : <Badge tone="bad">no USAGE on {nspname}, so no access</Badge>,
                    },
                    { key: "policies", title: "Row policies" },
                ]}
            />
            <Table
                title="Attributes"
                rows={attributes}
                empty="None that you may see."
                columns={[
                    { key: "name", title: "Name" },
                    { key: "value", title: "Value", render: ({ value }) => wrapped(value) },
                ]}
            />
        </>
    );
}

export function Roles({ id }: { id: string }) {
    const roles = useRows<Role>(
        sql`SELECT rolname AS name, rolvaliduntil,
              array_remove(ARRAY[CASE WHEN rolcanlogin THEN 'login' END, CASE WHEN rolsuper THEN 'superuser' END,
                CASE WHEN rolcreatedb THEN 'creates databases' END, CASE WHEN rolcreaterole THEN 'creates roles' END,
                CASE WHEN rolreplication THEN 'replication' END, CASE WHEN rolbypassrls THEN 'bypasses policies' END], NULL) AS powers,
              (SELECT string_agg(pg_get_userbyid(roleid), ', ') FROM pg_auth_members WHERE member = r.oid) AS groups
            FROM pg_roles r WHERE ${id ? sql`rolname = ${id}` : sql`rolname !~ '^pg_'`} ORDER BY 1`,
        { everyMs: EVERY_MS },
    );
    return (
        <>
            <Table
                title={id ? `Role ${id}` : "Roles"}
                rows={roles}
                empty="There is no such role."
                columns={[
                    { key: "name", title: "Role", render: ({ name }) => <a href={linkTo("roles", name)}>{name}</a> },
                    {
                        key: "powers",
                        title: "Options",
                        render: ({ powers }) =>
                            powers.map((power) => <Badge tone={power === "login" ? "good" : "warning"}>{power}</Badge>),
                    },
                    { key: "groups", title: "Member of", render: ({ groups }) => wrapped(groups) },
                    { key: "rolvaliduntil", title: "Valid until" },
                ]}
            />
            {!!roles.data?.length && <Policies role={id} />}
            {id && !!roles.data?.length && <Access role={id} />}
        </>
    );
}
