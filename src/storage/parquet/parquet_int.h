// SPDX-License-Identifier: Apache-2.0
//
// The open form of a Parquet file, and the format's own numbers. What the footer says is kept as it
// is needed: columns and column chunks; everything points into the footer's bytes, which live as
// long as the file. Immutable once opened; any thread.
#ifndef DBASPOT_STORAGE_PARQUET_PARQUET_INT_H
#define DBASPOT_STORAGE_PARQUET_PARQUET_INT_H

#include "storage/parquet/codec.h"
#include "storage/parquet/parquet.h"

#define PARQUET_MAGIC       "PAR1"
#define PARQUET_MAGIC_BYTES 4
/* Length of the metadata and magic. */
#define PARQUET_TAIL_BYTES  8
#define PARQUET_CREATOR     "dbaspot"
/* Pair of the file's metadata with the oid and typmod of each column. */
#define PARQUET_TYPES_KEY   "dbaspot.types"
/* The length and name of each column in PARQUET_TYPES_KEY. Other tools copy both pairs even when
 * they drop or reorder columns. */
#define PARQUET_NAMES_KEY   "dbaspot.names"

/* The format's numbers. */
typedef enum Physical {
    PHYSICAL_BOOLEAN,
    PHYSICAL_INT32,
    PHYSICAL_INT64,
    PHYSICAL_INT96,
    PHYSICAL_FLOAT,
    PHYSICAL_DOUBLE,
    PHYSICAL_BYTES,
    PHYSICAL_FIXED,
    PHYSICAL_GROUP /* ours: a node with children */
} Physical;

typedef enum Encoding {
    ENCODING_PLAIN = 0,
    ENCODING_PLAIN_DICTIONARY = 2,
    ENCODING_RLE = 3,
    ENCODING_BIT_PACKED = 4,
    ENCODING_DELTA_BINARY = 5,
    ENCODING_DELTA_LENGTH = 6,
    ENCODING_DELTA_BYTES = 7,
    ENCODING_RLE_DICTIONARY = 8,
    ENCODING_STREAM_SPLIT = 9
} Encoding;

enum PageType { PAGE_DATA = 0, PAGE_INDEX = 1, PAGE_DICTIONARY = 2, PAGE_DATA_V2 = 3 };

/* Ids of the union LogicalType; INTERVAL has only its ConvertedType. */
typedef enum Logical {
    LOGICAL_NONE = 0,
    LOGICAL_STRING = 1,
    LOGICAL_MAP = 2,
    LOGICAL_LIST = 3,
    LOGICAL_ENUM = 4,
    LOGICAL_DECIMAL = 5,
    LOGICAL_DATE = 6,
    LOGICAL_TIME = 7,
    LOGICAL_TIMESTAMP = 8,
    LOGICAL_INTERVAL = 9,
    LOGICAL_INTEGER = 10,
    LOGICAL_NULL = 11,
    LOGICAL_JSON = 12,
    LOGICAL_BSON = 13,
    LOGICAL_UUID = 14,
    LOGICAL_FLOAT16 = 15,
    LOGICAL_OTHER = 16
} Logical;

enum TimeUnit { UNIT_SECONDS = 0, UNIT_MILLIS = 1, UNIT_MICROS = 2, UNIT_NANOS = 3 };

/* The longest fixed values that are numbers: wider decimals have no use. */
#define VALUE_BYTES_MAX 32

/* How a value of the file becomes one of a vector, and back. */
typedef enum ValueForm {
    FORM_SAME,      /* the same bytes; strings as views */
    FORM_INT16,     /* int32 -> int16 */
    FORM_INT64,     /* int32 -> int64 */
    FORM_UINT32,    /* uint32 -> int64 */
    FORM_UINT64,    /* uint64 -> int128 */
    FORM_DATE,      /* days since 1970 */
    FORM_TIMESTAMP, /* since 1970, in `unit` */
    FORM_INT96,     /* nanoseconds of the day, Julian day */
    FORM_TIME,      /* since midnight, in `unit`; milliseconds are int32 */
    FORM_FLOAT16,
    FORM_DECIMAL,  /* big-endian bytes -> int64 or int128 */
    FORM_INTERVAL, /* months, days, milliseconds */
    FORM_DURATION, /* int64 in `unit` -> interval */
    FORM_FIXED,    /* fixed bytes -> bytea */
    FORM_ARRAY,    /* the bytes of an array (types/array.h) */
    FORM_TEXT      /* the SQL text of the value */
} ValueForm;

