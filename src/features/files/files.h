// SPDX-License-Identifier: Apache-2.0
//
// What a session keeps about the files that it reads, as a feature: the rejected rows and their
// view.
#ifndef DBASPOT_FILES_FILES_H
#define DBASPOT_FILES_FILES_H

#include "session/feature/feature.h"

extern Feature files_feature;

#endif
