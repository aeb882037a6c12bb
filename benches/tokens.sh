#!/usr/bin/env bash
# Measures large token imports. Imports 100,000 tokens each from CSV and PSKC into three nodes while users log in, then
# fills up to a million tokens and reports each node's memory use and restart time.
# Needs `cargo build --release -p tessera -p tessera-benches`.
#
#   benches/tokens.sh                      full size, as in docs/reference/performance.md
#   FILE=1000 ALL=5000 benches/tokens.sh   a quick run
#
# LOAD_SECONDS and IDLE_SECONDS set the duration of the logins and of the pause after the imports. PORT is the first of 20.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${TESSERA_BIN:-target/release/tessera}
load=${TESSERA_BENCH:-target/release/tessera-bench}
file=${FILE:-100000}
all=${ALL:-1000000}
idle=${IDLE_SECONDS:-10}
port=${PORT:-28940}
urls=("http://127.0.0.1:$port" "http://127.0.0.1:$((port + 1))" "http://127.0.0.1:$((port + 2))")
work_dir=$(mktemp -d)
export TESSERA_URL=${urls[0]},${urls[1]},${urls[2]}
export TESSERA_USER=admin TESSERA_PASSWORD=secret XDG_STATE_HOME=$work_dir/home

start() {
    rm -f "$work_dir/log"
    "$bin" dev --nodes 3 --no-demo --admin-password secret --data-dir "$work_dir/cluster" \
        --http-port "$port" --cluster-port $((port + 10)) > "$work_dir/log" 2>&1 &
    dev=$!
    until grep -qs Ctrl-C "$work_dir/log"; do
        kill -0 "$dev" || { cat "$work_dir/log"; exit 1; }
        sleep 0.05
    done
}
stop() { kill -TERM "$dev"; wait "$dev" || true; }
trap 'stop; rm -rf "$work_dir"' EXIT

python3 - "$work_dir" "$file" "$all" <<'PYTHON'
import base64, hashlib, sys
work_dir, file, everything = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
key = lambda name: hashlib.sha1(name.encode()).digest()
with open(f"{work_dir}/csv", "w") as out:
    out.writelines(f"C{n:07},{key(f'C{n}').hex()},hotp,6\n" for n in range(file))
with open(f"{work_dir}/pskc", "w") as out:
    out.write('<KeyContainer Version="1.0" xmlns="urn:ietf:params:xml:ns:keyprov:pskc">\n')
    for n in range(file):
        secret = base64.b64encode(key(f"P{n}")).decode()
        out.write(
            f'<KeyPackage><Key Id="P{n:07}" Algorithm="urn:ietf:params:xml:ns:keyprov:pskc:hotp"><AlgorithmParameters>'
            f'<ResponseFormat Length="6" Encoding="DECIMAL"/></AlgorithmParameters><Data><Secret><PlainValue>{secret}'
            "</PlainValue></Secret></Data></Key></KeyPackage>\n")
    out.write("</KeyContainer>\n")
with open(f"{work_dir}/rest", "w") as out:
    out.writelines(f"R{n:07},{key(f'R{n}').hex()},hotp,6\n" for n in range(everything - 2 * file))
PYTHON

seconds() { local begin=$EPOCHREALTIME; "$@" > "$work_dir/out"; tail -1 "$work_dir/out"; python3 -c "print(f'  {$EPOCHREALTIME - $begin:.1f} s')"; }

memory() {
    echo "resident memory of each node $1:"
    for pid in $(python3 -c "import json; [print(node['pid']) for node in json.load(open('$work_dir/cluster/cluster.json'))['nodes']]"); do
        awk '/VmRSS/ {printf "  %.0f MiB\n", $2 / 1024}' "/proc/$pid/status"
    done
}

start
"$load" "${urls[@]/#/--url=}" --admin admin --admin-password secret --passwd-file "$work_dir/users" \
    --users "${TESSERA_BENCH_USERS:-256}" --connections 4 --seconds "${LOAD_SECONDS:-60}" > "$work_dir/logins" 2>&1 &
logins=$!
echo "$file tokens from CSV:"; seconds "$bin" token import "$work_dir/csv" --format oathcsv
echo "$file tokens from PSKC:"; seconds "$bin" token import "$work_dir/pskc" --format pskc
wait "$logins" || { cat "$work_dir/logins"; exit 1; }
echo "logins during the imports:"; cat "$work_dir/logins"
echo "remaining tokens, $all in total:"; seconds "$bin" token import "$work_dir/rest" --format oathcsv
memory "after the import"
sleep "$idle"
memory "$idle seconds later, after the import's memory has been released"
stop
begin=$EPOCHREALTIME
start
python3 -c "print(f'all three nodes restarted and were ready after {$EPOCHREALTIME - $begin:.1f} s')"
memory "after the restart"
