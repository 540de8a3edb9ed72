"""Requests with a machine's certificate."""


def request(machine, address, path, *options):
    """The status and the body."""
    _, text = machine.tool("curl", "-sk", "-m", "20", "-w", "\n%{http_code}", "-H", "Content-Type: application/json", *options,
                           f"https://{address}{path}")
    body, status = text.rsplit("\n", 1)
    return int(status), body


def as_node(machine, address, path, *options):
    """With that machine's certificate."""
    name, port = "node.p2p-admin.internal", address.split(":")[1]
    files = machine.state / f"tls/node-{machine.name}"
    return request(machine, f"{name}:{port}", path, "--resolve", f"{name}:{port}:{address.split(':')[0]}",
                   "--cert", f"{files}.pem", "--key", f"{files}.key", *options)
