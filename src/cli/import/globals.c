// SPDX-License-Identifier: Apache-2.0
//
// What a dump of one database's schema lacks: roles, the database's own properties, and large
// objects. Each kind has one query, which runs on both sides and gives a Fact for each object.
// See import.h.
#include "cli/import/import.h"

#define LARGE_PREFIX "LARGE OBJECT "
#define CHUNK_BYTES  (1 << 20)

typedef struct Fact {
    const char *name;
    const char *state;     /* equal objects have equal ones */
    const char *statement; /* gives it to the target */
    const char *roles[2];  /* that the statement names, or empty */
} Fact;

typedef struct Facts {
    ARRAY(Fact) all;
    StrMap *by_name;
} Facts;

typedef struct Sides {
    Facts source, target;
} Sides;

/* What all queries are given. */
typedef struct Survey {
    Import *import;
    Ctx *ctx;
    Scope *scope;
    const char *database, *wanted_roles;
    Sides roles;
} Survey;

/* $1 is the target database, $2 the roles that matter (NULL: all), and $3 whether privileges do. */
static const char prefix[] =
    "WITH RECURSIVE given AS (SELECT $1::text AS target, $3::bool AS has_privileges), "
    "db AS (SELECT * FROM pg_database WHERE datname = current_database()), "
    "known AS (SELECT * FROM pg_roles WHERE $2::oid[] IS NULL OR oid = ANY ($2::oid[]))";

/* The roles that the database names or that own jobs ($1), their members, and the groups of both.
   The first superuser has no rows in pg_shdepend. */
static const char wanted_roles[] =
    "WITH RECURSIVE db AS (SELECT * FROM pg_database WHERE datname = current_database()), "
    "named(oid) AS (SELECT refobjid FROM pg_shdepend, db WHERE refclassid = 'pg_authid'::regclass "
    "AND (dbid = db.oid OR classid = 'pg_database'::regclass AND objid = db.oid) "
    "UNION SELECT datdba FROM db UNION SELECT lomowner FROM pg_largeobject_metadata "
    "UNION SELECT nspowner FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)' "
    "UNION SELECT relowner FROM pg_class WHERE oid >= 16384 "
    "UNION SELECT proowner FROM pg_proc WHERE oid >= 16384 "
    "UNION SELECT typowner FROM pg_type WHERE oid >= 16384 "
    "UNION SELECT oid FROM pg_roles WHERE rolname = ANY ($1::name[]) "
    "UNION SELECT setrole FROM pg_db_role_setting, db WHERE setdatabase = db.oid), "
    "members(oid) AS (TABLE named "
    "UNION SELECT member FROM pg_auth_members JOIN members ON roleid = members.oid), "
    "wanted(oid) AS (TABLE members "
    "UNION SELECT roleid FROM pg_auth_members JOIN wanted ON member = wanted.oid) "
    "SELECT array_agg(oid) FROM wanted";

/* The state has the attributes that decide what a role's objects and members can read. */
static const char list_roles[] =
    "SELECT 'ROLE ' || rolname, concat(rolsuper, rolinherit, rolbypassrls), "
    "format('CREATE ROLE %I', rolname) || concat( "
    "CASE WHEN rolsuper THEN ' SUPERUSER' END, CASE WHEN rolcanlogin THEN ' LOGIN' END, "
    "CASE WHEN NOT rolinherit THEN ' NOINHERIT' END, CASE WHEN rolcreatedb THEN ' CREATEDB' END, "
    "CASE WHEN rolcreaterole THEN ' CREATEROLE' END, "
    "CASE WHEN rolreplication THEN ' REPLICATION' END, "
    "CASE WHEN rolbypassrls THEN ' BYPASSRLS' END, ' CONNECTION LIMIT ' || nullif(rolconnlimit, "
    "-1), "
    "' VALID UNTIL ' || quote_literal(rolvaliduntil)), '', '' "
    "FROM known WHERE rolname !~ '^pg_' ORDER BY 1";

static const char list_passwords[] =
    "SELECT 'ROLE ' || rolname, rolsuper, "
    "format('ALTER ROLE %I PASSWORD %L', rolname, rolpassword), rolname, '' "
    "FROM pg_authid WHERE oid IN (SELECT oid FROM known) AND rolpassword IS NOT NULL ORDER BY 1";

