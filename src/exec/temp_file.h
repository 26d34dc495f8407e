// SPDX-License-Identifier: Apache-2.0
//
// Temporary files of queries. They have no name, so a crash leaves nothing behind. Together they
// take at most half of the descriptors that the process may open, since the log fails for good if
// it cannot open its next segment. Any thread.
#ifndef DBASPOT_EXEC_TEMP_FILE_H
#define DBASPOT_EXEC_TEMP_FILE_H

#include "os/file.h"

/* Makes `dir` if it is missing. *out is NULL after an error. */
Status temp_file_open(Ctx *ctx, Files *files, const char *dir, File **out);
/* NULL allowed. */
void temp_file_close(File *file);

#endif
