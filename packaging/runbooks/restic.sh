#!/bin/bash
# Backs up a coordinator's state, its settings and the data of services to a restic repository.
#
#   restic.sh schedule --node COORDINATOR [--cron EXPR] [--zone ZONE] [--timeout DUR] [--var NAME]... [SERVICE]...
#
# saves this script as two runbooks, and runs the first one:
#
#   offsite-backup   restic.sh backup COORDINATOR SERVICE...   makes the backups, and deletes old ones
#   offsite-check    restic.sh check SERVICE...                fails if one of them is overdue
#
# A SERVICE is NAME[@NODE][:live], for `service backup NAME [--node NODE] [--live]`. The runbooks get these variables:
#
#   RESTIC_REPOSITORY, RESTIC_PASSWORD
#   BACKUP_KEEP        optional: the options of `restic forget` that say what to keep
#   BACKUP_MAX_HOURS   optional: the age at which a backup is overdue
#   TMPDIR             optional: where an archive waits for its upload
set -euf -o pipefail
export LC_ALL=C
state=p2p_admin.tar.gz settings=p2p_admin-etc.tar.gz
spool=${TMPDIR:-/var/tmp}
ours=(--tag p2p_admin --host "$HOSTNAME")   # other snapshots in the repository are neither counted nor deleted

refuse() {
    echo "$1" >&2
    exit 2
}
usage() {
    refuse "usage: $0 schedule --node COORDINATOR [--cron EXPR] [--zone ZONE] [--timeout DUR] [--var NAME]... [SERVICE]..."
}
check_services() {
    local service
    for service; do
        [[ $service =~ ^[[:alnum:]_][[:alnum:]_.-]*(@[[:alnum:]_][[:alnum:]_.-]*)?(:live)?$ ]] ||
            refuse "$service: expected a service, as NAME, NAME@NODE, NAME:live or NAME@NODE:live"
    done
}
archive_of() { echo "${1%:live}.tar"; }

schedule() {
    local node='' cron='30 2 * * *' zone=UTC timeout=12h services=()
    local job=(--script "$0" --role coordinator --as root --var RESTIC_REPOSITORY --var RESTIC_PASSWORD)
    while [ $# -gt 0 ]; do
        [[ $1 == -* ]] || { services+=("$1") && shift && continue; }
        [ $# -ge 2 ] || usage
        case $1 in
            --node) node=$2 ;;
            --cron) cron=$2 ;;
            --zone) zone=$2 ;;
            --timeout) timeout=$2 ;;
            --var) job+=(--var "$2") ;;
            *) usage ;;
        esac
        shift 2
    done
    [ -n "$node" ] || usage
    check_services "${services[@]}"
    p2p_admin run --dry-run "${job[@]}" --node "$node" </dev/null >/dev/null ||
        refuse "--node $node: cannot make the backups, which need a coordinator that allows root; nothing was changed"
    p2p_admin runbook set offsite-backup --description 'Backs up to the restic repository' "${job[@]}" --node "$node" \
        --batch 1 --timeout "$timeout" --cron "$cron" --zone "$zone" -- backup "$node" "${services[@]}"
    p2p_admin runbook set offsite-check --description 'Fails if a backup is overdue' "${job[@]}" --node "$node" \
        --timeout 30m --cron @hourly --late 1h -- check "${services[@]}"
    p2p_admin run --runbook offsite-backup </dev/null
}

