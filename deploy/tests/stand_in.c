// Takes the place of the programs in test_release_files.py, because compressing the real ones takes minutes.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef NEW_GLIBC
// The library's own function would make the program need glibc 2.34.
int __libc_start_main(int (*run)(int, char **), int count, char **arguments) { exit(run(count, arguments)); }
#endif

int main(int count, char **arguments) {
    if (count == 3 && !strcmp(arguments[1], "manual") && (chdir(arguments[2]) || !freopen("tessera.1", "w", stdout)))
        return 1;
    puts("tessera " VERSION);
}
