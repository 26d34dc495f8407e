// SPDX-License-Identifier: Apache-2.0
//
// Adds the declarations of a layer to the tables of functions and system views.
// See declare.h.
#include "catalog/declare/declare.h"

void declarations_register(const Declaration *rows)
{
    for (const Declaration *row = rows; !declaration_is_end(row); row++) {
        if (row->function)
            func_register(row->function);
        if (row->view)
            system_view_register(row->view);
    }
}