/* From PostgreSQL 16 on, a membership has options, and a row for each grantor. */
static const char list_memberships[] =
    "SELECT format('MEMBERSHIP of %s in %s', m.rolname, g.rolname), bool_or(admin_option), "
    "format('GRANT %I TO %I WITH ADMIN %s', g.rolname, m.rolname, bool_or(admin_option)::text) "
    "|| concat(', INHERIT ' || nullif(bool_or((to_jsonb(a) ->> 'inherit_option')::bool), "
    "m.rolinherit), "
    "', SET ' || nullif(bool_or((to_jsonb(a) ->> 'set_option')::bool), true)), "
    "m.rolname, g.rolname FROM pg_auth_members a JOIN known m ON m.oid = member "
    "JOIN known g ON g.oid = roleid WHERE m.rolname !~ '^pg_' "
    "GROUP BY m.rolname, m.rolinherit, g.rolname ORDER BY 1";

static const char list_database[] =
    "SELECT 'OWNER of the database', pg_get_userbyid(datdba)::text, "
    "format('ALTER DATABASE %I OWNER TO %I', target, pg_get_userbyid(datdba)), '', '' FROM db, "
    "given "
    "UNION ALL SELECT 'CONNECTION LIMIT of the database', datconnlimit::text, "
    "format('ALTER DATABASE %I CONNECTION LIMIT %s', target, datconnlimit), '', '' "
    "FROM db, given WHERE datconnlimit >= 0 "
    "UNION ALL SELECT 'COMMENT on the database', note, "
    "format('COMMENT ON DATABASE %I IS %L', target, note), '', '' "
    "FROM db, given, shobj_description(db.oid, 'pg_database') AS note "
    "WHERE note <> 'default administrative connection database' "
    "UNION ALL SELECT 'PRIVILEGES on the database', grants, "
    "format('REVOKE ALL ON DATABASE %I FROM PUBLIC', target) || grants, '', '' "
    "FROM (SELECT target, (SELECT coalesce(string_agg(DISTINCT one, '' ORDER BY one), '') "
    "FROM (SELECT format('; GRANT %s ON DATABASE %I TO %s%s', privilege_type, target, "
    "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(grantee)) END, "
    "CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) COLLATE \"C\" AS one "
    "FROM aclexplode(datacl) WHERE grantee <> datdba) AS g) AS grants "
    "FROM db, given WHERE datacl IS NOT NULL) AS d";

/* A setting for all databases becomes one for the target database, so that it changes no other.
   The value of a list of names is stored with quotes, and must be given as separate strings. */
static const char list_settings[] =
    ", setting AS (SELECT DISTINCT ON (setrole, name) setrole, name, value "
    "FROM (SELECT setrole, setdatabase, lower(split_part(item, '=', 1)) AS name, "
    "substr(item, strpos(item, '=') + 1) AS value FROM pg_db_role_setting, unnest(setconfig) AS "
    "item "
    "WHERE setdatabase IN (0, (SELECT oid FROM db))) AS s ORDER BY setrole, name, setdatabase "
    "DESC), "
    "quoted AS (SELECT setrole, name, CASE WHEN name ~ "
    "'^(search_path|temp_tablespaces)$|_libraries$' "
    "THEN (SELECT coalesce(string_agg(quote_literal(coalesce(replace(m[1], '\"\"', '\"'), "
    "lower(m[2]))), "
    "', ' ORDER BY n), quote_literal('')) FROM regexp_matches(value, "
    "'\"((?:[^\"]|\"\")*)\"|([^\\s,\"][^\\s,]*)', 'g') "
    "WITH ORDINALITY AS r (m, n)) ELSE quote_literal(value) END AS value FROM setting) "
    "SELECT 'SETTING ' || name || coalesce(' of role ' || rolname, ''), value, "
    "format('ALTER %sDATABASE %I SET %I TO %s', 'ROLE ' || quote_ident(rolname) || ' IN ', target, "
    "name, value), coalesce(rolname, ''), '' "
    "FROM given, quoted LEFT JOIN known ON known.oid = setrole "
    "WHERE setrole = 0 OR rolname IS NOT NULL ORDER BY 1";

