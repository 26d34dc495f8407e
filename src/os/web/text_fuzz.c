// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a URL, and as a reply in XML and in JSON.
#include "os/web/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    const char *text = str_to_c(scope, input);
    WebUrl url = web_url_split(text);
    StrBuf found = {0};

    ASSERT(url.scheme.len + url.authority.len + url.path.len + url.query.len <= size);
    ASSERT(web_url_host(url).len <= url.authority.len);
    ASSERT(!web_url_is_private(text) || strncmp(text, "http", 4) == 0);
    for (Str rest = input, value; size && (value = web_xml_next(&rest, "a")).ptr;)
        ASSERT(strlen(web_xml_unescape(scope, value)) <= value.len);
    if (web_json_string(input, "a", &found))
        ASSERT(found.len < size && strlen(strbuf_c(&found)) == found.len);
    strbuf_free(&found);
    scope_close(scope);
    return 0;
}