/* The type of a column's values as the file says it, and as we do. */
typedef struct Leaf {
    uint8_t physical; /* Physical */
    uint8_t logical;  /* Logical */
    uint8_t form;     /* ValueForm */
    uint8_t unit;     /* of times and timestamps */
    bool utc;         /* timestamps: adjusted to UTC */
    bool truncates;   /* PARQUET_TRUNCATE_NANOS */
    bool is_signed;   /* integers */
    uint8_t bits;     /* integers: 8 .. 64 */
    int32_t precision;
    int32_t scale;
    uint32_t width; /* bytes of a value; 0: BYTES */
    /* The definition level of a value, which is the highest one. A list is there from list_level
       on, and has an element above it. */
    uint8_t value_level;
    uint8_t list_level;
    uint8_t repeat_level; /* reading: the highest repetition level */
    bool is_list;
    SqlType type;                      /* of a value: an array's element type */
    uint32_t chunk;                    /* its column chunk among a row group's */
    const char *reason;                /* why its column has no type */
    const struct NestedColumn *nested; /* nested.h: the column consists of other leaves */
} Leaf;

/* Strings, and fixed bytes that we take as strings, are decoded as views. */
static inline bool leaf_has_views(const Leaf *leaf)
{
    return leaf->physical == PHYSICAL_BYTES || leaf->form == FORM_FIXED;
}

/* Bytes of a decoded value, before it is converted. */
static inline uint32_t leaf_value_bytes(const Leaf *leaf)
{
    return leaf_has_views(leaf) ? (uint32_t)sizeof(StrView) : leaf->width;
}

/* One node of the schema, its ConvertedType already turned into the logical type. */
typedef struct SchemaNode {
    Leaf leaf;
    Str name;
    int32_t field_id;
    int32_t children;
    uint8_t repetition;
} SchemaNode;

enum Repetition { REPETITION_REQUIRED = 0, REPETITION_OPTIONAL = 1, REPETITION_REPEATED = 2 };

typedef struct Chunk {
    uint64_t offset; /* of the first page */
    uint64_t bytes;
    uint64_t values_count;
    int8_t codec;
    uint16_t encodings; /* a bit for each Encoding that the footer lists */
    bool elsewhere;     /* in another file, or encrypted */
    bool may_have_nans; /* which bounds do not count */
    bool bounds_hold;   /* the page index's are in our order */
    ParquetStats stats;
    uint64_t pages_offset;  /* the offset index */
    uint64_t bounds_offset; /* the column index */
    uint64_t bloom_offset;
    uint32_t pages_bytes; /* 0: there is none */
    uint32_t bounds_bytes;
    uint32_t bloom_bytes;      /* with its header; 0: not known */
    uint32_t bloom_blocks;     /* 0: none, or its header was not read yet */
    const uint32_t *bloom;     /* loaded: eight words a block */
    const ParquetPages *pages; /* loaded */
} Chunk;

struct ParquetFile {
    File *file;
    uint64_t bytes;
    bool trusted;   /* texts are UTF-8 for sure */
    bool truncates; /* PARQUET_TRUNCATE_NANOS */
    Str creator;
    ParquetInfo info;
    Leaf *leaves;          /* by column */
    Chunk *chunks;         /* by group, then column */
    uint32_t leaves_count; /* of the schema */
    Chunk *nested_chunks;  /* by group, then Leaf.chunk; NULL without nested columns */
};

static inline Chunk *file_chunk(const ParquetFile *file, uint32_t group, uint32_t column)
{
    ASSERT(group < file->info.groups_count && column < file->info.columns_count);
    return &file->chunks[(size_t)group * file->info.columns_count + column];
}

/* E_DATA_CORRUPTED with file and offset. */
Status parquet_corrupted(Ctx *ctx, const File *file, uint64_t offset, const char *what);

/* schema.c: the type of a value by what the file says; false with leaf->reason if we have none. */
bool leaf_from_schema(Leaf *leaf);
/* How a type is written: an array as a list of its elements' type, unless `lossless`. */
void leaf_from_type(SqlType type, bool lossless, Leaf *out);
/* Columns out of the schema's nodes. */
Status schema_read_columns(Ctx *ctx, Scope *scope, ParquetFile *file, const SchemaNode *nodes,
                           uint32_t nodes_count);
/* The exact types of a file that we wrote, from PARQUET_TYPES_KEY. */
void schema_apply_types(ParquetFile *file);

/* arrow_schema.c: types that only the embedded Arrow schema records. */
void arrow_schema_apply(Scope *scope, ParquetFile *file);

/* footer.c */
Status footer_read(Ctx *ctx, Scope *scope, ParquetFile *file, Str metadata);

#endif
