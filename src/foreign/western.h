// SPDX-License-Identifier: Apache-2.0
//
// Tells Western European text in Windows-1252 from text in other single-byte encodings. Any
// thread.
#ifndef DBASPOT_FOREIGN_WESTERN_H
#define DBASPOT_FOREIGN_WESTERN_H

#include "base/str.h"

/* False if a byte stands where no Western European language would put it. */
bool text_is_western(Str bytes);

#endif