/* The content is hashed a megabyte at a time. The statement restores all but the content. */
static const char list_large_objects[] =
    ", part(oid, n, digest, has_more) AS (SELECT oid, 0::int8, ''::bytea, true "
    "FROM pg_largeobject_metadata UNION ALL SELECT oid, n + 1, sha256(digest || bytes), "
    "length(bytes) = 1048576 FROM (SELECT * FROM part WHERE has_more) AS p, "
    "lo_get(oid, n * 1048576, 1048576) AS bytes), "
    "large AS (SELECT m.oid, digest, format('COMMENT ON LARGE OBJECT %s IS %L', m.oid, "
    "obj_description(m.oid, 'pg_largeobject')) || CASE WHEN has_privileges "
    "THEN format('; ALTER LARGE OBJECT %s OWNER TO %I', m.oid, pg_get_userbyid(lomowner)) "
    "|| (SELECT coalesce(string_agg(DISTINCT one, '' ORDER BY one), '') "
    "FROM (SELECT format('; GRANT %s ON LARGE OBJECT %s TO %s%s', privilege_type, m.oid, "
    "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(grantee)) END, "
    "CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) COLLATE \"C\" AS one "
    "FROM aclexplode(lomacl) WHERE grantee <> lomowner) AS g) ELSE '' END AS statement "
    "FROM given, pg_largeobject_metadata m JOIN part ON part.oid = m.oid WHERE NOT has_more) "
    "SELECT 'LARGE OBJECT ' || oid, encode(digest, 'hex') || statement, statement, '', '' "
    "FROM large ORDER BY oid";

// --- reading ------------------------------------------------------------------------------------

static Status read_facts(const Survey *self, PgClient *client, const char *query, Facts *out)
{
    Status st = OK;
    const char *values[] = {self->database,
                            client == self->import->source.client ? self->wanted_roles : NULL,
                            self->import->drops_privileges ? "false" : "true"};

    *out = (Facts){.by_name = strmap_new(self->scope)};
    TRY(pg_client_prepare(self->ctx, client, "",
                          scope_printf(self->scope, "%s %s", prefix, query)));
    TRY(pg_client_run(self->ctx, client, "", values, ARRAY_COUNT(values)));
    for (int row = 0; row < pg_client_rows_count(client); row++) {
        Fact fact = {.name = import_value(self->import, client, row, 0),
                     .state = import_value(self->import, client, row, 1),
                     .statement = import_value(self->import, client, row, 2),
                     .roles = {import_value(self->import, client, row, 3),
                               import_value(self->import, client, row, 4)}};
        array_push(self->scope, &out->all, fact);
    }
    for (uint32_t i = 0; i < out->all.count; i++)
        strmap_put(out->by_name, str_from(out->all.data[i].name), &out->all.data[i]);
done:
    return st;
}

static Status read_sides(const Survey *self, const char *query, Sides *out)
{
    Status st = read_facts(self, self->import->source.client, query, &out->source);

    return st == OK ? read_facts(self, self->import->target.client, query, &out->target) : st;
}

static Status begin_survey(Import *import, Survey *self)
{
    Status st = OK;

    *self = (Survey){.import = import, .ctx = import->admin->ctx, .scope = import->admin->scope};
    TRY(pg_client_execute(self->ctx, import->target.client, "SELECT current_database()"));
    self->database = import_value(self->import, import->target.client, 0, 0);
    if (!import->copies_all_roles) {
        TRY(pg_client_prepare(self->ctx, import->source.client, "", wanted_roles));
        TRY(pg_client_run(self->ctx, import->source.client, "", &import->job_owners, 1));
        self->wanted_roles = import_value(self->import, import->source.client, 0, 0);
    }
    TRY(read_sides(self, list_roles, &self->roles));
done:
    return st;
}

static const Fact *find(const Facts *facts, const char *name)
{
    return strmap_get(facts->by_name, str_from(name));
}

/* NULL if the target has the same. */
static const char *difference(const Sides *sides, const Fact *original)
{
    const Fact *copied = find(&sides->target, original->name);

    if (copied == NULL)
        return IMPORT_MISSING;
    return strcmp(copied->state, original->state) == 0 ? NULL : IMPORT_DIFFERS;
}

