// SPDX-License-Identifier: Apache-2.0
//
// The objects of the extension that are written in SQL. Describing all of PROJ's systems takes
// seconds, so spatial_ref_sys is a view that describes only those asked for. A trigger sends
// changes to the table of the users' own systems, which dumps include. That table is in the schema
// pg_postgis, because schema tools drop any relation beside the application's tables that PostGIS
// does not have.
#include "func/spatial/spatial.h"

#define CUSTOM_SYSTEMS "pg_postgis.spatial_ref_sys"
#define SYSTEM_COLUMNS "srid, auth_name, auth_srid, srtext, proj4text"

/* geometry_columns or geography_columns. */
#define COLUMNS_VIEW(type, catalog_type, dimensions, kind)                                    \
    "CREATE VIEW " type "_columns AS\n"                                                       \
    "SELECT current_database()::" catalog_type " AS f_table_catalog,\n"                       \
    "    s.nspname AS f_table_schema, r.relname AS f_table_name,\n"                           \
    "    a.attname AS f_" type "_column,\n"                                                   \
    "    " dimensions " AS coord_dimension,\n"                                                \
    "    postgis_typmod_srid(a.atttypmod) AS srid, " kind " AS type\n"                        \
    "FROM pg_attribute a JOIN pg_class r ON r.oid = a.attrelid\n"                             \
    "    JOIN pg_namespace s ON s.oid = r.relnamespace\n"                                     \
    "WHERE a.atttypid = '" type "'::regtype AND NOT a.attisdropped\n"                         \
    "    AND r.relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT pg_is_other_temp_schema(s.oid)\n" \
    "    AND has_table_privilege(r.oid, 'SELECT');\n"

#define TABLE_NAME \
    "concat(quote_ident(nullif(schema_name, '')) || '.', quote_ident(table_name))::regclass"

