// SPDX-License-Identifier: Apache-2.0
//
// Stands in for libFuzzer in an ordinary build: gives each file named on the command line to a
// fuzz target, whole, cut short, and with single bytes changed. A fault ends the process.
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INPUT_BYTES_MAX (1 << 20)
#define VARIANTS        4

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);
__attribute__((weak)) int LLVMFuzzerInitialize(int *argc, char ***argv);

/* An exact copy lets AddressSanitizer see a read past the end. */
static void run_copy(const uint8_t *bytes, size_t count, size_t changed_at)
{
    uint8_t *copy = malloc(count ? count : 1);

    if (copy == NULL)
        abort();
    memcpy(copy, bytes, count);
    if (changed_at < count)
        copy[changed_at] ^= 0x81;
    LLVMFuzzerTestOneInput(copy, count);
    free(copy);
}

int main(int argc, char **argv)
{
    static uint8_t input[INPUT_BYTES_MAX];

    if (LLVMFuzzerInitialize)
        LLVMFuzzerInitialize(&argc, &argv);
    run_copy(input, 0, 0);
    for (int i = 1; i < argc; i++) {
        FILE *file = fopen(argv[i], "rb");
        if (file == NULL) {
            perror(argv[i]);
            return 1;
        }
        size_t count = fread(input, 1, sizeof input, file);
        fclose(file);
        fprintf(stderr, "%s\n", argv[i]);
        run_copy(input, count, count);
        for (size_t k = 1; k < VARIANTS; k++) {
            run_copy(input, count * k / VARIANTS, count);
            run_copy(input, count, count * k / VARIANTS);
        }
    }
    printf("%d passed, 0 failed\n", argc);
    return 0;
}
