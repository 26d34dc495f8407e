# SPDX-License-Identifier: Apache-2.0
"""What PostgreSQL 15's catalog has and ours lacks: reasons, with patterns that match the start of enumerate_test.py's entries."""

# These stay out.
OUT_OF_SCOPE = {
    "C internals: values of type internal or cstring, and the methods of indexes": (
        r"function (\w+\([^)]*\b(internal|cstring)\b|.* (internal|cstring)( #.*)?$|.*#index)|type _?(pg_brin_|gtsvector)|binary pg_brin_|function brin_\w+_send"),
    "triggers that implement keys": r"function (RI_FKey_|unique_key_recheck)",
    "initdb, pg_upgrade and C extensions": (
        r"function (binary_upgrade_|pg_nextoid|pg_stop_making|pg_import_system|amvalidate|postgresql_fdw_validator)"),
    "catalogs are computed, so they have no indexes": r"relation \w+ i ",
    "PostgreSQL's files, pages, processes and log": (
        r"(function|readable) (pg_(ls_|read_|stat_file|control_|backup_|walfile_|switch_wal|wal_replay_|create_restore|relation_filepath|rotate_log|current_logfile|"
        r"config|get_wal_resource|get_shmem|\w*backend_memory|get_multixact|column_compression|(copy|create)_physical|stat_reset_(slru|shared))|"
        r"currtid2)"),
    "values that only PostgreSQL's own code makes": (
        r"(type|binary|function) pg_ddl_command|(binary|cast) \(?pg_(node_tree|ndistinct|dependencies|mcv_list)|type (unknown|_record) |function (aclinsert|aclremove|xmlvalidate)|"
        r"operator [-+]\(aclitem"),
    "settings of PostgreSQL's developers, platforms, recovery and TLS library": (
        r"setting (allow_|backtrace|bonjour|composite_type|db_user_n|debug_|event_source|extension_destdir|ignore_|jit_|krb_|output_plugin|"
        r"p(ost|re)_auth|syslog|trace_|wal_consistency|zero_damaged|recovery_|archive_cleanup|restore_command|promote_trigger|ssl_|log_\w+_stats)"),
}

# These are missing, and applications may need them.
NOT_BUILT = {
    "the commit times of transactions": (
        r"function (pg_xact_commit_|pg_last_committed|pg_safe_snapshot)"),
    "extended statistics on expressions, and their lists of common values": r"function pg_(mcv_list_items|get_statisticsobjdef_expr)|column pg_statistic_ext_data.stxdexpr",
    "replication origins, messages, text decoding, and moving or copying slots": (
        r"function pg_(replication_(origin|slot_advance)|show_replication_origin|logical_(emit|slot_(get|peek)_changes)|copy_logical)"),
    "views of configuration files, base backups and SQL conformance": (
        r"(readable|function|extra rows) (pg_hba_file|pg_file_settings|pg_show_all_file|pg_stat_progress_basebackup|sql_)"),
    "resetting the counters of slots and subscriptions; details of progress": r"function pg_(stat_reset_(replication|subscription)|stat_have_stats|stat_get_progress_info|indexam_progress)",
    "indexes over the bytes of rows": r"function (bt)?record_?image_?cmp|opclass btree record_image",
    "transition functions of the averages, regressions and range aggregates": r"function .*#aggregate",
    "casts work, also as calls, but their functions and length casts are not listed": r"function (.*#cast|text\(xml)|cast \((bit|time with)",
    "these work, but are listed with other types or not at all": (
        r"function (array_(append|prepend|position|remove|replace)|lag|lead|width_bucket|(percent_|dense_)?rank|cume_dist|pg_create_logical)|"
        r"operator \|\|\(anycompatible|column _pg_foreign_table_columns|type refcursor"),
    "the operator class of aclitem": r"opclass hash aclitem",
    "binary arrays of int2vector and oidvector": r"binary (int2|oid)vector\[\]",
    "writes to foreign tables, and their system columns": r"(extra )?rows (columns|tables) \S+\|fx_remote|rows fact1 fx_remote",
    "other functions and operators": (
        r"function (aclcontains|oidvector[gl]|pg_get_catalog_foreign_keys|pg_promote|pg_terminate_backend|"
        r"to_ascii)|operator ([<>]=?\(oidvector|@>\(aclitem)"),
    "restrict_nonsystem_relation_kind": r"setting restrict_nonsystem",
}
