# shellcheck shell=bash

# sources FIND-TEST...: the repository's files, without what builds and installers have added. Needs no git.
sources() {
    find . -type d \( -name target -o -path './target*' -o -name node_modules -o -name tessera-dev -o -name .git \) \
        -prune -o -type f "$@" -print
}
