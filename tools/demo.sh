#!/usr/bin/env bash
# The tour that ./run demo starts after the build. One service calls another, and a web server is updated under continuous requests.
# Then one copy of a Python service breaks, calls keep succeeding, and `status` names the copy. Every step is checked,
# and the exit status is 1 if one fails, or if a single request is lost.
#
# On a terminal, the coordinator loads the checkout's services folder, and the nodes keep running until Ctrl-C.
# All other files are in a temporary folder, which is deleted at the end. Arguments are passed to every node.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."

readonly NODE_PROGRAM=${P2P_ADMIN:-./p2p_admin}
readonly CALLS=200 WAIT_SECONDS=30
export no_proxy="127.0.0.1,${no_proxy:-}"
unset P2P_CONTEXT P2P_API_TOKEN  # these belong to another cluster
PLACE=$(mktemp -d "${TMPDIR:-/tmp}/p2p_admin.demo.XXXXXX")
readonly SITE=$PLACE/site UPSTREAMS=$PLACE/endpoints/nginx.conf
PIDS=()
PORTS=()
SENDER=""  # the process that sends requests to the web server
BUSIER=""  # the worker that answered most of the last counted calls
BROKEN=""

say() { printf "%s\n" "$@"; }

fail() {
  say "" "The nodes' log ends with:"
  tail -n 60 "$PLACE/log"
  say "" "demo: $1"
  exit 1
}