// clang-format off
const char spatial_script[] =
    "SET LOCAL dbaspot.shard_new_tables = off;\n"
    "CREATE SCHEMA pg_postgis;\n"
    "GRANT USAGE ON SCHEMA pg_postgis TO PUBLIC;\n"
    "CREATE TABLE " CUSTOM_SYSTEMS " (\n"
    "    srid integer PRIMARY KEY CHECK (srid BETWEEN 1 AND 998999),\n"
    "    auth_name varchar(256), auth_srid integer, srtext varchar(2048),\n"
    "    proj4text varchar(2048));\n"
    "SELECT pg_catalog.pg_extension_config_dump('" CUSTOM_SYSTEMS "', '');\n"

    "CREATE VIEW spatial_ref_sys (" SYSTEM_COLUMNS ") AS\n"
    "SELECT srid, auth_name::varchar(256), srid, _postgis_srtext(srid)::varchar,\n"
    "    _postgis_proj4text(srid)::varchar\n"
    "FROM _postgis_systems() WHERE srid NOT IN (SELECT srid FROM " CUSTOM_SYSTEMS ")\n"
    "UNION ALL SELECT " SYSTEM_COLUMNS " FROM " CUSTOM_SYSTEMS ";\n"

    /* It runs as the caller, who therefore needs the privileges on both relations. */
    "CREATE FUNCTION _postgis_change_system() RETURNS trigger LANGUAGE plpgsql\n"
    "SET search_path = pg_catalog, pg_temp AS $$ BEGIN\n"
    "    IF TG_OP <> 'INSERT' THEN\n"
    "        DELETE FROM " CUSTOM_SYSTEMS " WHERE srid = OLD.srid;\n"
    "    END IF;\n"
    "    IF TG_OP = 'DELETE' THEN\n"
    "        RETURN CASE WHEN FOUND THEN OLD END;\n"
    "    END IF;\n"
    "    INSERT INTO " CUSTOM_SYSTEMS " SELECT NEW.*;\n"
    "    RETURN NEW;\n"
    "END $$;\n"
    "CREATE TRIGGER change INSTEAD OF INSERT OR UPDATE OR DELETE ON spatial_ref_sys\n"
    "    FOR EACH ROW EXECUTE FUNCTION _postgis_change_system();\n"

    COLUMNS_VIEW("geometry", "varchar(256)", "coalesce(postgis_typmod_dims(a.atttypmod), 2)",
        "regexp_replace(upper(postgis_typmod_type(a.atttypmod)), 'ZM?$', '')::varchar(30)")
    COLUMNS_VIEW("geography", "name", "postgis_typmod_dims(a.atttypmod)",
        "postgis_typmod_type(a.atttypmod)")

    "GRANT SELECT ON spatial_ref_sys, " CUSTOM_SYSTEMS ", geometry_columns, geography_columns\n"
    "    TO PUBLIC;\n"

    "CREATE FUNCTION find_srid(varchar, varchar, varchar) RETURNS integer\n"
    "LANGUAGE plpgsql STABLE STRICT AS $$ DECLARE result integer; BEGIN\n"
    "    SELECT srid INTO result FROM @extschema@.geometry_columns\n"
    "    WHERE $1 IN ('', f_table_schema) AND f_table_name = $2 AND f_geometry_column = $3;\n"
    "    IF NOT FOUND THEN\n"
    "        RAISE undefined_column\n"
    "            USING MESSAGE = format('%s has no geometry column %s', $2, $3);\n"
    "    END IF;\n"
    "    RETURN result;\n"
    "END $$;\n"

    "CREATE FUNCTION addgeometrycolumn(schema_name varchar, table_name varchar,\n"
    "    column_name varchar, new_srid integer, new_type varchar, new_dim integer,\n"
    "    use_typmod boolean DEFAULT true) RETURNS text LANGUAGE plpgsql STRICT AS $$\n"
    "DECLARE target regclass := " TABLE_NAME ";\n"
    "    suffix text := CASE WHEN new_dim = 4 THEN 'ZM'\n"
    "        WHEN new_dim = 3 AND new_type NOT ILIKE '%M' THEN 'Z' ELSE '' END;\n"
    "BEGIN\n"
    "    IF new_dim NOT BETWEEN 2 AND 4 THEN\n"
    "        RAISE invalid_parameter_value USING MESSAGE = 'a geometry has 2, 3 or 4 dimensions';\n"
    "    END IF;\n"
    "    EXECUTE format('ALTER TABLE %s ADD %I %s(%L, %s)', target, column_name,\n"
    "        '@extschema@.geometry', new_type || suffix, greatest(new_srid, 0));\n"
    "    RETURN format('%s.%s SRID:%s TYPE:%s DIMS:%s ', target, column_name, new_srid, new_type,\n"
    "        new_dim);\n"
    "END $$;\n"
    "CREATE FUNCTION addgeometrycolumn(table_name varchar, column_name varchar, new_srid integer,\n"
    "    new_type varchar, new_dim integer, use_typmod boolean DEFAULT true) RETURNS text\n"
    "LANGUAGE sql STRICT\n"
    "AS $$ SELECT @extschema@.addgeometrycolumn('', $1, $2, $3, $4, $5, $6) $$;\n"

    "CREATE FUNCTION dropgeometrycolumn(schema_name varchar, table_name varchar,\n"
    "    column_name varchar) RETURNS text LANGUAGE plpgsql STRICT AS $$\n"
    "DECLARE target regclass := " TABLE_NAME "; BEGIN\n"
    "    PERFORM @extschema@.find_srid(schema_name, table_name, column_name);\n"
    "    EXECUTE format('ALTER TABLE %s DROP %I', target, column_name);\n"
    "    RETURN format('%s.%s effectively removed.', target, column_name);\n"
    "END $$;\n"
    "CREATE FUNCTION dropgeometrycolumn(table_name varchar, column_name varchar) RETURNS text\n"
    "LANGUAGE sql STRICT AS $$ SELECT @extschema@.dropgeometrycolumn('', $1, $2) $$;\n";
// clang-format on
