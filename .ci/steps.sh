# shellcheck shell=bash
# Runs and measures the steps of ./test.

# machine_ticks: prints the busy and the stolen time of all cores, in hundredths of a second.
machine_ticks() { awk '{ printf "%.0f %.0f", $2 + $3 + $4 + $7 + $8, $9; exit }' /proc/stat; }

# measure TITLE COMMAND...: runs the command in a subshell, and prints its wall and CPU time.
#
# The CPU time omits processes that outlive their parent, such as a browser's, so that of the whole machine stands beside it.
# Stolen time shows an overloaded host.
measure() (
    local started=$SECONDS before report
    before=$(machine_ticks)
    "${@:2}"
    # In a pipe, `times` would measure a new subshell.
    report=$(mktemp --tmpdir="$SCRATCH")
    LC_ALL=C times >"$report"
    LC_ALL=C awk -F '[ms ]+' -v title="$1" -v wall=$((SECONDS - started)) -v ticks="$before $(machine_ticks)" '
        { cpu += 60 * ($1 + $3) + $2 + $4 }
        END {
            split(ticks, t, " ")
            printf "--- %s: %d s, %.0f s of CPU (whole machine: %.0f s, and %.0f s stolen)\n",
                title, wall, cpu, (t[3] - t[1]) / 100, (t[4] - t[2]) / 100
        }' "$report" | tee --append "$SCRATCH/steps"
)

# step TITLE COMMAND...
step() {
    printf '\n=== %s\n' "$1"
    echo "$1" >"$SCRATCH/$job.step"
    measure "$@"
}

# in_background COMMAND...: starts the one background job, which runs steps and keeps their output for `join_background`.
in_background() {
    # Job control creates a process group, which `finish` can end.
    set -m
    job=background "$@" </dev/null &>"$SCRATCH/background.log" &
    background=$!
    set +m
}

join_background() {
    local status=0
    printf '\nwaiting for the steps that run in the background\n'
    echo "the steps in the background" >"$SCRATCH/main.step"
    tail --lines +1 --follow --sleep-interval 0.2 --pid "$background" "$SCRATCH/background.log"
    wait "$background" || status=$?
    background=
    cp "$SCRATCH"/{background,main}.step
    return $status
}

# record_times JUNIT-FILE
record_times() {
    [ ! -e "$1" ] || sed 's/<testcase /\n&/g' "$1" | sed -n -E \
        -e 's/.*<testcase name="([^"]*)" classname="([^"]*)".* time="([0-9.]+)".*/\3 \2 \1/p' \
        -e 's/.*<testcase classname="([^"]*)" name="([^"]*)" time="([0-9.]+)".*/\3 \1 \2/p' \
        -e 's/.*<testcase name="([^"]*)" time="([0-9.]+)".*/\2 web \1/p' >>"$SCRATCH/tests"
}

finish() {
    [ -z "$background" ] || kill -- "-$background" 2>/dev/null || true
    if [ -s "$SCRATCH/tests" ]; then
        printf '\n=== the 20 slowest tests\n'
        LC_ALL=C sort --reverse --numeric-sort "$SCRATCH/tests" | sed -n -E '1,20s/^([0-9]+)[.0-9]* /\1 s\t/p'
    fi
    [ ! -s "$SCRATCH/steps" ] || printf '\n=== times\n%s\n' "$(cut --characters 5- "$SCRATCH/steps")"
    # The exit status cannot tell: after a signal, it is that of the last command that finished.
    if [ -n "$passed" ]; then
        printf '\npassed in %d s: %s\n' "$SECONDS" "$passed"
    else
        printf '\n./test failed in: %s\n' "$(cat "$SCRATCH/main.step")" >&2
    fi
    rm -rf "$SCRATCH"
}

# The caller sets `passed` to the names of the tiers once all have passed.
start_steps() {
    SCRATCH=$(mktemp --directory) job=main background='' passed=''
    echo start >"$SCRATCH/main.step"
    trap finish EXIT
}
