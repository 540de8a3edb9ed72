#!/bin/sh
# Sends a notification of p2p_admin by mail. It needs curl, and these variables:
#
#   MAIL_URL     smtp://HOST:PORT or smtps://HOST:PORT
#   MAIL_FROM    the sender: ADDRESS or NAME <ADDRESS>
#   MAIL_TO      recipients in the same form, separated by commas or spaces
#   MAIL_TLS     optional: "required" insists on STARTTLS for smtp://
#   MAIL_LOGIN   optional: USER:PASSWORD, which is sent only over TLS
set -euf
export LC_ALL=C
: "${MAIL_URL:?}" "${MAIL_FROM:?}" "${MAIL_TO:?}" "${P2P_EVENT_ID:?}" "${P2P_EVENT_TEXT:?}"

refuse() {
    echo "$1" >&2
    exit 2
}
quoted() { printf '"%s"' "$(printf %s "$1" | sed 's/[\\"]/\\&/g')"; }

# RFC 2047: one word on each line. Up to 30 bytes keep a line within 76 characters, and no word ends inside a character.
encoded_words() {
    printf '%s\n' "$1" | sed -E 's/.{1,27}[\x80-\xbf]{0,3}/&\n/g' | {
        gap=''
        while IFS= read -r part && [ -n "$part" ]; do
            printf '%b=?utf-8?B?%s?=' "$gap" "$(printf %s "$part" | base64)"
            gap='\n '
        done
    }
}

case $MAIL_URL in smtp://* | smtps://*) ;; *) refuse "MAIL_URL: expected smtp://HOST:PORT or smtps://HOST:PORT" ;; esac
case $MAIL_FROM$MAIL_TO$P2P_EVENT_ID${MAIL_LOGIN-} in
    *[[:cntrl:]]*) refuse "MAIL_FROM, MAIL_TO and MAIL_LOGIN must each be a single line" ;;
esac

case ${MAIL_TLS-} in '' | required) ;; *) refuse 'MAIL_TLS: expected "required" or nothing' ;; esac
needs_tls=${MAIL_TLS-}${MAIL_LOGIN:+required}

# A name is what precedes <ADDRESS>: a quoted text, or words without @.
without_names() {
    printf '%s\n' "$1" | sed -E -e 's/"([^"\\]|\\.)*"([^@])/ \2/g' -e 's/(^|[, >])[^,<>@]*</\1 /g' -e 's/[<>]/ /g'
}
recipients=$(without_names "$MAIL_TO")

sender=$MAIL_FROM from=$MAIL_FROM
case $MAIL_FROM in *'<'*'>'*)
    sender=${MAIL_FROM##*<}
    sender=${sender%>*}
    name=$(printf '%s\n' "${MAIL_FROM%<*}" | sed -E -e 's/^ +| +$//g' -e '/^".*"$/{s/^"|"$//g;s/\\(.)/\1/g;}')
    case $name in
        '') ;;
        *[![:print:]]*) from="$(encoded_words "$name") <$sender>" ;;
        *) from="$(quoted "$name") <$sender>" ;;
    esac
    ;;
esac

to='' login='' note='' IFS=', '
set --
for address in $recipients; do
    set -- "$@" --mail-rcpt "$address"
    to=${to:+$to, }$address
done
[ -n "$to" ] || refuse "MAIL_TO: expected at least one address"
if [ -n "${MAIL_LOGIN-}" ]; then
    # Other users can read a command line, so curl gets the password on a file descriptor.
    login="user = $(quoted "$MAIL_LOGIN")"
fi

# The first line, without control characters and direction overrides. The body has the exact text.
subject=$(printf '%s\n' "$P2P_EVENT_TEXT" | sed -E -e '2,$d' \
    -e 's/[[:cntrl:]]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]|\xe2\x81[\xa6-\xa9]/?/g' \
    -e 's/^(([^\x80-\xbf][\x80-\xbf]{0,3}){120})[^\x80-\xbf].*/\1.../')
case $subject in *[![:print:]]* | *'=?'*) subject=$(encoded_words "$subject") ;; esac
send() {
    {
        printf '%s\n' "From: $from" "To: $to" "Subject: [p2p_admin] $subject" "Date: $(date -R)" \
            "Message-ID: <$P2P_EVENT_ID@${sender##*@}>" "Auto-Submitted: auto-generated" "MIME-Version: 1.0" \
            "Content-Type: text/plain; charset=utf-8" "Content-Transfer-Encoding: base64" ""
        printf '%s\n' "$P2P_EVENT_TEXT" ${P2P_EVENT_LINK:+"$P2P_EVENT_LINK"} ${note:+"$note"} | sed 's/$/\r/' | base64
    } | sed 's/$/\r/' | curl --disable --silent --show-error --max-time 25 --config /dev/fd/3 --upload-file - \
        --url "$MAIL_URL" --mail-from "$sender" ${needs_tls:+--ssl-reqd} "$@" 3<<END
$login
END
}
error=$(send "$@" 2>&1) && exit
status=$?
echo "$error" >&2
case $error in *'RCPT failed'*) ;; *) exit "$status" ;; esac

# curl gives up at the first refused address. The others get the mail one by one, and a test still fails.
note="The mail server has refused an address in MAIL_TO; see p2p_admin notify test."
for address in $recipients; do
    if send --mail-rcpt "$address"; then
        case ${P2P_EVENT_JSON-} in *'"event":"test"'*) ;; *) status=0 ;; esac
    else
        echo "not sent to $address" >&2
    fi
done
exit "$status"
