"""What a request over HTTPS costs, beside nginx with the same protocol and kind of key; and calls between nodes over TLS."""
import contextlib
import json
import os
import shutil
import statistics
import subprocess

from harness import BUILD, HERE, NETWORK_MODE, Server, compare, free_port, goal, http_request, process, wait_for_port, wait_until

PING = ("/rpc/system/ping", b'{"method":"ping","params":{},"id":"1"}')
MANY = 100   # calls on their way at once
SERVICE_BY_ROLE = {"viewer": "system", "default": "audited"}


class Machine:
    """Nodes that other machines could reach, with one state directory; commands use their Unix sockets."""

    def __init__(self, stack, place):
        self.stack, self.place, self.services = stack, place, place / "services"
        for name in ("caller", "audited"):
            shutil.copytree(HERE / "services" / name, self.services / name)
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("P2P_")}
        self.env |= {"P2P_STATE_DIR": str(place / "state"), "REDIS_URL": "", "P2P_GOSSIP_INTERVAL": "5s"}

    def start(self, role, *flags, core=0):
        port = free_port()
        argv = [BUILD / "p2p_admin", role, *NETWORK_MODE, "--port", port, "--services-dir", self.services, *flags]
        child = self.stack.enter_context(process(argv, [core], env=self.env, cwd=self.place,
                                                 stderr=open(self.place / f"{role}.log", "ab")))
        wait_until(f"the {role}", lambda: self.ran(port, "health").returncode == 0, 60)
        return port, child.pid

    def ran(self, port, *words):
        argv = [BUILD / "p2p_admin", *map(str, words), "--coord", f"127.0.0.1:{port}"]
        return subprocess.run(argv, env=self.env, cwd=self.place, capture_output=True, text=True, check=False)

    def run(self, port, *words):
        ran = self.ran(port, *words)
        if ran.returncode:
            raise SystemExit(f"{words}: {ran.stderr}")
        return ran.stdout


def nginx(stack, place, answer):
    """Answers with the same bytes, over TLS 1.3 with a P-256 key."""
    port, place = free_port(), place / "nginx"   # of its own: as root, nginx gives it to its user
    place.mkdir()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    "/CN=localhost", "-keyout", place / "key.pem", "-out", place / "cert.pem"], check=True, capture_output=True)
    (place / "nginx.conf").write_text(f"""
daemon off; worker_processes 1; pid {place}/nginx.pid; error_log stderr crit;
events {{ worker_connections 1024; }}
http {{ access_log off; keepalive_requests 100000000; client_body_temp_path {place}; proxy_temp_path {place};
  fastcgi_temp_path {place}; uwsgi_temp_path {place}; scgi_temp_path {place}; default_type application/json;
  ssl_certificate {place}/cert.pem; ssl_certificate_key {place}/key.pem; ssl_protocols TLSv1.3;
  server {{ listen 127.0.0.1:{port} ssl; location / {{ return 200 '{answer}'; }} }} }}
""")
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    child = stack.enter_context(process([program, "-c", place / "nginx.conf", "-p", place]))
    wait_for_port(port, child)
    worker = subprocess.run(["pgrep", "-P", str(child.pid)], capture_output=True, text=True, check=True).stdout.split()[0]
    return port, int(worker)


def requests(stack, place, machine, port, pid, full):
    token = machine.run(port, "token", "issue", "-q").strip()
    path = place / "request"
    path.write_bytes(http_request(port, *PING, token))
    answer = machine.run(port, "call", "system.ping", "-o", "json").strip()
    other_port, other_pid = nginx(stack, place, json.dumps({"result": json.loads(answer), "error": None, "id": "1"}))
    servers = [Server("nginx return 200", f"tls:{other_port}", other_pid, path),
               Server("p2p_admin system/ping", f"tls:{port}", pid, path)]
    table = compare("HTTPS RPC, 64 kept connections", servers, 64, 1, 9 if full else 5, 3 if full else 1)
    table["goals"] = [goal("CPU of nginx return 200", table["rows"][1]["cpu_ratio"], 1.15, "x")]
    return table


def calls(machine, port, full):
    def rate(service: str) -> float:
        done = json.loads(machine.run(port, "call", "caller.many", "target=other", f"service={service}", "times=200000",
                                      f"in_flight={MANY}", "--timeout", "2m", "-o", "json"))
        return done["calls"] / done["seconds"]

    turns = [{role: rate(service) for role, service in SERVICE_BY_ROLE.items()} for _ in range(9 if full else 5)]
    rows = [{"role": role, "per_s": max(turn[role] for turn in turns),
             "median_per_s": statistics.median(turn[role] for turn in turns)} for role in SERVICE_BY_ROLE]
    print(f"\ncalls to another node over TLS, {MANY} in flight, {len(turns)} turns")
    for row in rows:
        print(f"  {row['role']} role: median {row['median_per_s']:,.0f} per second, best {row['per_s']:,.0f}")
    return {"case": "calls between nodes over TLS", "rows": rows,
            "goals": [goal("calls a second", rows[0]["per_s"], 300_000, "", ">=")]}


def tls_tables(place, full):
    with contextlib.ExitStack() as stack:
        machine = Machine(stack, place)
        port, pid = machine.start("coordinator")
        machine.start("worker", "--coord", f"127.0.0.1:{port}", "--node-id", "other", core=1)
        # No compiler may be running during a measurement.
        for target in ("local", "other"):
            ping = ("call", "caller.many", f"target={target}", "service=audited", "times=1")
            wait_until(f"a call to {target}", lambda words=ping: machine.ran(port, *words).returncode == 0, 180, 0.5)
        return [requests(stack, place, machine, port, pid, full), calls(machine, port, full)]