# SIGTERM lets running calls finish, cleans the services up and leaves the cluster; a supervisor sends
# it too. The workers are stopped first.
stop_nodes() {
  local i code=0
  for ((i = ${#PIDS[@]} - 1; i >= 0; i--)); do stop_node "$i" || code=$?; done
  PIDS=()
  return "$code"
}

# stop_node INDEX: returns the node's exit code. One that has ended already is not waited for again.
stop_node() {
  local pid=${PIDS[$1]}
  [ -n "$pid" ] || return 0
  PIDS[$1]=""
  kill -TERM "$pid" 2>/dev/null || true
  wait "$pid"
}

# The sender finishes its request first, so that every request is counted.
stop_requests() {
  local pid=$SENDER
  SENDER=""
  rm -f "$PLACE/sending"
  [ -z "$pid" ] || wait "$pid"
}

leave() {
  trap '' INT TERM HUP
  stop_requests || true
  stop_nodes || true
  rm -rf "$PLACE"
}
trap leave EXIT
trap 'exit 130' INT TERM HUP

taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# start_node ARGUMENTS...: adds to PIDS and PORTS once the node is ready. It gets a process group of its own, so that
# Ctrl-C reaches this script alone, which then stops the nodes in order.
start_node() {
  local ready=$PLACE/ready.${#PIDS[@]} port="" i pid
  : >"$ready"
  setsid "$NODE_PROGRAM" "$@" --ready-fd 3 3>"$ready" </dev/null >>"$PLACE/log" 2>&1 &
  pid=$!
  PIDS+=("$pid")
  for ((i = 0; i < 600; i++)); do
    kill -0 "$pid" 2>/dev/null || return 1
    port=$(sed -n 's/.*"port": *\([0-9]*\).*/\1/p' "$ready")
    if [ -n "$port" ] && curl -fs --max-time 2 "http://127.0.0.1:$port/readyz" >/dev/null; then
      PORTS+=("$port")
      return 0
    fi
    sleep 0.1
  done
  return 1
}

# start_cluster SERVICES ARGUMENTS...: the coordinator loads the folder SERVICES. Each worker has a folder of its own,
# as on a separate machine, and takes the first free port from 8002.
start_cluster() {
  local services=$1 port=8001 name
  shift
  if taken "$port"; then
    say "demo: port $port is in use; using a free port instead"
    port=0
  fi
  P2P_ENDPOINTS_WRITE=true P2P_ENDPOINTS_DIR=$PLACE/endpoints \
    start_node coordinator --port "$port" --services-dir "$services" --state-dir "$PLACE/state" "$@" || return 1
  export P2P_COORD=127.0.0.1:${PORTS[0]}
  for name in worker-1 worker-2; do
    mkdir -m 700 "$PLACE/$name"
    start_node worker --coord "$P2P_COORD" --node-id "$name" --services-dir "$PLACE/$name" --state-dir "$PLACE/state" "$@" ||
      return 1
  done
}

p2p_admin() { command "$NODE_PROGRAM" "$@"; }

# step PATTERN COMMAND: shows and runs the command, which must succeed and print a line that matches PATTERN.
step() {
  local pattern=$1 command=$2 output status=0
  say "\$ $command"
  output=$(eval "$command" 2>&1 </dev/null) || status=$?
  say "$output"
  [ "$status" = 0 ] || fail "the last command exited with status $status"
  grep -Eq "$pattern" <<<"$output" || fail "the output of the last command does not match /$pattern/"
}

# wait_for PATTERN COMMAND...: repeats the command silently until its output matches, because news takes a moment to
# reach every node.
wait_for() {
  local pattern=$1 deadline=$((SECONDS + WAIT_SECONDS))
  shift
  until grep -Eq "$pattern" <<<"$("$@" 2>&1 </dev/null)"; do
    ((SECONDS < deadline)) || fail "the output of '$*' did not match /$pattern/ within $WAIT_SECONDS s"
    sleep 0.2
  done
}

# Sends the calls to the coordinator's HTTP API, one after another, and counts the answers. curl retries nothing.
count_calls() {
  local token answers first second
  token=$(p2p_admin token issue -q --role operator) || fail "could not get an access token"
  say "Calling POST http://$P2P_COORD/rpc/notary/sign $CALLS times with curl:"
  answers=$(curl -s --max-time 10 -w '\n' -H "Authorization: Bearer $token" -H 'Content-Type: application/json' \
    -d '{"params": {"text": "hello"}}' "http://$P2P_COORD/rpc/notary/sign#[1-$CALLS]") || true
  first=$(grep -c '"signed_by":"worker-1"' <<<"$answers") || true
  second=$(grep -c '"signed_by":"worker-2"' <<<"$answers") || true
  say "$((first + second)) of $CALLS calls succeeded: $first on worker-1 and $second on worker-2."
  if ((first >= second)); then BUSIER=worker-1; else BUSIER=worker-2; fi
  ((first + second == CALLS)) || fail "some calls failed, for example: $(grep -m 1 -v signed_by <<<"$answers")"
}

write_site() {
  mkdir -m 700 "$SITE"
  say "version 1" >"$SITE/index.html"
  cat >"$SITE/service.toml" <<'END'
[program]
run = ["python3", "-m", "http.server", "-b", "${HOST}", "${PORT}"]
port = "auto"
check = "/"
linger = "2s"
END
}

listed_copies() { sed -n '/^upstream p2p-site /,/^}/ s/^ *server \([^ ;]*\).*/\1/p' "$UPSTREAMS"; }

# Takes the place of a proxy, so that the demo need not install one: the listed copies get requests in turn.
# Prints one line for each request, with the page or the error.
send_requests() {
  local copies answer turn=0
  while [ -e "$PLACE/sending" ] && kill -0 $$ 2>/dev/null; do
    mapfile -t copies < <(listed_copies)
    if ((${#copies[@]} == 0)); then
      answer="no copy is listed"
    else
      answer=$(curl -fsS --max-time 10 "http://${copies[turn % ${#copies[@]}]}/" 2>&1) || true
    fi
    say "${answer//$'\n'/ }"
    turn=$((turn + 1))
  done
}

count_requests() {
  local old new total failed
  old=$(grep -cx 'version 1' "$PLACE/answers") || true
  new=$(grep -cx 'version 2' "$PLACE/answers") || true
  total=$(wc -l <"$PLACE/answers")
  failed=$((total - old - new))
  say "$failed of $total requests failed: $old got version 1, and $new got version 2."
  ((failed == 0)) || fail "the update lost requests, for example: $(grep -m 1 -vx 'version [12]' "$PLACE/answers")"
}

# A request could still be lost when an old version stops, so requests continue until its port has closed.
wait_until_closed() {
  local address deadline=$((SECONDS + WAIT_SECONDS))
  for address in "$@"; do
    while taken "${address##*:}"; do
      ((SECONDS < deadline)) || fail "the old version at $address did not stop within $WAIT_SECONDS s"
      sleep 0.2
    done
  done
}

# shellcheck disable=SC2016  # step expands $SITE
update_a_program() {
  local old_copies
  say "" "# 3. Deploy an existing program, Python's web server, to both workers. \$SITE is a temporary folder." \
    "#    The warning is expected: a service gets its own account only on machines with the package."
  write_site
  step '^\[program\]' 'cat "$SITE/service.toml"'
  step 'runs on 2 nodes' 'p2p_admin deploy "$SITE" --role worker --batch 2 --healthy-for 0s'
  wait_for '^2$' grep -c '# worker-[12]$' "$UPSTREAMS"
  step 'upstream p2p-site' 'p2p_admin endpoints site -o nginx'
  mapfile -t old_copies < <(listed_copies)

  say "" "# 4. Update it under continuous requests. The coordinator keeps that list in a file for your proxy." \
    "#    Here a loop reads the file in place of nginx, and sends requests with curl, which retries nothing."
  touch "$PLACE/sending"
  send_requests >"$PLACE/answers" &
  SENDER=$!
  wait_for '^version 1$' cat "$PLACE/answers"
  step 'runs on 2 nodes' 'echo version 2 >"$SITE/index.html" && p2p_admin deploy "$SITE" --healthy-for 0s'
  wait_until_closed "${old_copies[@]}"
  wait_for '^version 2$' tail -n 1 "$PLACE/answers"
  stop_requests || fail "the loop that sends requests exited with status $?"
  count_requests
  step 'removed from 2 nodes' 'p2p_admin deploy rm site --yes'
}

break_a_service() {
  say "" "# 5. Set a secret, which nothing reads yet, and then deploy a Python service that uses it to both workers."
  step '^done' "echo demo-key | p2p_admin var set NOTARY_KEY --node '*' --for notary"
  step 'runs on 2 nodes' 'p2p_admin deploy services/examples/notary --role worker --batch 2 --healthy-for 1s'
  wait_for 'on 2 nodes' p2p_admin methods notary.sign

  say "" "# 6. Call it by name. The coordinator prefers the faster worker, whose copy calls the coordinator for the time."
  step '"signed_by":"worker-[12]","time_from":"coordinator-' 'p2p_admin call notary.sign text=hello'
  count_calls

  BROKEN=$BUSIER
  say "" "# 7. Break the copy on $BROKEN, which got most of the calls. Its method and its health check now fail."
  step '"broken":true' "p2p_admin call notary.set_broken broken=true --node $BROKEN"
  step 'simulated outage' "! p2p_admin call notary.sign text=hello --node $BROKEN"

  say "" "# 8. Calls by name keep succeeding: the coordinator retries on the other copy, and then avoids the broken one."
  count_calls

  say "" "# 9. status names the broken copy."
  local problem="^problem: notary: 1 of 2 copies unhealthy \($BROKEN"
  wait_for "$problem" p2p_admin status
  step "$problem" 'p2p_admin status'
}

# shellcheck disable=SC2016  # step expands $SERVICES
call_between_services() {
  local SERVICES=$PLACE/worker-1
  say "# 1. A service is a folder. This one is on worker-1, and calls the service system on another node."
  mkdir -m 700 "$SERVICES/welcome"
  install -m 600 /dev/stdin "$SERVICES/welcome/main.py" <<'END'
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def greet(self, name: str) -> dict:
        peer = await self.proxy.system["worker-2"].ping()
        return {"text": f"Hello, {name}", "from": self.node_id, "peer": peer["node_id"]}
END
  step 'self.proxy' 'cat "$SERVICES/welcome/main.py"'
  wait_for 'Hello' p2p_admin call welcome.greet name=you
  step '"from":"worker-1","peer":"worker-2"' 'p2p_admin call welcome.greet name=you'
}

tour() {
  wait_for '3 alive' p2p_admin nodes
  call_between_services
  say "" "# 2. The nodes have found each other by gossip. Here a coordinator and two workers run on one machine."
  step '3 alive' 'p2p_admin nodes'
  update_a_program
  break_a_service
}

keep_running() {
  local coord=""
  [ "${PORTS[0]}" = 8001 ] || coord=" --coord $P2P_COORD"
  trap 'exit 0' INT TERM HUP
  cat <<END

demo: every step passed. The nodes keep running until you press Ctrl-C.
The coordinator loads any service that you put into services/. Try these in another terminal, in this folder:

  ./p2p_admin call notary.set_broken broken=false --node $BROKEN$coord
  ./p2p_admin new service greeter --lang python
  ./p2p_admin call greeter.greet name=you$coord
  ./p2p_admin logs -f$coord

Dashboard: http://$P2P_COORD/ui/
END
  wait "${PIDS[0]}" || fail "the coordinator exited with status $?"
}

[ -x "$NODE_PROGRAM" ] || { say "demo: $NODE_PROGRAM is not built yet; run: ./run build"; exit 1; }
services=$PLACE/coordinator
mkdir -m 700 "$services"
if [ -t 0 ]; then services=services; fi
start_cluster "$services" "$@" || fail "the nodes did not start"
tour
if [ -t 0 ]; then
  keep_running
else
  stop_nodes || fail "a node exited with status $? when it was stopped"
  say "" "demo: all steps passed"
fi
