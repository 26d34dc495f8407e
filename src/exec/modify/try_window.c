// SPDX-License-Identifier: Apache-2.0
//
// A failure quarters the width and a success doubles it, so one row in the way costs a number of
// tries that is logarithmic in the size of the batch. See try_window.h.
#include "exec/modify/try_window.h"

#include "exec/modify/row_shards.h"

/* A failed try of fewer rows is not narrowed, since it costs about as much as those rows. */
#define NARROWED_ROWS_MIN 16u

TrySpan try_window_next(TryWindow *window, uint32_t rows_left)
{
    if (window->single_rows) {
        uint32_t count = MIN(window->single_rows, rows_left);

        window->single_rows -= count;
        return (TrySpan){count, false};
    }
    uint32_t count = window->width ? MIN(window->width, rows_left) : rows_left;
    return (TrySpan){count, count >= TRIED_ROWS_MIN};
}

void try_window_note(TryWindow *window, TrySpan span, bool is_done)
{
    if (is_done) {
        window->width = window->width < BATCH_ROWS_MAX ? 2 * window->width : 0;
        window->pause_rows = 0;
    } else if (span.count >= NARROWED_ROWS_MIN) {
        window->width = span.count / 4;
    } else {
        window->single_rows = MAX(span.count, window->pause_rows);
        window->pause_rows = MIN(2 * window->single_rows, (uint32_t)BATCH_ROWS_MAX);
        window->width = NARROWED_ROWS_MIN / 2;
    }
}
