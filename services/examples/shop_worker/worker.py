"""Has the service `notary` sign each queued order. On any error it exits, and its node starts it again."""

import json
import os
import signal
import threading

import redis
from p2p_client import Cluster

stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
database = redis.Redis.from_url(os.environ["REDIS_URL"], password=os.environ["REDIS_PASSWORD"], socket_timeout=5,
                                decode_responses=True)

os.environ["P2P_COORD"] = os.environ["COORDINATOR"]  # unlike the argument `coord`, this lets other coordinators take over
with Cluster(token_file=os.environ["KEY_FILE"]) as cluster:
    cluster.nodes()  # a wrong key or address must fail now, while its change can be undone, and not at the next order
    while not stopping.is_set():
        # The order stays in the queue until it has a receipt, so a crash loses nothing.
        if order := database.blmove("orders", "orders", timeout=1):
            receipt = cluster.call("notary.sign", {"text": f"order {order}"})
            database.pipeline().hset("receipts", order, json.dumps(receipt)).lrem("orders", 0, order).execute()
            print(f"signed order {order}", flush=True)
