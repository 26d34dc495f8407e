// SPDX-License-Identifier: Apache-2.0
//
// A preloaded library that resolves host names from files, and never asks a name server. The file
// NAMES_DIR/NAME holds a delay in milliseconds and an address; an empty address does not resolve.
#include <dlfcn.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef int (*Lookup)(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
__attribute__((visibility("default"))) int getaddrinfo(const char *host, const char *port,
                                                       const struct addrinfo *hints,
                                                       struct addrinfo **out)
{
    Lookup next = (Lookup)dlsym(RTLD_NEXT, "getaddrinfo");
    struct addrinfo numeric = hints ? *hints : (struct addrinfo){0};
    char path[1024], line[100] = "", *address;

    numeric.ai_flags |= AI_NUMERICHOST;
    int result = next(host, port, &numeric, out);
    if (result == 0 || (hints && (hints->ai_flags & AI_NUMERICHOST)))
        return result;
    snprintf(path, sizeof path, "%s/%s", getenv("NAMES_DIR"), host);
    FILE *file = fopen(path, "r");
    if (!file)
        return EAI_NONAME;
    line[fread(line, 1, sizeof line - 1, file)] = '\0';
    fclose(file);
    poll(NULL, 0, (int)strtol(line, &address, 10));
    return next(address + strspn(address, " "), port, &numeric, out);
}
