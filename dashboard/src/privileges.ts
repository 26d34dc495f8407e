// SPDX-License-Identifier: Apache-2.0
//
// What the signed-in role may see, so that a page can name what is missing. The server decides it.
import { sql } from "dbaspot";
import { createContext } from "preact";
import { useContext } from "preact/hooks";

const NAMES = {
    pg_monitor: "the role pg_monitor",
    pg_read_all_stats: "the role pg_monitor or pg_read_all_stats",
    superuser: "a superuser",
    no_tenant: "a role that belongs to no tenant",
};

export type Privilege = keyof typeof NAMES;
export type Privileges = Record<Privilege, boolean>;

/** The columns of `Privileges`. */
export const PRIVILEGE_COLUMNS = sql`
    pg_has_role('pg_monitor', 'USAGE') AS pg_monitor, pg_has_role('pg_read_all_stats', 'USAGE') AS pg_read_all_stats,
    current_setting('is_superuser')::bool AS superuser,
    NOT EXISTS (SELECT FROM dbaspot.tenant_objects WHERE kind = 'role' AND name = current_user) AS no_tenant`;

export const PrivilegesContext = createContext<Privileges | undefined>(undefined);

/** The privilege in words, if the role is known to lack it. */
export function useLacking(privilege?: Privilege): string | undefined {
    const held = useContext(PrivilegesContext);
    return privilege && held && !held[privilege] ? NAMES[privilege] : undefined;
}
