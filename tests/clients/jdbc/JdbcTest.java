// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's JDBC driver: DatabaseMetaData, prepared statements in text and binary, batches, cursors, COPY,
// savepoints, cancelling. Run from its source by the JDK: java -cp postgresql.jar JdbcTest.java.

import java.io.StringReader;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.sql.*;
import java.time.*;
import java.util.*;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyManager;

public class JdbcTest {
    interface Case {
        void run(Connection db) throws Exception;
    }

    static final Map<String, Case> CASES = new LinkedHashMap<>();

    static Connection connect(String options) throws SQLException {
        Map<String, String> env = System.getenv();
        String url = "jdbc:postgresql://" + env.get("PGHOST") + ":" + env.get("PGPORT") + "/" + env.get("PGDATABASE");
        Properties properties = new Properties();
        properties.setProperty("user", env.get("PGUSER"));
        if (env.get("PGPASSWORD") != null)
            properties.setProperty("password", env.get("PGPASSWORD"));
        if (env.get("PGSSLMODE") != null)
            properties.setProperty("sslmode", env.get("PGSSLMODE"));
        if (env.get("PGSSLROOTCERT") != null)
            properties.setProperty("sslrootcert", env.get("PGSSLROOTCERT"));
        return DriverManager.getConnection(url + "?" + options, properties);
    }

    static void expect(Object found, Object wanted, String what) {
        if (!Objects.deepEquals(found, wanted))
            throw new AssertionError(what + ": found " + found + ", wanted " + wanted);
    }

    static void run(Connection db, String... statements) throws SQLException {
        try (Statement s = db.createStatement()) {
            for (String text : statements)
                s.execute(text);
        }
    }

    /** Some columns of all rows, as "a|b" a row. */
    static List<String> rows(ResultSet rows, String... columns) throws SQLException {
        List<String> out = new ArrayList<>();
        while (rows.next()) {
            StringJoiner line = new StringJoiner("|");
            for (String column : columns)
                line.add(String.valueOf(rows.getObject(column)));
            out.add(line.toString());
        }
        rows.close();
        return out;
    }

    static String state(Case action, Connection db) throws Exception {
        try {
            action.run(db);
        } catch (SQLException error) {
            return error.getSQLState();
        }
        return "no error";
    }

    static void callableStatements(Connection db) throws Exception {
        db.setAutoCommit(false);
        run(db, "CREATE FUNCTION halves(n int, OUT low int, OUT high int) LANGUAGE sql AS 'SELECT n / 2, n - n / 2'",
            "CREATE PROCEDURE twice(n int, OUT doubled int, INOUT word text) LANGUAGE sql AS $$SELECT 2 * n, coalesce(word, 'none')$$",
            "CREATE FUNCTION upto(n int) RETURNS refcursor LANGUAGE plpgsql AS "
                + "'DECLARE c refcursor; BEGIN OPEN c FOR SELECT generate_series(1, n) AS g; RETURN c; END'");
        for (int n = 1; n < 9; n++) { // the driver prepares them from the fifth run on
            try (CallableStatement abs = db.prepareCall("{? = call abs(?)}"); CallableStatement halves = db.prepareCall("{call halves(?, ?, ?)}");
                 CallableStatement upto = db.prepareCall("{? = call upto(2)}"); CallableStatement twice = db.prepareCall("call twice(?, ?, ?)")) {
                twice.setInt(1, n);
                twice.registerOutParameter(2, Types.INTEGER);
                twice.registerOutParameter(3, Types.VARCHAR);
                twice.execute();
                expect(List.of(twice.getInt(2), twice.getString(3)), List.of(2 * n, "none"), "a procedure's OUT parameters");
                abs.registerOutParameter(1, Types.INTEGER);
                abs.setInt(2, -n);
                abs.execute();
                expect(abs.getInt(1), n, "a result");
                halves.setInt(1, 2 * n + 1);
                halves.registerOutParameter(2, Types.INTEGER);
                halves.registerOutParameter(3, Types.INTEGER);
                halves.execute();
                expect(List.of(halves.getInt(2), halves.getInt(3)), List.of(n, n + 1), "OUT parameters");
                upto.registerOutParameter(1, Types.REF_CURSOR);
                upto.execute();
                expect(rows((ResultSet) upto.getObject(1), "g"), List.of("1", "2"), "a cursor");
            }
        }
        db.rollback();
    }

