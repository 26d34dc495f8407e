// SPDX-License-Identifier: Apache-2.0
//
// Hugging Face's tokenizers, through the Rust shim in tokenizer/. A failure leaves a terminated
// message of at most `room` bytes. Any number of threads may encode with one tokenizer.
#ifndef DBASPOT_FUNC_MODEL_TOKENIZER_H
#define DBASPOT_FUNC_MODEL_TOKENIZER_H

#include "base/base.h"

#define TOKENIZER_MESSAGE_BYTES 256

typedef struct Tokenizer Tokenizer;

typedef struct TextToken {
    uint32_t id, type;
} TextToken;

/* From the content of a tokenizer.json. It never pads, and truncates to `tokens_max`, special
   tokens included. NULL after a failure. */
Tokenizer *tokenizer_new(const char *json, size_t bytes, uint32_t tokens_max, char *message,
                         size_t room);
/* *count is the room in `out`, and then the number of tokens. */
bool tokenizer_encode(const Tokenizer *self, const char *text, size_t bytes, TextToken *out,
                      uint32_t *count, char *message, size_t room);
/* NULL is allowed. */
void tokenizer_free(Tokenizer *self);

#endif