static bool is_new_role(const Survey *self, const char *role)
{
    const char *name = scope_printf(self->scope, "ROLE %s", role);

    return find(&self->roles.source, name) && !find(&self->roles.target, name);
}

/* Without privileges no role is created, so the settings of missing roles are left out. */
static bool applies(const Survey *self, const Fact *fact)
{
    if (import_matches(&self->import->filters.excluded_objects, fact->name))
        return false;
    return !self->import->drops_privileges || !is_new_role(self, fact->roles[0]);
}

// --- copying ------------------------------------------------------------------------------------

static void add_step(const Survey *self, Steps *steps, const Fact *fact)
{
    array_push(self->scope, steps, ((ImportStep){fact->name, fact->statement, STEP_DEFINITION}));
}

/* Roles that the target has already may serve other databases, and stay as they are. */
static Status plan_roles(const Survey *self, Steps *steps, StrBuf *report)
{
    Status st = OK;
    Sides memberships;

    TRY(read_sides(self, list_memberships, &memberships));
    for (uint32_t i = 0; i < self->roles.source.all.count; i++) {
        const Fact *role = &self->roles.source.all.data[i];

        if (applies(self, role) && !find(&self->roles.target, role->name))
            add_step(self, steps, role);
    }
    for (uint32_t i = 0; i < memberships.source.all.count; i++) {
        const Fact *grant = &memberships.source.all.data[i];

        if (applies(self, grant) &&
            (is_new_role(self, grant->roles[0]) || is_new_role(self, grant->roles[1])))
            add_step(self, steps, grant);
    }
    for (uint32_t i = 0; i < steps->count; i++)
        strbuf_printf(report, "%s\n", admin_printable(self->scope, steps->data[i].sql));
done:
    return st;
}

/* A superuser's password would end the target's logins without one, the import's own among them. */
static Status plan_passwords(const Survey *self, Steps *steps, StrBuf *report)
{
    Status st = OK;
    PgClient *source = self->import->source.client;
    Facts passwords = {0};

    TRY(pg_client_execute(self->ctx, source, "SELECT has_table_privilege('pg_authid', 'SELECT')"));
    if (import_is_true(source, 0, 0))
        TRY(read_facts(self, source, list_passwords, &passwords));
    else if (steps->count)
        strbuf_append_c(report, "No password is copied, since pg_authid cannot be read.\n");
    for (uint32_t i = 0; i < passwords.all.count; i++) {
        const Fact *password = &passwords.all.data[i];
        const char *name = scope_printf(self->scope, "PASSWORD of role %s", password->roles[0]);

        if (!applies(self, password) || find(&self->roles.target, password->name))
            continue;
        if (*password->state == 't')
            strbuf_printf(report, "%s is not copied, since that is a superuser\n",
                          admin_printable(self->scope, name));
        else
            array_push(self->scope, steps,
                       ((ImportStep){name, password->statement, STEP_PASSWORD}));
    }
done:
    return st;
}

static Status plan_differences(const Survey *self, const char *query, Steps *steps)
{
    Sides sides;
    Status st = read_sides(self, query, &sides);

    for (uint32_t i = 0; st == OK && i < sides.source.all.count; i++) {
        const Fact *fact = &sides.source.all.data[i];

        if (applies(self, fact) && difference(&sides, fact))
            add_step(self, steps, fact);
    }
    return st;
}

Status import_plan_globals(Import *self, GlobalSteps *out)
{
    Status st = OK;
    StrBuf *report = import_new_text(self);
    Survey survey;

    *out = (GlobalSteps){0};
    TRY(begin_survey(self, &survey));
    if (!self->drops_privileges) {
        TRY(plan_roles(&survey, &out->roles, report));
        TRY(plan_passwords(&survey, &out->roles, report));
        TRY(plan_differences(&survey, list_database, &out->database));
    }
    if (!self->drops_settings)
        TRY(plan_differences(&survey, list_settings, &out->database));
    out->report = strbuf_c(report);
done:
    return st;
}

static Status run_on_large_object(const Survey *self, const char *function, const Fact *large)
{
    return pg_client_execute(
        self->ctx, self->import->target.client,
        scope_printf(self->scope, "SELECT %s('%s')", function, large->name + strlen(LARGE_PREFIX)));
}