    static void metadataOfTables(Connection db) throws Exception {
        DatabaseMetaData meta = db.getMetaData();
        run(db, "CREATE SCHEMA jdbc",
            "CREATE TABLE jdbc.item (id serial PRIMARY KEY, name varchar(20) NOT NULL DEFAULT 'x', price numeric(10,2),"
                + " tags text[], made timestamptz, UNIQUE (name, price))",
            "CREATE INDEX item_made ON jdbc.item (made DESC)", "CREATE VIEW jdbc.cheap AS SELECT id FROM jdbc.item",
            "COMMENT ON TABLE jdbc.item IS 'what is sold'", "COMMENT ON COLUMN jdbc.item.price IS 'in euros'");
        expect(rows(meta.getTables(null, "jdbc", "%", new String[] {"TABLE", "VIEW"}), "TABLE_NAME", "TABLE_TYPE", "REMARKS"),
            List.of("item|TABLE|what is sold", "cheap|VIEW|null"), "getTables");
        expect(rows(meta.getColumns(null, "jdbc", "item", "%"), "COLUMN_NAME", "DATA_TYPE", "TYPE_NAME", "COLUMN_SIZE",
            "DECIMAL_DIGITS", "IS_NULLABLE", "COLUMN_DEF", "REMARKS", "ORDINAL_POSITION", "IS_AUTOINCREMENT"),
            List.of("id|4|serial|10|0|NO|nextval('jdbc.item_id_seq'::regclass)|null|1|YES",
                "name|12|varchar|20|0|NO|'x'::character varying|null|2|NO", "price|2|numeric|10|2|YES|null|in euros|3|NO",
                "tags|2003|_text|2147483647|0|YES|null|null|4|NO", "made|93|timestamptz|35|6|YES|null|null|5|NO"),
            "getColumns");
        expect(rows(meta.getPrimaryKeys(null, "jdbc", "item"), "COLUMN_NAME", "KEY_SEQ", "PK_NAME"),
            List.of("id|1|item_pkey"), "getPrimaryKeys");
        expect(rows(meta.getIndexInfo(null, "jdbc", "item", false, true), "INDEX_NAME", "NON_UNIQUE", "ORDINAL_POSITION",
            "COLUMN_NAME", "ASC_OR_DESC"),
            List.of("item_name_price_key|false|1|name|A", "item_name_price_key|false|2|price|A", "item_pkey|false|1|id|A",
                "item_made|true|1|made|D"), "getIndexInfo");
        expect(rows(meta.getBestRowIdentifier(null, "jdbc", "item", DatabaseMetaData.bestRowSession, true), "COLUMN_NAME"),
            List.of("id"), "getBestRowIdentifier");
        run(db, "DROP SCHEMA jdbc CASCADE");
    }

    static void metadataOfForeignKeys(Connection db) throws Exception {
        DatabaseMetaData meta = db.getMetaData();
        run(db, "CREATE SCHEMA jdbc", "CREATE TABLE jdbc.item (id int PRIMARY KEY)",
            "CREATE TABLE jdbc.sale (item int REFERENCES jdbc.item ON DELETE CASCADE)");
        List<String> keys = List.of("item|id|sale|item|1|3|0|sale_item_fkey|item_pkey|7");
        String[] facts = {"PKTABLE_NAME", "PKCOLUMN_NAME", "FKTABLE_NAME", "FKCOLUMN_NAME", "KEY_SEQ", "UPDATE_RULE",
            "DELETE_RULE", "FK_NAME", "PK_NAME", "DEFERRABILITY"};
        expect(rows(meta.getImportedKeys(null, "jdbc", "sale"), facts), keys, "getImportedKeys");
        expect(rows(meta.getExportedKeys(null, "jdbc", "item"), facts), keys, "getExportedKeys");
        run(db, "DROP SCHEMA jdbc CASCADE");
    }

