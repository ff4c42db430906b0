# shellcheck shell=bash
# The assertions of the scripts that run in the virtual machine. A script ends at the first command that fails,
# because each case builds on the state that the previous case has left.
set -Eeuo pipefail
cases=0

# Starts the next case: scenario SENTENCE
scenario() {
    cases=$((cases + 1))
    echo "== $1 (at $SECONDS s)"
}

# Succeeds if a command succeeds and prints exactly the text: prints TEXT COMMAND…
prints() {
    local output
    output=$("${@:2}") && [[ $output == "$1" ]] && return
    echo "expected '$1' from '${*:2}', found '$output'"
    return 1
}

# Succeeds if a command exits with the status and its output contains the text: exits_with STATUS TEXT COMMAND…
exits_with() {
    local output status=0
    output=$("${@:3}" 2>&1) || status=$?
    [[ $status == "$1" && $output == *"$2"* ]] && return
    echo "expected status $1 and '$2' from '${*:3}', found status $status and '$output'"
    return 1
}

# Repeats a command until it succeeds, for at most three minutes.
eventually() {
    local deadline=$((SECONDS + 180))
    while ((SECONDS < deadline)); do
        if "$@" &>/dev/null; then return; fi
        sleep 1
    done
    "$@"
}

# Runs the command of the manual's page that begins with the given words.
from_manual() {
    local command
    command=$(cat docs/*/*.md | sed -z 's/\\\n//g' | grep "^$1")
    echo "\$ $command"
    bash -ec "$command"
}

# Prints the closing line that the host looks for. Each script defines `print_logs`.
report() {
    if (($1 == 0)); then
        echo "$cases passed, 0 failed"
    else
        print_logs || true
        echo "$((cases - 1)) passed, 1 failed"
    fi
}
trap 'echo "failed: $BASH_COMMAND (called from lines ${BASH_LINENO[*]})" >&2' ERR
trap 'report $?' EXIT
# Without this trap, a script that is terminated would report the status of its last command.
trap 'exit 1' HUP INT TERM
