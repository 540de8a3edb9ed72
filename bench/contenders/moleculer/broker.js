// A Moleculer node for event_tables.py: node broker.js NAME URLS OPTIONS
//
// It uses the TCP transporter, which like p2p_admin needs no broker in between, and JSON. Logging, metrics, tracing and
// validation are off. The node "sender" reads commands as lines of JSON, and prints a line for each; all others receive.
const net = require("node:net");
const readline = require("node:readline");
const {ServiceBroker, Errors} = require("moleculer");

const [nodeID, list, options] = process.argv.slice(2);
const urls = list.split(",");
const broker = new ServiceBroker({
  nodeID, logger: false, validator: false, ...JSON.parse(options),
  transporter: {type: "TCP", options: {udpDiscovery: false, urls, gossipPeriod: 1}},
});

// The transporter has no option to stay on loopback.
const listen = net.Server.prototype.listen;
net.Server.prototype.listen = function (where, done) { return listen.call(this, {...where, host: "127.0.0.1"}, done); };
broker.transit.tx.getNodeAddress = () => "127.0.0.1";

async function many({what, seconds, in_flight}) {
  const start = performance.now();
  let sent = 0;
  async function lane() {
    for (; performance.now() < start + seconds * 1000; ++sent)
      await (what === "emit" ? broker.emit("tick", {n: 1}) : broker.call("receiver.tick", {n: 1}));
  }
  await Promise.all(Array.from({length: in_flight}, lane));
  // Events are not acknowledged. This call follows them on their connection.
  const succeeded = await broker.call("receiver.takeCount");
  if (succeeded !== sent) throw new Error(`${succeeded} of ${sent} have arrived`);
  return {succeeded, seconds: (performance.now() - start) / 1000};
}

async function successes({times}) {
  let succeeded = 0;
  for (let i = 0; i < times; ++i) succeeded += await broker.call("receiver.work").then(() => 1, () => 0);
  return succeeded;
}

async function send() {
  await broker.start();
  for (let tries = 0; broker.registry.getActionEndpoints("receiver.work")?.count() !== urls.length - 1; ++tries) {
    if (tries === 600) throw new Error("the receivers have not appeared");
    await new Promise((resume) => setTimeout(resume, 100));
  }
  for await (const line of readline.createInterface({input: process.stdin})) {
    const command = JSON.parse(line);
    console.log(JSON.stringify(await (command.what ? many : successes)(command)));
  }
}

function receive() {
  let count = 0;
  const tick = (ctx) => { ++count; };
  broker.createService({name: "receiver", events: {tick}, actions: {
    tick,
    takeCount() { const taken = count; count = 0; return taken; },
    work() { if (nodeID === "broken") throw new Errors.MoleculerRetryableError("broken", 500); },
  }});
  return broker.start();
}

(nodeID === "sender" ? send : receive)();