    static void metadataOfTheServer(Connection db) throws Exception {
        DatabaseMetaData meta = db.getMetaData();
        expect(meta.getDatabaseMajorVersion(), 15, "getDatabaseMajorVersion");
        expect(rows(meta.getSchemas(null, "p%c"), "TABLE_SCHEM"), List.of("public"), "getSchemas");
        expect(rows(meta.getCatalogs(), "TABLE_CAT").contains("postgres"), true, "getCatalogs");
        expect(rows(meta.getTypeInfo(), "TYPE_NAME", "DATA_TYPE").containsAll(
            List.of("int4|4", "text|12", "numeric|2", "timestamptz|93", "_int4|2003")), true, "getTypeInfo");
        expect(rows(meta.getFunctions(null, "pg_catalog", "initcap"), "FUNCTION_NAME"), List.of("initcap"), "getFunctions");
        expect(rows(meta.getFunctionColumns(null, "pg_catalog", "initcap", "%"), "COLUMN_NAME", "TYPE_NAME"),
            List.of("returnValue|text", "$1|text"), "getFunctionColumns");
        expect(rows(meta.getProcedures(null, null, "no%"), "PROCEDURE_NAME"), List.of(), "getProcedures");
        expect(rows(meta.getTablePrivileges(null, "pg_catalog", "pg_class"), "PRIVILEGE").contains("SELECT"), true,
            "getTablePrivileges");
        expect(rows(meta.getColumnPrivileges(null, "pg_catalog", "pg_class", "oid"), "PRIVILEGE").isEmpty(), false,
            "getColumnPrivileges");
        expect(rows(meta.getUDTs(null, "none", "%", null), "TYPE_NAME"), List.of(), "getUDTs");
        expect(meta.getSQLKeywords().contains("ilike"), true, "getSQLKeywords");
        expect(meta.getMaxColumnNameLength(), 63, "getMaxColumnNameLength");
        rows(meta.getTableTypes(), "TABLE_TYPE");
        rows(meta.getClientInfoProperties(), "NAME");
    }

    static void valuesOfEveryType(Connection db) throws Exception {
        run(db, "CREATE TABLE jdbc_all (i int, s smallint, b bigint, n numeric(12,3), f real, d double precision, t text,"
            + " c char(4), ok boolean, day date, at timestamp, tz timestamptz, clock time, raw bytea, u uuid, ids int[])");
        UUID uuid = UUID.fromString("00112233-4455-6677-8899-aabbccddeeff");
        OffsetDateTime moment = OffsetDateTime.parse("2024-06-01T10:00:00.123456Z");
        Object[] values = {1, (short) -2, 1L << 60, new BigDecimal("-12.500"), 1.5f, 1e300, "ä'\\𝄞", "ab  ", true,
            LocalDate.of(1999, 12, 31), LocalDateTime.of(2000, 1, 1, 0, 0, 1), moment, LocalTime.of(23, 59, 59), new byte[] {0, -1},
            uuid, db.createArrayOf("int4", new Integer[] {1, null, 3})};
        try (PreparedStatement insert = db.prepareStatement(
                "INSERT INTO jdbc_all VALUES (" + "?, ".repeat(values.length - 1) + "?)");
            PreparedStatement select = db.prepareStatement("SELECT * FROM jdbc_all WHERE i = ? AND u = ?")) {
            for (int i = 0; i < values.length; i++)
                insert.setObject(i + 1, values[i]);
            expect(insert.executeUpdate(), 1, "INSERT");
            for (int round = 0; round < 8; round++) { // from the fifth on by a named statement, in binary
                select.setInt(1, 1);
                select.setObject(2, uuid);
                try (ResultSet found = select.executeQuery()) {
                    expect(found.next(), true, "a row");
                    for (int i = 0; i < values.length - 1; i++) {
                        Object value = values[i] instanceof byte[] ? found.getBytes(i + 1)
                                                                   : found.getObject(i + 1, values[i].getClass());
                        expect(value, values[i], found.getMetaData().getColumnName(i + 1) + " in round " + round);
                    }
                    expect(found.getArray("ids").getArray(), new Integer[] {1, null, 3}, "ids");
                    expect(found.getMetaData().getPrecision(4) + "," + found.getMetaData().getScale(4), "12,3", "numeric");
                    expect(found.getMetaData().isAutoIncrement(1), false, "isAutoIncrement");
                }
            }
        }
        run(db, "DROP TABLE jdbc_all");
    }

    static void batchesAndGeneratedKeys(Connection db) throws Exception {
        run(db, "CREATE TABLE jdbc_batch (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text)");
        try (PreparedStatement insert = db.prepareStatement("INSERT INTO jdbc_batch (name) VALUES (?)",
                Statement.RETURN_GENERATED_KEYS)) {
            for (int i = 0; i < 300; i++) {
                insert.setString(1, "n" + i);
                insert.addBatch();
            }
            expect(insert.executeBatch().length, 300, "executeBatch");
            List<String> keys = rows(insert.getGeneratedKeys(), "id");
            expect(keys.get(299), "300", "getGeneratedKeys");
        }
        run(db, "DROP TABLE jdbc_batch");
    }

