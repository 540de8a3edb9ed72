// A NATS client for nats_tables.py: node client.js sender|receiver OPTIONS
//
// OPTIONS are those of `connect`, as JSON. The sender reads commands as lines of JSON, and prints a line for each.
const readline = require('node:readline');
const { connect, JSONCodec } = require('nats');
const { load } = require('./load.js');

const [role, options] = process.argv.slice(2);
const codec = JSONCodec();

async function send(nats) {
  const add = async (args) => codec.decode((await nats.request('add', codec.encode(args), { timeout: 30000 })).data);
  console.log('ready');
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await load(add, JSON.parse(line))));
  }
}

async function receive(nats) {
  nats.subscribe('add', {
    callback(error, message) {
      if (error) throw error;
      const { a, b } = codec.decode(message.data);
      message.respond(codec.encode({ sum: a + b }));
    },
  });
  await nats.flush();
  console.log('ready');
}

connect({ ...JSON.parse(options), waitOnFirstConnect: true }).then(role === 'sender' ? send : receive);