# A folder on this machine's own disk is what remains of a mount point whose disk is not mounted.
check_repository() {
    : "${RESTIC_REPOSITORY:?}" "${RESTIC_PASSWORD:?}"
    command -v restic >/dev/null || refuse "restic: not found on $HOSTNAME; install the package restic"
    local folder=${RESTIC_REPOSITORY#local:} own
    [ -d "$folder" ] || return 0
    for own in / /var/lib/p2p_admin; do
        [ "$(stat -Lc %d "$folder")" != "$(stat -Lc %d "$own")" ] ||
            refuse "RESTIC_REPOSITORY: $folder is on the same file system as $own; mount its disk, or use another machine"
    done
}

# save ARCHIVE COMMAND...: uploads the command's output, but only after the command has succeeded. From a pipe, restic would
# also save half an archive, and a service would stay stopped during the upload. The file has no name, so not even a power
# cut leaves it behind.
save() (
    archive=$1
    shift
    file=$(mktemp -p "$spool") || exit 1
    # shellcheck disable=SC2094
    exec 3>"$file" 4<"$file" && rm "$file" || exit
    # A full disk would stop the coordinator.
    room_kib=$(($(stat -fc '%a * %S' "$spool") * 9 / 10 / 1024))
    if ! (ulimit -c 0 -f "$room_kib" && trap '' XFSZ && exec "$@" >&3); then
        [ "$(stat -Lc %s /dev/fd/4)" -lt $((room_kib * 1024)) ] ||
            echo "$archive: larger than the $((room_kib / 1024)) MiB that it may take in $spool; make room, or set TMPDIR" >&2
        exit 1
    fi
    # `backup` cannot verify what it writes to standard output.
    [ "$archive" != "$state" ] || p2p_admin restore --dry-run --quiet --accept data - </dev/fd/4 >/dev/null || exit 1
    restic backup --quiet "${ours[@]}" --stdin --stdin-filename "$archive" <&4 || exit 1
    echo "$archive: saved"
    # The keys are safe now. A busy service on this machine still needs an archive of its own.
    [ "$archive" != "$state" ] || p2p_admin restore --dry-run --quiet "${saved_apart[@]}" - </dev/fd/4 >/dev/null
)

backup() {
    local node=$1 service copy options keep failed=() saved_apart=() lacks_service=''
    shift
    read -ra keep <<<"${BACKUP_KEEP:---keep-within 2d --keep-daily 7 --keep-weekly 5 --keep-monthly 12}"
    [[ ${keep[0]-} == --keep-* ]] || refuse "BACKUP_KEEP: expected options of \`restic forget\`, such as --keep-daily 30"
    # It removes only the locks of programs that have ended. If the repository cannot be opened, no service is stopped.
    restic unlock --quiet
    for service; do   # the archive of another machine's copy does not replace this one's
        copy=${service%:live}
        [[ $copy == *@* && ${copy#*@} != "$node" ]] || saved_apart+=(--accept "data:${copy%@*}")
    done
    save "$state" p2p_admin backup --quiet --accept data - || case $? in
        7) echo "add the services in the errors above to \`restic.sh schedule\`" >&2 && lacks_service=1 ;;
        *) failed+=("$state") ;;
    esac
    save "$settings" tar -cz -C /etc p2p_admin || failed+=("$settings")
    for service; do
        copy=${service%:live} options=()
        [[ $copy != *@* ]] || options+=(--node "${copy#*@}")
        [[ $service != *:live ]] || options+=(--live)
        save "$(archive_of "$service")" p2p_admin service backup "${copy%@*}" - --yes "${options[@]}" ||
            failed+=("$(archive_of "$service")")
    done
    [ ${#failed[@]} = 0 ] || echo "not saved: ${failed[*]}; the earlier backups remain" >&2
    restic check --quiet   # before anything is deleted
    restic forget --quiet "${ours[@]}" "${keep[@]}" --prune
    [ ${#failed[@]} = 0 ] && [ -z "$lacks_service" ]
}

# A snapshot from the future, made while the clock was wrong, does not count.
check() {
    local hours=${BACKUP_MAX_HOURS:-26} archives=("$state" "$settings") service archive times time age status=0
    [[ $hours =~ ^[1-9][0-9]{0,4}$ ]] || refuse "BACKUP_MAX_HOURS: expected a number of hours, such as 26"
    for service; do archives+=("$(archive_of "$service")"); done
    for archive in "${archives[@]}"; do
        times=$(restic snapshots --no-lock --json "${ours[@]}" --path "/$archive" |
            { grep -o '"time":"[^"]*' || true; } | cut -d'"' -f4 | date -f - +%s)
        for time in $times; do
            age=$(($(date +%s) - time))
            if ((age > -3600 && age < hours * 3600)); then continue 2; fi
        done
        echo "$archive: no backup in the last $hours hours; see \`p2p_admin runbook ls offsite-backup\`" >&2
        status=1
    done
    return "$status"
}

case ${1-} in
    schedule) "$@" ;;
    backup | check)
        if [ "$1" = backup ]; then check_services "${@:3}"; else check_services "${@:2}"; fi
        check_repository
        "$@"
        ;;
    *) usage ;;
esac
