// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a URL, and as a reply in XML and in JSON.
#include "os/web/json.h"
#include "os/web/url.h"
#include "os/web/xml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size};
    const char *text = str_to_c(scope, input);
    WebUrl url = web_url_split(scope, text);
    StrBuf found = {0};

    ASSERT(!web_url_is_private(text) || strncmp(url.scheme, "http", 4) == 0);
    for (const WebXml *at = web_xml_find(web_xml_parse(scope, input), "a"); at;
         at = web_xml_next(at))
        ASSERT(strlen(web_xml_text(scope, at, "b")) < size);
    if (web_json_string(input, "a", &found))
        ASSERT(found.len < size && strlen(strbuf_c(&found)) == found.len);
    strbuf_free(&found);
    scope_close(scope);
    return 0;
}
