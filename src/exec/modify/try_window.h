// SPDX-License-Identifier: Apache-2.0
//
// Cuts a batch of sharded rows into spans. A span is either tried at once, which fails as a whole
// if one row is locked or has changed, or handled row by row. Spans narrow down to the row that
// made a try fail, and widen again behind it. Where most tries fail, they become rare. One thread.
#ifndef DBASPOT_EXEC_MODIFY_TRY_WINDOW_H
#define DBASPOT_EXEC_MODIFY_TRY_WINDOW_H

#include "base/base.h"

/* Zeros to begin with. It carries over from one batch to the next. */
typedef struct TryWindow {
    uint32_t width;       /* of the next try; 0: unlimited */
    uint32_t single_rows; /* that come before the next try */
    uint32_t pause_rows;  /* the least `single_rows` if narrowing fails again before any success */
} TryWindow;

typedef struct TrySpan {
    uint32_t count;
    bool is_tried;
} TrySpan;

/* The next span, of at most `rows_left` rows. The result of a try must be noted. If it has failed,
   the next span begins at the same row. */
TrySpan try_window_next(TryWindow *window, uint32_t rows_left);
void try_window_note(TryWindow *window, TrySpan span, bool is_done);

#endif