static Status copy_large_object(const Survey *self, const Fact *large)
{
    Status st = OK;
    PgClient *source = self->import->source.client, *target = self->import->target.client;
    const char *oid = large->name + strlen(LARGE_PREFIX);

    TRY(run_on_large_object(self, "lo_create", large));
    for (int64_t offset = 0;; offset += CHUNK_BYTES) {
        const char *values[] = {oid, scope_printf(self->scope, "%lld", (long long)offset), NULL};

        TRY(pg_client_run(self->ctx, source, "read", values, 2));
        values[2] = pg_client_value(source, 0, 0);
        if (strcmp(values[2], "\\x") == 0)
            break;
        TRY(pg_client_run(self->ctx, target, "write", values, 3));
    }
    TRY(pg_client_execute(self->ctx, target, large->statement));
done:
    return st;
}

Status import_copy_large_objects(Import *self)
{
    Status st = OK;
    Ctx *ctx = self->admin->ctx;
    Survey survey;
    Sides sides;

    TRY(begin_survey(self, &survey));
    TRY(read_sides(&survey, list_large_objects, &sides));
    TRY(pg_client_prepare(ctx, self->source.client, "read",
                          scope_printf(survey.scope, "SELECT lo_get($1, $2, %d)", CHUNK_BYTES)));
    TRY(pg_client_prepare(ctx, self->target.client, "write", "SELECT lo_put($1, $2, $3)"));
    TRY(pg_client_execute(ctx, self->target.client, "BEGIN"));
    for (uint32_t i = 0; i < sides.target.all.count; i++) {
        const Fact *copied = &sides.target.all.data[i],
                   *original = find(&sides.source, copied->name);

        if (original == NULL || difference(&sides, original))
            TRY(run_on_large_object(&survey, "lo_unlink", copied));
    }
    for (uint32_t i = 0; i < sides.source.all.count; i++) {
        if (difference(&sides, &sides.source.all.data[i]))
            TRY(copy_large_object(&survey, &sides.source.all.data[i]));
    }
    TRY(pg_client_execute(ctx, self->target.client, "COMMIT"));
done:
    return st;
}

// --- comparing ----------------------------------------------------------------------------------

/* Whether something that only the target has is a difference. Its further roles and settings belong
   to its server, and are none. */
typedef bool (*CountsExtra)(const Survey *self, const Fact *fact);

static bool counts_always(const Survey *self UNUSED, const Fact *fact UNUSED)
{
    return true;
}

/* It gives a role of the source more rights in this database than it had there. */
static bool widens_access(const Survey *self, const Fact *membership)
{
    const char *member = scope_printf(self->scope, "ROLE %s", membership->roles[0]);
    const char *group = scope_printf(self->scope, "ROLE %s", membership->roles[1]);
    const Fact *original = find(&self->roles.source, member);
    const Fact *granted = find(&self->roles.target, group);
    bool is_predefined = !granted, is_superuser = granted && *granted->state == 't';

    return original && *original->state != 't' &&
           (is_predefined || is_superuser || find(&self->roles.source, group));
}

static Status compare(const Survey *self, const char *query, CountsExtra counts_extra)
{
    Status st = OK;
    Sides sides;

    TRY(read_sides(self, query, &sides));
    for (uint32_t i = 0; i < sides.source.all.count; i++) {
        const Fact *fact = &sides.source.all.data[i];

        if (applies(self, fact))
            import_note(self->import, fact->name, difference(&sides, fact));
    }
    for (uint32_t i = 0; counts_extra && i < sides.target.all.count; i++) {
        const Fact *fact = &sides.target.all.data[i];

        if (!find(&sides.source, fact->name) && applies(self, fact) && counts_extra(self, fact))
            import_note(self->import, fact->name, IMPORT_EXTRA);
    }
done:
    return st;
}

Status import_compare_globals(Import *self)
{
    Status st = OK;
    Survey survey;

    TRY(begin_survey(self, &survey));
    if (!self->drops_privileges) {
        TRY(compare(&survey, list_roles, NULL));
        TRY(compare(&survey, list_memberships, widens_access));
        TRY(compare(&survey, list_database, NULL));
    }
    if (!self->drops_settings)
        TRY(compare(&survey, list_settings, NULL));
    TRY(compare(&survey, list_large_objects, counts_always));
done:
    return st;
}
