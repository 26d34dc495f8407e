// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as what a gateway, or a server behind one, receives first. A server name that was found
// in a part of the bytes stays the same when more arrive.
#include "gateway/hello.h"

#include "server/gateway/greeting.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)data, size}, early, name;
    Greeting greeting;
    ServerLoad load;

    HelloResult result = hello_server_name(scope, input, &name);
    if (hello_server_name(scope, (Str){input.ptr, size - size / 4}, &early) == HELLO_READ)
        ASSERT(result == HELLO_READ && str_equal(early, name));
    (void)hello_startup_wishes(scope, input);
    if (server_load_decode(scope, input, &load))
        ASSERT(!strpbrk(load.cluster_address, " '\"$;"));
    if (greeting_decode(input, &greeting))
        ASSERT(memchr(greeting.host, 0, sizeof greeting.host));
    scope_close(scope);
    return 0;
}