    static void transactionsAndSavepoints(Connection db) throws Exception {
        run(db, "CREATE TABLE jdbc_txn (a int PRIMARY KEY)");
        db.setAutoCommit(false);
        run(db, "INSERT INTO jdbc_txn VALUES (1)");
        Savepoint before = db.setSavepoint("before");
        expect(state(c -> run(c, "INSERT INTO jdbc_txn VALUES (1)"), db), "23505", "a second 1");
        expect(state(c -> run(c, "SELECT 1"), db), "25P02", "in a failed transaction");
        db.rollback(before);
        run(db, "INSERT INTO jdbc_txn VALUES (2)");
        db.commit();
        db.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        db.setReadOnly(true);
        expect(state(c -> run(c, "INSERT INTO jdbc_txn VALUES (3)"), db), "25006", "read only");
        db.rollback();
        db.setReadOnly(false);
        db.setAutoCommit(true);
        expect(rows(db.createStatement().executeQuery("SELECT a FROM jdbc_txn ORDER BY a"), "a"), List.of("1", "2"), "rows");
        run(db, "DROP TABLE jdbc_txn");
    }

    static void largeResultsInParts(Connection db) throws Exception {
        db.setAutoCommit(false);
        try (PreparedStatement select = db.prepareStatement("SELECT i FROM generate_series(1, 10000) i")) {
            select.setFetchSize(100);
            long sum = 0;
            try (ResultSet found = select.executeQuery()) {
                while (found.next())
                    sum += found.getInt(1);
            }
            expect(sum, 50005000L, "sum");
        }
        db.commit();
        db.setAutoCommit(true);
    }

    static void copies(Connection db) throws Exception {
        CopyManager copy = db.unwrap(PGConnection.class).getCopyAPI();
        run(db, "CREATE TABLE jdbc_copy (a int, b text)");
        expect(copy.copyIn("COPY jdbc_copy FROM STDIN (FORMAT csv)", new StringReader("1,x\n2,\"a,b\"\n")), 2L, "copyIn");
        StringWriter out = new StringWriter();
        expect(copy.copyOut("COPY jdbc_copy TO STDOUT", out), 2L, "copyOut");
        expect(out.toString(), "1\tx\n2\ta,b\n", "text");
        run(db, "DROP TABLE jdbc_copy");
    }

    static void timeoutsCancel(Connection db) throws Exception {
        try (Statement s = db.createStatement()) {
            s.setQueryTimeout(1);
            expect(state(c -> s.execute("SELECT pg_sleep(60)"), db), "57014", "a slow statement");
            s.setQueryTimeout(0);
            expect(s.executeQuery("SELECT 1").next(), true, "afterwards");
        }
        expect(db.isValid(5), true, "isValid");
    }

    static void simpleProtocol(Connection unused) throws Exception {
        try (Connection db = connect("preferQueryMode=simple"); PreparedStatement s = db.prepareStatement("SELECT ? || 'b'")) {
            s.setString(1, "a'");
            expect(rows(s.executeQuery(), "?column?"), List.of("a'b"), "a parameter in the text");
        }
    }

    public static void main(String[] names) throws Exception {
        CASES.put("metadataOfTables", JdbcTest::metadataOfTables);
        CASES.put("metadataOfForeignKeys", JdbcTest::metadataOfForeignKeys);
        CASES.put("metadataOfTheServer", JdbcTest::metadataOfTheServer);
        CASES.put("valuesOfEveryType", JdbcTest::valuesOfEveryType);
        CASES.put("batchesAndGeneratedKeys", JdbcTest::batchesAndGeneratedKeys);
        CASES.put("transactionsAndSavepoints", JdbcTest::transactionsAndSavepoints);
        CASES.put("largeResultsInParts", JdbcTest::largeResultsInParts);
        CASES.put("copies", JdbcTest::copies);
        CASES.put("timeoutsCancel", JdbcTest::timeoutsCancel);
        CASES.put("simpleProtocol", JdbcTest::simpleProtocol);
        CASES.put("callableStatements", JdbcTest::callableStatements);
        int failed = 0;
        for (Map.Entry<String, Case> test : CASES.entrySet()) {
            try (Connection db = connect("")) {
                test.getValue().run(db);
                System.out.println("ok   " + test.getKey());
            } catch (Exception | AssertionError error) {
                failed++;
                System.out.println("FAIL " + test.getKey());
                error.printStackTrace(System.out);
            }
        }
        System.out.println((CASES.size() - failed) + " passed, " + failed + " failed");
        System.exit(failed > 0 ? 1 : 0);
    }
}
